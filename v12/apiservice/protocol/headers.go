package protocol

import (
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"gostore/chapter12/lock"
	"gostore/common/httpd"
)

const (
	// maxHeaderBytes is the maximum length of a header that is stored with an object.
	maxHeaderBytes = 512

	// maxDispositionBytes is the maximum length of Content-Disposition. It may have a file name of
	// 255 bytes twice, each byte escaped as three (RFC 6266).
	maxDispositionBytes = 2048
)

// ContentHeaders returns the headers of a PUT that describe its body. They are stored with the
// version and returned by GET and HEAD. Several headers with the same name are joined.
func ContentHeaders(header http.Header) (map[string]string, error) {
	storedNames := []string{
		"Content-Type",
		"Content-Encoding",
		"Content-Language",
		"Content-Disposition",
		"Cache-Control",
		"Expires",
	}

	stored := map[string]string{}
	for _, name := range storedNames {
		value := strings.Join(header.Values(name), ", ")
		if value == "" {
			continue
		}

		if err := checkContentHeader(name, value); err != nil {
			return nil, err
		}
		stored[name] = value
	}
	return stored, nil
}

// refuseLock returns a 400 if a write asks for a lock. If we ignored that, the client would rely on a
// protection that its object does not have.
func refuseLock(header http.Header) error {
	for name := range header {
		if strings.HasPrefix(name, lock.HeaderPrefix) {
			return httpd.Errorf(http.StatusBadRequest,
				"header %.80s: use S3 to set a lock, or give the bucket a default retention", name)
		}
	}
	return nil
}

// checkContentHeader returns a 400 if the value of a header is too long to store, or is not text.
func checkContentHeader(name, value string) error {
	limit := maxHeaderBytes
	if name == "Content-Disposition" {
		limit = maxDispositionBytes
	}
	if len(value) > limit {
		return httpd.Errorf(http.StatusBadRequest,
			"header %s: it has %d bytes, at most %d are stored", name, len(value), limit)
	}

	if !utf8.ValidString(value) || strings.ContainsFunc(value, IsControl) {
		return httpd.Errorf(http.StatusBadRequest,
			"header %s: it must be UTF-8 without control characters", name)
	}
	return nil
}

// IsControl reports whether c is a control character that a header must not contain. S3 allows
// tabs.
func IsControl(c rune) bool {
	return unicode.IsControl(c) && c != '\t'
}
