package objects

import (
	"net/http"
	"strconv"

	"gostore/common/httpd"
)

// get streams an object from the data service that holds it to the client.
func (h *handler) get(w http.ResponseWriter, r *http.Request) error {
	name, holder, err := h.findObject(r)
	if err != nil {
		return err
	}

	body, err := h.dataClient.Get(r.Context(), holder, name)
	if err != nil {
		return err
	}
	defer body.Close() // ignore the error: nobody needs the rest of the body

	setHeaders(w, body.Size)
	return httpd.Send(w, body, body.Size)
}

// head responds with the same headers as get, but without the body.
func (h *handler) head(w http.ResponseWriter, r *http.Request) error {
	name, holder, err := h.findObject(r)
	if err != nil {
		return err
	}

	size, err := h.dataClient.Head(r.Context(), holder, name)
	if err != nil {
		return err
	}

	setHeaders(w, size)
	return nil
}

// findObject returns the name in a request's path, and the address of the data service that holds
// the object.
func (h *handler) findObject(r *http.Request) (name, holder string, err error) {
	name, err = nameOf(r)
	if err != nil {
		return "", "", err
	}

	holder, complete, err := h.locator.Find(r.Context(), name)
	if err != nil {
		return "", "", err
	}
	if holder != "" {
		return name, holder, nil
	}

	if !complete {
		return "", "", httpd.Unavailable("the object was not found, but not all data services replied: try again")
	}
	return "", "", httpd.Errorf(http.StatusNotFound, "there is no such object")
}

func setHeaders(w http.ResponseWriter, size int64) {
	header := w.Header()
	header.Set("Content-Type", "application/octet-stream")
	header.Set("Content-Length", strconv.FormatInt(size, 10))
}
