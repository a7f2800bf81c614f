package objects

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"strconv"

	"gostore/common/httpd"
)

// get sends the file unverified, because the API service verifies it.
func (h *handler) get(w http.ResponseWriter, r *http.Request) error {
	name, err := nameOf(r)
	if err != nil {
		return err
	}

	file, size, err := h.store.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return httpd.Errorf(http.StatusNotFound, "there is no such content")
	}
	if err != nil {
		return err
	}
	defer file.Close() // opened for reading

	from, err := httpd.QueryNumber(r, "from", 0, size)
	if err != nil {
		return err
	}
	if _, err := file.Seek(from, io.SeekStart); err != nil {
		return err
	}
	length := size - from

	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(length, 10))

	return httpd.SendWithin(w, file, length, peerTimeout)
}
