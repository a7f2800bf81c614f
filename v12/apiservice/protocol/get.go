// Package protocol has the parts of HTTP that the protocols share: ranges, conditions, the headers
// that are stored with a version, and the response to a GET.
package protocol

import (
	"bytes"
	"io"
	"net/http"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/es"
	"gostore/common/httpd"
)

// Serve sends a version in response to a GET or HEAD. The caller must have set the headers that
// describe it. HEAD reads only the metadata. Conditions and ranges follow RFC 9110, except that a
// range also applies to HEAD, as in S3.
func Serve(w http.ResponseWriter, r *http.Request, store *objects.Service, version es.Metadata) error {
	if err := CheckConditions(r.Header, version); err != nil {
		return handleUnmetCondition(w, err)
	}

	requested, err := partOf(r.Header, ETag(version), version.Size)
	if err != nil {
		return err
	}

	if r.Method == http.MethodHead {
		requested.writeHeader(w, version.Size)
		return nil
	}
	return store.Get(r.Context(), version, requested.from, requested.to, func(content io.Reader) error {
		requested.writeHeader(w, version.Size)
		return send(w, r, content)
	})
}

// ServeEmpty is like Serve, for a request that selects no byte of the version.
func ServeEmpty(w http.ResponseWriter, r *http.Request, version es.Metadata) error {
	if err := CheckConditions(r.Header, version); err != nil {
		return handleUnmetCondition(w, err)
	}
	return nil
}

// send writes content as the body of a response. Each write has its own deadline, so it must be short.
func send(w http.ResponseWriter, r *http.Request, content io.Reader) error {
	if inMemory, ok := content.(*bytes.Reader); ok { // io.Copy would write it all at once
		return httpd.Send(w, inMemory, inMemory.Size())
	}

	// The reader of a blob has a WriteTo method, so io.Copy sends a whole stripe (the bytes that
	// are decoded together) at a time.
	_, err := io.Copy(httpd.Stream(w, r), content)
	return err
}

// ETag returns the ETag of a version. A version stored over S3 has it in its headers, because S3
// clients expect the MD5. For all others it is the hash.
func ETag(version es.Metadata) string {
	if stored := version.Headers["Etag"]; stored != "" {
		return stored
	}
	return `"` + version.Hash + `"`
}
