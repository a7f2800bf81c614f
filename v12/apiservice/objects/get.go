package objects

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"

	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// get handles GET and HEAD. HEAD reads only the metadata. Conditions and ranges follow RFC 9110.
func (h *Service) get(w http.ResponseWriter, r *http.Request) error {
	m, blob, err := h.find(r)
	if err != nil {
		return err
	}
	setHeaders(w, m, blob)
	return h.Serve(w, r, m)
}

// Serve sends version m in response to a GET or HEAD. The caller must have set the headers that describe it. HEAD
// reads only the metadata. Conditions and ranges follow RFC 9110.
func (h *Service) Serve(w http.ResponseWriter, r *http.Request, m es.Metadata) error {
	if err := Precondition(r.Header, m); err != nil {
		return sendUnchanged(w, err)
	}
	if r.Method == http.MethodHead {
		return nil
	}
	p, err := partOf(r.Header, etag(m), m.Size)
	if err != nil {
		return err
	}
	blob, err := m.Blob()
	if err != nil {
		return err
	}
	if m.Pieces == 0 {
		if err := h.sendSmall(w, r, rs.NewBlob(m.Size, blob), p); !errors.Is(err, errFallback) {
			return err
		}
	}
	body, err := h.Read(r.Context(), m, p.from, p.to)
	if err != nil {
		return err
	}
	defer body.Close() // never fails
	if p.partial {
		p.setHeaders(w, m.Size)
	}
	_, err = io.Copy(httpd.Stream(w, r), body) // erasure.Reader.WriteTo sends a stripe at a time
	return err
}

// Head handles HEAD for S3, where a range changes the headers as it does for GET. In plain HTTP, HEAD ignores ranges.
func Head(w http.ResponseWriter, r *http.Request, m es.Metadata) error {
	if err := Precondition(r.Header, m); err != nil {
		return sendUnchanged(w, err)
	}
	p, err := partOf(r.Header, etag(m), m.Size)
	if err == nil && p.partial {
		p.setHeaders(w, m.Size)
	}
	return err
}

// Read returns a reader for the byte range [from, to) of a version.
func (h *Service) Read(ctx context.Context, m es.Metadata, from, to int64) (io.ReadCloser, error) {
	if m.Pieces > 0 {
		return h.openPieces(ctx, m, from, to)
	}
	blob, err := m.Blob()
	if err != nil {
		return nil, err
	}
	return h.Open(ctx, rs.NewBlob(m.Size, blob), from, to)
}

// find returns the requested version and the hash of its blob. If that version marks the object as deleted, the
// error is es.ErrNotFound.
func (h *Service) find(r *http.Request) (m es.Metadata, blob hash.Hash, err error) {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return m, blob, err
	}
	version, err := versionOf(r)
	if err != nil {
		return m, blob, err
	}
	if version > 0 {
		m, err = h.versions.Version(r.Context(), name, version)
	} else {
		m, _, err = h.versions.Newest(r.Context(), name)
	}
	if err == nil && m.Hash == "" {
		err = es.ErrNotFound
	}
	if err != nil {
		return m, blob, err
	}
	blob, err = m.Blob()
	return m, blob, err
}

// etag returns the ETag of a version. A version stored over S3 has it in its headers, because S3 clients expect the
// MD5. For all others it is the hash.
func etag(m es.Metadata) string { return cmp.Or(m.Headers["Etag"], `"`+m.Hash+`"`) }

func setHeaders(w http.ResponseWriter, m es.Metadata, blob hash.Hash) {
	header := w.Header()
	header.Set("Content-Type", "application/octet-stream") // unless m.Headers has another
	header.Set("Content-Length", strconv.FormatInt(m.Size, 10))
	header.Set("Accept-Ranges", "bytes")
	header.Set("ETag", etag(m))
	header.Set("X-Object-Version", strconv.FormatInt(m.Version, 10))
	if !m.Assembled {
		hash.SetHeader(header, blob)
	}
	for name, value := range m.Headers {
		header.Set(name, value)
	}
	for key, value := range m.Meta {
		header.Set(MetaPrefix+key, value)
	}
}
