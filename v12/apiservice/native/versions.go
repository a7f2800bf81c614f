package native

import (
	"bufio"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"gostore/chapter12/es"
	"gostore/common/budget"
	"gostore/common/httpd"
	"gostore/common/names"
)

// bufferSize is how many bytes of a list are buffered. If Elasticsearch fails before the buffer is
// full, the client gets an error instead of a truncated list.
const bufferSize = 256 << 10

// listMemory is how many bytes a list needs, for that buffer and one page of versions.
const listMemory = 3 << 20

// internalPrefix starts the names under which the S3 API stores multipart uploads and their parts.
// They are not objects, so the list leaves them out.
const internalPrefix = "\x00"

// listVersions sends the versions of the requested object, or those of all objects. If the requested
// object has no version, the error is es.ErrNotFound. Each version is a line of JSON, sorted by name
// and version. A long list takes no more memory than a short one.
func (s *Service) listVersions(w http.ResponseWriter, r *http.Request) error {
	name, err := nameOf(r)
	if err != nil {
		return err
	}

	release, err := budget.Take(r.Context(), budget.Cost{Bytes: listMemory, Short: name != ""})
	if err != nil {
		return err
	}
	defer release()

	w.Header().Set("Content-Type", "application/x-ndjson")
	buffer := bufio.NewWriterSize(httpd.Stream(w, r), bufferSize)
	encoder := json.NewEncoder(buffer)
	encoder.SetEscapeHTML(false) // keep <, > and & in names readable

	found := false
	err = s.Metadata.Each(r.Context(), name, func(version es.Metadata) error {
		if strings.HasPrefix(version.Name, internalPrefix) {
			return nil
		}
		found = true

		// Clear what the list should not show: the JSON leaves out empty fields.
		version.Headers = nil // GET and HEAD return them
		version.Upload = ""   // internal
		version.Added = 0     // internal
		return encoder.Encode(version)
	})
	if err != nil {
		return err
	}
	if name != "" && !found {
		return es.ErrNotFound
	}

	// This header has no effect if part of the list has already been sent.
	w.Header().Set("Content-Length", strconv.Itoa(buffer.Buffered()))
	return buffer.Flush()
}

// nameOf returns the name in a request's path, or "" for all objects.
func nameOf(r *http.Request) (string, error) {
	path := r.URL.EscapedPath()
	if path == "/versions" || path == "/versions/" {
		return "", nil
	}
	return names.FromPath(path)
}
