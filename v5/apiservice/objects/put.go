package objects

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"gostore/chapter5/apiservice/erasure"
	"gostore/chapter5/apiservice/placement"
	"gostore/chapter5/es"
	"gostore/chapter5/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// put stores the body, checks that it has the announced hash, and then adds a version to the
// metadata. So every visible version has its blob: the stored bytes, named by their hash.
//
// If put cannot add the version, the blob stays on disk, unused. Nothing removes such blobs yet.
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

	locations, err := h.locateShards(r.Context(), blobHash)
	if err != nil {
		return err
	}

	if err := h.storeBlob(w, r, blobHash, locations); err != nil {
		return err
	}

	number, err := h.addVersion(r.Context(), version, precondition)
	if err != nil {
		return err
	}

	w.Header().Set("X-Object-Version", strconv.FormatInt(number, 10))
	return nil
}

// locateShards returns the data services that already hold shards of the blob.
//
// Meanwhile it checks that Elasticsearch responds, so that the client does not send a body that
// cannot get a version. If both fail, it returns the error of Elasticsearch.
func (h *handler) locateShards(ctx context.Context, blobHash hash.Hash) (placement.Locations, error) {
	esReady := make(chan error, 1)
	go func() {
		esReady <- h.esClient.Ready(ctx)
	}()

	// The ignored result says whether all data services have replied.
	locations, _, locateErr := h.locator.Locate(ctx, blobHash.Hex())

	// Wait even if locating has failed, so that the goroutine does not outlive the request.
	if err := <-esReady; err != nil {
		return placement.Locations{}, err
	}
	return locations, locateErr
}

// storeBlob splits the body into shards and writes them to the data services. Equal content is
// stored once: each shard goes to the data service that already holds it, which keeps its old file
// unless that is corrupt.
//
// It always checks that the body has the announced hash. Otherwise a client could send the hash of
// somebody else's content and then read it.
func (h *handler) storeBlob(w http.ResponseWriter, r *http.Request, blobHash hash.Hash,
	locations placement.Locations) error {
	blob := rs.NewBlob(r.ContentLength, blobHash)
	body := hash.NewReader(httpd.NewBody(w, r), blobHash, r.ContentLength)

	candidates, err := h.dataServices.Choose(blob.ShardSize(), rs.DataShards)
	if err != nil {
		return err
	}
	order := placement.Order(blobHash.Hex(), candidates)
	targets := locations.PlanWrite(order)

	// The ignored result is the number of shards that are new.
	stored, _, err := h.shardClient.Write(r.Context(), blob, body, targets, order, erasure.WriteQuorum)
	if err != nil {
		if body.Err() != nil {
			return body.Err() // the client's fault, not the data services'
		}
		return err
	}

	// If fewer than six data services got a shard, the repairer spreads the shards later.
	h.repairer.Remember(blob, stored)
	return nil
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
