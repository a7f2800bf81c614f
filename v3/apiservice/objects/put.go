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

// put streams the body to a data service, under the announced hash, and then adds a version to the
// metadata. So every visible version has its blob: the stored bytes, named by their hash.
//
// If put cannot add the version, the blob stays on disk, unused. Nothing removes such blobs yet.
// Chapter 4 adds a check that the body really has the hash that the client announced.
func (h *handler) put(w http.ResponseWriter, r *http.Request) error {
	version, blobHash, err := parsePut(r)
	if err != nil {
		return err
	}

	// Check If-Match and If-None-Match early, before the client sends the body.
	// They are checked again when the version is added.
	precondition := conditionOf(r.Header)
	if _, err := h.checkPrecondition(r.Context(), version.Name, precondition); err != nil {
		return err
	}

	holder, err := h.locateBlob(r.Context(), blobHash)
	if err != nil {
		return err
	}

	if err := h.storeBlob(w, r, blobHash, holder); err != nil {
		return err
	}

	number, err := h.addVersion(r.Context(), version, precondition)
	if err != nil {
		return err
	}

	w.Header().Set("X-Object-Version", strconv.FormatInt(number, 10))
	return nil
}

// locateBlob returns the address of a data service that already holds the blob, or "".
//
// Meanwhile it checks that Elasticsearch responds, so that the client does not send a body that
// cannot get a version. If both fail, it returns the error of Elasticsearch.
func (h *handler) locateBlob(ctx context.Context, blobHash hash.Hash) (string, error) {
	esReady := make(chan error, 1)
	go func() {
		esReady <- h.esClient.Ready(ctx)
	}()

	holder, _, locateErr := h.locator.Locate(ctx, blobHash.Hex()) // _ says whether the result is certain

	// Wait even if locating has failed, so that the goroutine does not outlive the request.
	if err := <-esReady; err != nil {
		return "", err
	}
	return holder, locateErr
}

// storeBlob sends the body to holder, the data service that already has the blob. If holder is "",
// it tries data services in random order until one accepts.
func (h *handler) storeBlob(w http.ResponseWriter, r *http.Request, blobHash hash.Hash, holder string) error {
	targets := []string{holder}
	if holder == "" {
		candidates, err := h.dataServices.Choose(r.ContentLength, 1)
		if err != nil {
			return err
		}
		targets = candidates
	}

	body := httpd.NewBody(w, r)
	err := h.dataClient.Put(r.Context(), targets, blobHash.Hex(), body, r.ContentLength)
	if body.Err() != nil {
		return body.Err() // the client's fault, not the data service's
	}
	return err
}

// parsePut returns the version and the hash that a request's headers announce. The version has no
// number yet. parsePut does not read the body.
func parsePut(r *http.Request) (es.Metadata, hash.Hash, error) {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return es.Metadata{}, hash.Hash{}, err
	}
	if err := refuseVersion(r); err != nil {
		return es.Metadata{}, hash.Hash{}, err
	}
	if err := httpd.NoPartialPut(r); err != nil {
		return es.Metadata{}, hash.Hash{}, err
	}

	blobHash, err := hash.FromHeader(r.Header)
	if err != nil {
		return es.Metadata{}, hash.Hash{}, err
	}
	if r.ContentLength < 0 {
		return es.Metadata{}, hash.Hash{}, errNoLength
	}
	if err := checkEmptyHash(r.ContentLength, blobHash); err != nil {
		return es.Metadata{}, hash.Hash{}, err
	}

	headers, err := contentHeaders(r.Header)
	if err != nil {
		return es.Metadata{}, hash.Hash{}, err
	}
	meta, err := userMeta(r.Header)
	if err != nil {
		return es.Metadata{}, hash.Hash{}, err
	}

	version := es.Metadata{
		Name:    name,
		Size:    r.ContentLength,
		Hash:    blobHash.String(),
		Headers: headers,
		Meta:    meta,
	}
	return version, blobHash, nil
}

var errNoLength = httpd.Errorf(http.StatusLengthRequired,
	"send a Content-Length: the length of the body must be known in advance")

// checkEmptyHash returns an error if the size says that a body is empty and the hash says that it
// is not, or the other way round.
func checkEmptyHash(size int64, blobHash hash.Hash) error {
	emptyBySize := size == 0
	emptyByHash := blobHash == hash.Of(nil)
	if emptyBySize != emptyByHash {
		return fmt.Errorf("%w: no body of %d bytes has %s", hash.ErrMismatch, size, blobHash)
	}
	return nil
}
