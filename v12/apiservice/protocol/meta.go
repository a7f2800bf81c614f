package protocol

import (
	"net/http"
	"strings"
	"unicode/utf8"

	"gostore/common/httpd"
)

// MetaPrefix is the prefix of headers with user metadata. net/http normalizes header names, so
// upper and lower case are not preserved.
const MetaPrefix = "X-Object-Meta-"

// maxMetaBytes is the maximum size of an object's user metadata: names (without the prefix) and
// values.
const maxMetaBytes = 2 << 10

// MaxMetaHeaders is the maximum number of headers with user metadata. A response has other headers
// too, and Python's HTTP client accepts at most 100 in total.
const MaxMetaHeaders = 70

// userMeta returns the user metadata by header name, without MetaPrefix, or nil if there is none.
// Several headers with the same name are joined (RFC 9110, section 5.3).
func userMeta(header http.Header) (map[string]string, error) {
	var meta map[string]string
	size := 0
	for name, values := range header {
		key, hasPrefix := strings.CutPrefix(name, MetaPrefix)
		if !hasPrefix {
			continue
		}

		value := strings.Join(values, ", ")
		if key == "" || !utf8.ValidString(value) {
			return nil, httpd.Errorf(http.StatusBadRequest,
				"header %s: it must have a name after the prefix and a value in UTF-8", name)
		}

		if meta == nil {
			meta = map[string]string{}
		}
		meta[key] = value
		size += len(key) + len(value)
	}

	if size > maxMetaBytes || len(meta) > MaxMetaHeaders {
		return nil, httpd.Errorf(http.StatusBadRequest,
			"%d headers %s* with %d bytes: at most %d headers with %d bytes are allowed",
			len(meta), MetaPrefix, size, MaxMetaHeaders, maxMetaBytes)
	}
	return meta, nil
}
