package native

import (
	"net/http"
	"strconv"

	"gostore/chapter12/apiservice/protocol"
	"gostore/chapter12/es"
	"gostore/common/hash"
)

// get handles GET and HEAD. HEAD reads only the metadata.
func (s *Service) get(w http.ResponseWriter, r *http.Request) error {
	version, err := s.findVersion(r)
	if err != nil {
		return err
	}
	blobHash, err := version.BlobHash()
	if err != nil {
		return err
	}

	if r.Method == http.MethodHead {
		r.Header.Del("Range") // in plain HTTP, only GET has ranges
	}
	setHeaders(w, version, blobHash)
	return protocol.Serve(w, r, s.Objects, version)
}

// findVersion returns the version that a request asks for, by default the newest. If that version
// marks the object as deleted, the error is es.ErrNotFound.
func (s *Service) findVersion(r *http.Request) (es.Metadata, error) {
	name, number, err := protocol.ParseTarget(r)
	if err != nil {
		return es.Metadata{}, err
	}

	var version es.Metadata
	if number > 0 {
		version, err = s.Metadata.Version(r.Context(), name, number)
	} else {
		version, _, err = s.Metadata.Newest(r.Context(), name) // _ is the highest version number in use
	}
	if err != nil {
		return es.Metadata{}, err
	}

	if version.Hash == "" { // a delete marker
		return es.Metadata{}, es.ErrNotFound
	}
	return version, nil
}

// setHeaders sets the response headers that describe a version.
func setHeaders(w http.ResponseWriter, version es.Metadata, blobHash hash.Hash) {
	header := w.Header()
	header.Set("Content-Type", "application/octet-stream") // unless version.Headers has another
	header.Set("Content-Length", strconv.FormatInt(version.Size, 10))
	header.Set("Accept-Ranges", "bytes")
	header.Set("ETag", protocol.ETag(version))
	header.Set("X-Object-Version", strconv.FormatInt(version.Version, 10))
	if !version.Assembled { // the hash of a multipart upload is not the hash of its bytes
		hash.SetHeader(header, blobHash)
	}

	for name, value := range version.Headers {
		header.Set(name, value)
	}
	for name, value := range version.Lock().ShownHeaders() { // replaces the date as it is stored
		header.Set(name, value)
	}
	for key, value := range version.Meta {
		header.Set(protocol.MetaPrefix+key, value)
	}
}
