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

// worthSendfile is the size in bytes from which sendfile is faster. Smaller files are faster without it, because it
// sends header and body in separate packets.
const worthSendfile = 32 << 10

// get sends the file unverified, because the API service verifies it.
func (h *handler) get(w http.ResponseWriter, r *http.Request) error {
	name, err := NameOf(r)
	if err != nil {
		return err
	}
	f, size, err := h.store.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return httpd.Errorf(http.StatusNotFound, "there is no such content")
	}
	if err != nil {
		return err
	}
	defer f.Close() // opened for reading
	from, to, err := section(r, size)
	if err != nil {
		return err
	}
	if _, err := f.Seek(from, io.SeekStart); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(to-from, 10))
	w.Header().Set("Size", strconv.FormatInt(size, 10))
	if to-from < worthSendfile {
		return httpd.SendWithin(w, f, to-from, peerTimeout)
	}
	return httpd.SendFile(w, f, to-from, peerTimeout)
}

// section returns the requested byte range [from, to) of a file. In the request, a negative from counts from the end.
func section(r *http.Request, size int64) (from, to int64, err error) {
	if to = size; r.URL.Query().Has("to") {
		if to, err = httpd.Number(r, "to", 0, math.MaxInt64); err != nil {
			return 0, 0, err
		}
	}
	to = min(to, size)
	from, err = httpd.Number(r, "from", math.MinInt64, to)
	if from < 0 {
		from = min(max(size+from, 0), to)
	}
	return from, to, err
}
