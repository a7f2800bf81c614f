// Package versions lists the versions of objects.
//
//	GET /versions/NAME   every version of one object
//	GET /versions/       every version of every object
//
// Each version is a line of JSON. The lines are sorted by name and version.
package versions

import (
	"bufio"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"gostore/chapter12/es"
	"gostore/common/httpd"
	"gostore/common/names"
)

// bufferSize is how many bytes of a list are buffered. If Elasticsearch fails before the buffer is full, the client
// gets an error instead of a truncated list.
const bufferSize = 256 << 10

// Handler serves /versions/ and /versions/NAME. It streams the list, so a long list takes no more memory than a short
// one.
func Handler(metadata *es.Client) http.Handler {
	return httpd.Methods{http.MethodGet: func(w http.ResponseWriter, r *http.Request) error {
		name, err := nameOf(r)
		if err != nil {
			return err
		}
		return list(metadata, w, r, name)
	}}
}

// nameOf returns the name in a request's path, or "" for all objects.
func nameOf(r *http.Request) (string, error) {
	path := r.URL.EscapedPath()
	if path == "/versions" || path == "/versions/" {
		return "", nil
	}
	return names.FromPath(path)
}

func list(metadata *es.Client, w http.ResponseWriter, r *http.Request, name string) error {
	w.Header().Set("Content-Type", "application/x-ndjson")
	lines := bufio.NewWriterSize(httpd.Stream(w, r), bufferSize)
	encoder := json.NewEncoder(lines)
	encoder.SetEscapeHTML(false) // keep <, > and & in names readable
	some := false
	err := metadata.Each(r.Context(), name, func(m es.Metadata) error {
		if strings.HasPrefix(m.Name, "\x00") { // belongs to a multipart upload, see s3/multipart.go
			return nil
		}
		some, m.Headers, m.Upload, m.Added = true, nil, "", 0 // leave out the headers, which GET and HEAD return
		return encoder.Encode(m)
	})
	if err == nil && !some && name != "" {
		err = es.ErrNotFound
	}
	if err != nil {
		return err
	}
	// This has no effect if part of the list has already been sent.
	w.Header().Set("Content-Length", strconv.Itoa(lines.Buffered()))
	return lines.Flush()
}
