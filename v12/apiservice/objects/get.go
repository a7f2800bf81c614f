package objects

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"

	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/budget"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// get handles GET and HEAD. HEAD reads only the metadata.
func (h *Service) get(w http.ResponseWriter, r *http.Request) error {
	version, err := h.findVersion(r)
	if err != nil {
		return err
	}
	blobHash, err := version.BlobHash()
	if err != nil {
		return err
	}

	setHeaders(w, version, blobHash)
	return h.Serve(w, r, version)
}

// Serve sends a version in response to a GET or HEAD. The caller must have set the headers that
// describe it. HEAD reads only the metadata. Conditions and ranges follow RFC 9110.
func (h *Service) Serve(w http.ResponseWriter, r *http.Request, version es.Metadata) error {
	if err := CheckConditions(r.Header, version); err != nil {
		return handleUnmetCondition(w, err)
	}
	if r.Method == http.MethodHead {
		return nil
	}

	requested, err := partOf(r.Header, etag(version), version.Size)
	if err != nil {
		return err
	}

	return h.Get(r.Context(), version, requested.from, requested.to, func(content io.Reader) error {
		if requested.partial {
			requested.writeHeader(w, version.Size)
		}
		return send(w, r, content)
	})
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

// Get calls send with the byte range [from, to) of a version, for a client. A small object normally
// comes as a *bytes.Reader. Get first waits for the memory that it needs.
func (h *Service) Get(ctx context.Context, version es.Metadata, from, to int64, send func(io.Reader) error) error {
	blobHash, err := version.BlobHash()
	if err != nil {
		return err
	}

	release, err := budget.Take(ctx, getCost(version, to-from))
	if err != nil {
		return err
	}
	defer release()

	if isSmall(version) {
		err := h.sendSmall(ctx, rs.NewBlob(version.Size, blobHash), from, to, send)
		if !errors.Is(err, errFallback) {
			return err
		}
	}

	err = h.sendStripes(ctx, version, from, to, send)
	if err != nil && ctx.Err() == nil {
		h.guesses.forgetList(version)
	}
	return err
}

// sendStripes is Get with a reader that decodes one stripe at a time.
func (h *Service) sendStripes(ctx context.Context, version es.Metadata, from, to int64,
	send func(io.Reader) error) error {
	content, err := h.openForGet(ctx, version, from, to)
	if err != nil {
		return err
	}
	defer content.Close() // never fails

	return send(content)
}

// Head handles HEAD for S3, where a range changes the headers as it does for GET. In plain HTTP,
// HEAD ignores ranges.
func Head(w http.ResponseWriter, r *http.Request, version es.Metadata) error {
	if err := CheckConditions(r.Header, version); err != nil {
		return handleUnmetCondition(w, err)
	}

	requested, err := partOf(r.Header, etag(version), version.Size)
	if err != nil {
		return err
	}

	if requested.partial {
		requested.writeHeader(w, version.Size)
	}
	return nil
}

// OpenRange returns a reader for the byte range [from, to) of a version. The caller must close it.
func (h *Service) OpenRange(ctx context.Context, version es.Metadata, from, to int64) (io.ReadCloser, error) {
	exact := opener{listPieces: h.esClient.Blobs, openBlob: h.Open}
	return exact.openRange(ctx, version, from, to)
}

// opener says how to find the pieces of a version, and how to open a blob.
type opener struct {
	listPieces func(ctx context.Context, version es.Metadata) ([]es.Blob, error)
	openBlob   func(ctx context.Context, blob rs.Blob, from, to int64) (io.ReadCloser, error)
}

func (o opener) openRange(ctx context.Context, version es.Metadata, from, to int64) (io.ReadCloser, error) {
	if version.Pieces > 0 {
		return o.openPieces(ctx, version, from, to)
	}

	blobHash, err := version.BlobHash()
	if err != nil {
		return nil, err
	}
	blob := rs.NewBlob(version.Size, blobHash)
	return o.openBlob(ctx, blob, from, to)
}

// findVersion returns the version that a request asks for, by default the newest. If that version
// marks the object as deleted, the error is es.ErrNotFound.
func (h *Service) findVersion(r *http.Request) (es.Metadata, error) {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return es.Metadata{}, err
	}
	number, err := versionNumberOf(r)
	if err != nil {
		return es.Metadata{}, err
	}

	var version es.Metadata
	if number > 0 {
		version, err = h.esClient.Version(r.Context(), name, number)
	} else {
		version, _, err = h.esClient.Newest(r.Context(), name) // _ is the highest version number in use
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
	header.Set("ETag", etag(version))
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
		header.Set(MetaPrefix+key, value)
	}
}

// etag returns the ETag of a version. A version stored over S3 has it in its headers, because S3
// clients expect the MD5. For all others it is the hash.
func etag(version es.Metadata) string {
	if stored := version.Headers["Etag"]; stored != "" {
		return stored
	}
	return `"` + version.Hash + `"`
}
