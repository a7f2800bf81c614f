package objects

import (
	"errors"
	"io"
	"io/fs"
	"math"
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

	from, to, err := requestedRange(r, size)
	if err != nil {
		return err
	}
	if _, err := file.Seek(from, io.SeekStart); err != nil {
		return err
	}
	length := to - from

	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(length, 10))
	w.Header().Set("Size", strconv.FormatInt(size, 10))

	return httpd.SendWithin(w, file, length, peerTimeout)
}

// requestedRange returns the byte range [from, to) that a request asks for, within a file of the
// given size.
func requestedRange(r *http.Request, size int64) (from, to int64, err error) {
	to = size
	if r.URL.Query().Has("to") {
		requestedEnd, err := httpd.QueryNumber(r, "to", 0, math.MaxInt64)
		if err != nil {
			return 0, 0, err
		}
		to = min(requestedEnd, size)
	}

	from, err = httpd.QueryNumber(r, "from", 0, to)
	if err != nil {
		return 0, 0, err
	}
	return from, to, nil
}
