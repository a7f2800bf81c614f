package objects

import (
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"gostore/common/httpd"
)

// maxHeader is the maximum length of a header that is stored with an object, in bytes. Content-Disposition may have a
// file name of 255 bytes twice, each byte escaped as three (RFC 6266).
const maxHeader, maxDisposition = 512, 2048

// ContentHeaders returns the headers of a PUT that describe its body. They are stored with the version and returned by
// GET and HEAD. Several headers with the same name are joined.
func ContentHeaders(header http.Header) (map[string]string, error) {
	headers := map[string]string{}
	for _, name := range []string{
		"Content-Type", "Content-Encoding", "Content-Language", "Content-Disposition", "Cache-Control", "Expires",
	} {
		value, limit := strings.Join(header.Values(name), ", "), maxHeader
		if name == "Content-Disposition" {
			limit = maxDisposition
		}
		switch {
		case len(value) > limit:
			return nil, httpd.Errorf(http.StatusBadRequest, "header %s: it has %d bytes, at most %d are stored", name,
				len(value), limit)
		case !utf8.ValidString(value), strings.ContainsFunc(value, IsControl):
			return nil, httpd.Errorf(http.StatusBadRequest, "header %s: it must be UTF-8 without control characters", name)
		case value != "":
			headers[name] = value
		}
	}
	return headers, nil
}

// IsControl reports whether a header must not contain a character. S3 allows tabs.
func IsControl(c rune) bool { return unicode.IsControl(c) && c != '\t' }
