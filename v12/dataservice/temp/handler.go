package temp

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"gostore/chapter12/dataservice/writeback"
	"gostore/chapter12/rs"
	"gostore/common/httpd"
	"gostore/common/names"
)

// Handler serves /temp/NAME and /temp/ID.
func Handler(us *Uploads) http.Handler {
	return httpd.Methods{
		http.MethodPost:   us.post,
		http.MethodPatch:  us.patch,
		http.MethodPut:    us.commit,
		http.MethodDelete: us.delete,
	}
}

func (us *Uploads) post(w http.ResponseWriter, r *http.Request) error {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return err
	}
	if _, _, err := rs.ParseName(name); err != nil {
		return err
	}
	size, err := strconv.ParseUint(r.Header.Get("Size"), 10, 63)
	if err != nil {
		return httpd.Errorf(http.StatusBadRequest, "header Size: %.40q is not a number of bytes", r.Header.Get("Size"))
	}
	id, err := us.begin(name, int64(size), r.Header.Get("Reserve") == "use")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(w, id)
	return err
}

// takeRequested takes the upload whose ID is in the request's path.
func (us *Uploads) takeRequested(r *http.Request) (id string, u *upload, err error) {
	id, err = names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return "", nil, err
	}
	u, err = us.take(id)
	return id, u, err
}

// patch appends the body to an upload. If the body breaks off or is too long, patch drops the upload. The timeout is
// long, because the API service waits for its own client.
func (us *Uploads) patch(w http.ResponseWriter, r *http.Request) error {
	id, u, err := us.takeRequested(r)
	if err != nil {
		return err
	}
	n, err := u.file.Append(writeback.Reader(httpd.NewBodyWithin(w, r, lifetime)))
	u.written += n
	if err == nil && u.written > u.size {
		err = httpd.Errorf(http.StatusBadRequest, "%d bytes were sent, at most %d announced", u.written, u.size)
	}
	if err != nil {
		return errors.Join(err, u.file.Drop())
	}
	us.put(id, u)
	return nil
}

// commit stores an upload under its name and returns 200, or 204 if the store already has that file.
func (us *Uploads) commit(w http.ResponseWriter, r *http.Request) error {
	_, u, err := us.takeRequested(r)
	if err != nil {
		return err
	}
	isNew, err := us.store.Commit(u.file, u.name)
	if err == nil && !isNew {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

func (us *Uploads) delete(w http.ResponseWriter, r *http.Request) error {
	_, u, err := us.takeRequested(r)
	if err != nil {
		return err
	}
	if err := u.file.Drop(); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
