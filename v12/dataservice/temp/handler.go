package temp

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"gostore/chapter12/dataservice/store"
	"gostore/chapter12/rs"
	"gostore/common/httpd"
	"gostore/common/names"
)

// Handler serves /temp/NAME and /temp/ID.
func Handler(uploads *Uploads) http.Handler {
	return httpd.Methods{
		http.MethodPost:   uploads.post,
		http.MethodPatch:  uploads.patch,
		http.MethodPut:    uploads.commit,
		http.MethodDelete: uploads.delete,
	}
}

// post starts an upload and responds with its ID.
func (us *Uploads) post(w http.ResponseWriter, r *http.Request) error {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return err
	}
	if _, _, err := rs.ParseName(name); err != nil { // only checks the form HASH.N
		return err
	}

	sizeHeader := r.Header.Get("Size")
	size, err := strconv.ParseUint(sizeHeader, 10, 63) // 63 bits fit into an int64
	if err != nil {
		return httpd.Errorf(http.StatusBadRequest, "header Size: %.40q is not a number of bytes", sizeHeader)
	}

	id, err := us.begin(name, int64(size), claimOf(r))
	if err != nil {
		return err
	}

	_, err = fmt.Fprintln(w, id)
	return err
}

// claimOf returns how much of the disk's reserve an upload asks for.
func claimOf(r *http.Request) store.Claim {
	switch r.Header.Get("Reserve") {
	case "use":
		return store.WholeReserve
	case "half":
		return store.HalfReserve
	default:
		return store.NoReserve
	}
}

// patch appends the body to an upload. If the body breaks off or is too long, patch drops the
// upload. The timeout is long, because the API service waits for its own client.
func (us *Uploads) patch(w http.ResponseWriter, r *http.Request) error {
	id, upload, err := us.takeRequested(r)
	if err != nil {
		return err
	}

	body := us.store.WithinReserve(httpd.NewBodyWithin(w, r, lifetime), upload.claim)
	n, err := us.store.Receive(upload.file, body, &upload.check)
	if err != nil {
		return errors.Join(err, upload.file.Drop())
	}

	upload.written += n
	if upload.written > upload.size {
		err := httpd.Errorf(http.StatusBadRequest, "%d bytes were sent, at most %d announced",
			upload.written, upload.size)
		return errors.Join(err, upload.file.Drop())
	}

	us.release(id, upload)
	return nil
}

// commit stores an upload under its name and returns 200, or 204 if the store already has the file.
func (us *Uploads) commit(w http.ResponseWriter, r *http.Request) error {
	_, upload, err := us.takeRequested(r)
	if err != nil {
		return err
	}

	isNew, err := us.commitFile(upload)
	if err != nil {
		return err
	}
	if !isNew {
		w.WriteHeader(http.StatusNoContent)
	}
	return nil
}

// delete drops an upload and its file.
func (us *Uploads) delete(w http.ResponseWriter, r *http.Request) error {
	_, upload, err := us.takeRequested(r)
	if err != nil {
		return err
	}

	if err := upload.file.Drop(); err != nil {
		return err
	}

	w.WriteHeader(http.StatusNoContent)
	return nil
}

// takeRequested returns the ID in the request's path, and that upload. No other request can use the
// upload until the caller releases it.
func (us *Uploads) takeRequested(r *http.Request) (string, *upload, error) {
	id, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return "", nil, err
	}

	upload, err := us.take(id)
	if err != nil {
		return "", nil, err
	}
	return id, upload, nil
}
