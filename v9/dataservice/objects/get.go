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

// minSendfileSize is the size in bytes from which the system call sendfile is faster. Smaller files
// are faster without it, because it sends header and body in separate packets.
const minSendfileSize = 32 << 10

// get sends the file unverified, because the API service verifies it.
func (h *handler) get(w http.ResponseWriter, r *http.Request) error {
	name, err := NameOf(r)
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

	if length >= minSendfileSize {
		return httpd.SendFile(w, file, length, peerTimeout)
	}
	return httpd.SendWithin(w, file, length, peerTimeout)
}

// requestedRange returns the byte range [from, to) that a request asks for, within a file of the
// given size. In the request, a negative from counts from the end.
func requestedRange(r *http.Request, size int64) (from, to int64, err error) {
	to = size
	if r.URL.Query().Has("to") {
		requestedEnd, err := httpd.QueryNumber(r, "to", 0, math.MaxInt64)
		if err != nil {
			return 0, 0, err
		}
		to = min(requestedEnd, size)
	}

	from, err = httpd.QueryNumber(r, "from", math.MinInt64, to)
	if err != nil {
		return 0, 0, err
	}
	if from < 0 {
		from = max(size+from, 0)
		from = min(from, to)
	}
	return from, to, nil
}
