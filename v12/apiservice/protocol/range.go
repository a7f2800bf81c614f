package protocol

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
	from    int64
	to      int64
	partial bool // the response has status 206 instead of 200
}

// partOf returns the requested range of an object of size bytes (RFC 9110, section 14). If the
// range is outside the object, the error is a 416.
//
// It returns the whole object unless the header has exactly one valid byte range, and also if
// If-Range has another ETag. The RFC allows that. (Production servers send several ranges as
// multipart/byteranges.)
func partOf(header http.Header, etag string, size int64) (part, error) {
	ifRange := header.Get("If-Range")
	if ifRange != "" && ifRange != etag {
		return wholeObject(size), nil
	}

	unit, ranges, _ := strings.Cut(header.Get("Range"), "=")
	if !strings.EqualFold(strings.TrimSpace(unit), "bytes") {
		return wholeObject(size), nil
	}

	beforeDash, afterDash, hasDash := strings.Cut(strings.TrimSpace(ranges), "-")
	if !hasDash {
		return wholeObject(size), nil
	}

	if beforeDash == "" {
		return parseSuffix(afterDash, size)
	}
	return parseRange(beforeDash, afterDash, size)
}

// parseRange returns the part for "bytes=FIRST-LAST", which includes byte LAST. Without LAST, the
// part ends where the object does. A malformed range selects the whole object.
func parseRange(firstText, lastText string, size int64) (part, error) {
	from, ok := parsePosition(firstText)
	if !ok {
		return wholeObject(size), nil
	}

	to := size
	if lastText != "" {
		last, ok := parsePosition(lastText)
		if !ok || last < from {
			return wholeObject(size), nil
		}
		to = min(last, size-1) + 1
	}

	if from >= size {
		return part{}, unsatisfiable(size)
	}
	return part{from: from, to: to, partial: true}, nil
}

// parseSuffix returns the part for "bytes=-LENGTH": the last LENGTH bytes of the object. A
// malformed length selects the whole object.
func parseSuffix(lengthText string, size int64) (part, error) {
	length, ok := parsePosition(lengthText)
	if !ok {
		return wholeObject(size), nil
	}

	if length == 0 {
		return part{}, unsatisfiable(size)
	}
	if size == 0 {
		return wholeObject(size), nil // satisfiable, but a Content-Range cannot describe 0 bytes
	}

	from := size - min(length, size)
	return part{from: from, to: size, partial: true}, nil
}

// parsePosition parses a byte position, which consists only of digits. If the number is too large
// for an int64, it returns the maximum, which is beyond the end of any object.
func parsePosition(text string) (position int64, ok bool) {
	onlyDigits := strings.Trim(text, "0123456789") == ""
	if text == "" || !onlyDigits {
		return 0, false
	}

	position, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return math.MaxInt64, true
	}
	return position, true
}

// wholeObject returns the part that a request without a range gets.
func wholeObject(size int64) part {
	return part{from: 0, to: size, partial: false}
}

// unsatisfiable returns the 416 for a range that is outside an object of size bytes.
func unsatisfiable(size int64) error {
	err := httpd.Errorf(http.StatusRequestedRangeNotSatisfiable,
		"the object has %d bytes, and none of them is in the range", size)
	err.Header = http.Header{"Content-Range": {fmt.Sprintf("bytes */%d", size)}}
	return err
}

// writeHeader starts a 206 response if p is a range of an object of size bytes.
func (p part) writeHeader(w http.ResponseWriter, size int64) {
	if !p.partial {
		return
	}
	w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", p.from, p.to-1, size))
	w.Header().Set("Content-Length", strconv.FormatInt(p.to-p.from, 10))
	w.WriteHeader(http.StatusPartialContent)
}
