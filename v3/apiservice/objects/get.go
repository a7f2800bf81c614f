package objects

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"gostore/chapter3/es"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// get handles GET and HEAD. HEAD reads only the metadata.
func (h *handler) get(w http.ResponseWriter, r *http.Request) error {
	version, err := h.findVersion(r)
	if err != nil {
		return err
	}
	blobHash, err := version.BlobHash()
	if err != nil {
		return err
	}

	setHeaders(w, version, blobHash)
	if r.Method == http.MethodHead {
		return nil
	}

	return h.sendBlob(w, r, blobHash, version.Size)
}

// sendBlob streams a blob of size bytes from the data service that holds it to the client.
func (h *handler) sendBlob(w http.ResponseWriter, r *http.Request, blobHash hash.Hash, size int64) error {
	holder, err := h.findHolder(r.Context(), blobHash)
	if err != nil {
		return err
	}

	body, err := h.dataClient.Get(r.Context(), holder, blobHash.Hex())
	if err != nil {
		return err
	}
	defer body.Close() // ignore the error: nobody needs the rest of the body

	if body.Size != size {
		return fmt.Errorf("%s holds %d bytes of %s, not %d", holder, body.Size, blobHash, size)
	}

	return httpd.Send(w, body, size)
}

// findHolder returns the address of the data service that holds a blob. The metadata says that the
// blob exists, so if no data service reports it, the one that holds it is probably down.
func (h *handler) findHolder(ctx context.Context, blobHash hash.Hash) (string, error) {
	holder, _, err := h.locator.Find(ctx, blobHash.Hex()) // _ says whether the result is certain
	if err != nil {
		return "", err
	}
	if holder == "" {
		return "", httpd.Unavailable("no data service that replied holds the content of this object: try again")
	}
	return holder, nil
}

// findVersion returns the version that a request asks for, by default the newest. If that version
// marks the object as deleted, the error is es.ErrNotFound.
func (h *handler) findVersion(r *http.Request) (es.Metadata, error) {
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
		version, err = h.esClient.Latest(r.Context(), name)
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
	header.Set("ETag", etag(version))
	header.Set("X-Object-Version", strconv.FormatInt(version.Version, 10))
	hash.SetHeader(header, blobHash)

	for name, value := range version.Headers {
		header.Set(name, value)
	}
	for key, value := range version.Meta {
		header.Set(metaPrefix+key, value)
	}
}

// etag returns the ETag of a version. Versions with the same bytes have the same ETag.
func etag(version es.Metadata) string {
	return `"` + version.Hash + `"`
}
