package objects

import (
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"

	"gostore/common/httpd"
)

// part is the requested byte range [from, to) of an object.
type part struct {
	from, to int64
	partial  bool // the status is 206
}

// partOf returns the requested range (RFC 9110, section 14). It returns the whole object unless the header has exactly
// one valid byte range, and also if If-Range has another ETag. The RFC allows that. (Production servers send several
// ranges as multipart/byteranges.) If the range is outside the object, the error is a 416.
func partOf(header http.Header, etag string, size int64) (part, error) {
	whole := part{0, size, false}
	condition := header.Get("If-Range")
	unit, ranges, _ := strings.Cut(header.Get("Range"), "=")
	if condition != "" && condition != etag || !strings.EqualFold(strings.TrimSpace(unit), "bytes") {
		return whole, nil
	}
	first, last, isRange := strings.Cut(strings.TrimSpace(ranges), "-")
	from, fromOK := position(first)
	to, toOK := position(last)
	switch {
	case !isRange || !fromOK && first != "" || !toOK && last != "" || first+last == "" || fromOK && toOK && to < from:
		return whole, nil
	case first == "" && size == 0 && to > 0:
		return whole, nil // satisfiable, but a Content-Range cannot describe 0 bytes
	case first == "":
		from, to = size-min(to, size), size // the last bytes
	case last == "":
		to = size
	default:
		to = min(to, size-1) + 1
	}
	if from >= size {
		return part{}, unsatisfiable(size)
	}
	return part{from, to, true}, nil
}

// position parses a byte position. If the number is too large for an int64, position returns the maximum, which is
// beyond the end of any object.
func position(s string) (n int64, ok bool) {
	if s == "" || strings.Trim(s, "0123456789") != "" {
		return 0, false
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		return n, true
	}
	return math.MaxInt64, true
}

func unsatisfiable(size int64) error {
	err := httpd.Errorf(http.StatusRequestedRangeNotSatisfiable,
		"the object has %d bytes, and none of them is in the range", size)
	err.Header = http.Header{"Content-Range": {fmt.Sprintf("bytes */%d", size)}}
	return err
}

// setHeaders sends the header of a partial response.
func (p part) setHeaders(w http.ResponseWriter, size int64) {
	w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", p.from, p.to-1, size))
	w.Header().Set("Content-Length", strconv.FormatInt(p.to-p.from, 10))
	w.WriteHeader(http.StatusPartialContent)
}
