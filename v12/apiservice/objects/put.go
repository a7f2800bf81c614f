package objects

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/chapter12/tenants/quota"
	"gostore/common/budget"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// put stores the body, checks that it has the announced hash, and then adds a version to the
// metadata. So every visible version has its blob: the stored bytes, named by their hash.
//
// If put cannot add the version, the maintenance program later removes the unused blob.
func (h *Service) put(w http.ResponseWriter, r *http.Request) error {
	version, blobHash, err := ParsePut(r)
	if err != nil {
		return err
	}

	// Check If-Match and If-None-Match early, before the client sends the body.
	// They are checked again when the version is added.
	precondition := ConditionOf(r.Header)
	if _, err := h.leaseClient.CheckCondition(r.Context(), version.Name, precondition); err != nil {
		return err
	}

	write := quota.Write{Name: version.Name, Size: version.Size, Versioned: true, Unsigned: true}
	claim, err := h.quotas.Claim(r.Context(), write)
	if err != nil {
		return err
	}
	defer claim.Release()

	releaseMemory, err := budget.Take(r.Context(), PutCost(version.Size))
	if err != nil {
		return err
	}
	defer releaseMemory()

	body := claim.Reader(httpd.NewBody(w, r))
	number, err := h.Put(r.Context(), version, blobHash, body, precondition)
	if err != nil {
		return err
	}
	claim.Complete(version.Size)

	w.Header().Set("X-Object-Version", strconv.FormatInt(number, 10))
	return nil
}

// Put stores a body whose hash and size are known, adds the version, and returns its number. The
// caller may add to version.Headers until the last byte of the body has been read.
func (h *Service) Put(ctx context.Context, version es.Metadata, blobHash hash.Hash, body io.Reader,
	precondition leases.Condition) (int64, error) {
	// A hash is checked while the body is read, but an empty body is never read.
	if version.Size == 0 && blobHash != hash.Of(nil) {
		return 0, fmt.Errorf("%w: no body of 0 bytes has %s", hash.ErrMismatch, blobHash)
	}

	buffer, release := h.Buffer(version.Size)
	defer release()
	if buffer == nil { // the object is large
		return h.putRegular(ctx, version, blobHash, body, precondition)
	}

	if err := h.readSmallBody(ctx, body, blobHash, buffer); err != nil {
		return 0, err
	}
	return h.PutBytes(ctx, version, blobHash, buffer, precondition)
}

// PutBytes stores a body that is in memory, adds the version, and returns its number. The caller
// must have checked that blobHash is the hash of body.
func (h *Service) PutBytes(ctx context.Context, version es.Metadata, blobHash hash.Hash, body []byte,
	precondition leases.Condition) (int64, error) {
	if err := h.leaseClient.CheckVersion(ctx, version); err != nil {
		return 0, err
	}

	leasedUntil, err := h.Blobs.Put(ctx, blobHash, body)
	if err != nil {
		return 0, h.leaseClient.NoteOrphan(ctx, err)
	}
	return h.leaseClient.AddLeased(ctx, version, leasedUntil, precondition)
}

// putRegular streams a body of any size to the data services, adds the version, and returns its
// number.
func (h *Service) putRegular(ctx context.Context, version es.Metadata, blobHash hash.Hash, unverified io.Reader,
	precondition leases.Condition) (int64, error) {
	blob := rs.NewBlob(version.Size, blobHash)
	locations, err := h.locateShards(ctx, blob)
	if err != nil {
		return 0, err
	}

	checkVersion := func() error { return h.leaseClient.CheckVersion(ctx, version) }
	if err := checkVersion(); err != nil {
		return 0, err
	}

	body := hash.NewReader(unverified, blobHash, version.Size)
	if err := h.PutStream(ctx, blob, body, locations, checkVersion); err != nil {
		if body.Err() != nil {
			return 0, body.Err() // the client's fault, not the data services'
		}
		return 0, h.leaseClient.NoteOrphan(ctx, err)
	}

	return h.leaseClient.AddVersion(ctx, version, precondition)
}

// locateShards returns the data services that already hold shards of the blob.
//
// Meanwhile it checks that Elasticsearch responds, so that the client does not send a body that
// cannot get a version. If both fail, it returns the error of Elasticsearch.
func (h *Service) locateShards(ctx context.Context, blob rs.Blob) (placement.Locations, error) {
	esReady := make(chan error, 1)
	go func() {
		esReady <- h.esClient.RecentlyReady(ctx)
	}()

	locations, locateErr := h.Locate(ctx, blob)

	// Wait even if locating has failed, so that the goroutine does not outlive the request.
	if err := <-esReady; err != nil {
		return placement.Locations{}, err
	}
	return locations, locateErr
}

// ParsePut returns the version and the hash that a request's headers announce. The version has no
// number yet. ParsePut does not read the body.
func ParsePut(r *http.Request) (es.Metadata, hash.Hash, error) {
	version, err := ParseMetadata(r)
	if err != nil {
		return es.Metadata{}, hash.Hash{}, err
	}

	blobHash, err := hash.FromHeader(r.Header)
	if err != nil {
		return es.Metadata{}, hash.Hash{}, err
	}
	if err := checkEmptyHash(r.ContentLength, blobHash); err != nil {
		return es.Metadata{}, hash.Hash{}, err
	}

	version.Hash = blobHash.String()
	return version, blobHash, nil
}

// ParseMetadata returns the version that a request adds, without its number and hash.
func ParseMetadata(r *http.Request) (es.Metadata, error) {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return es.Metadata{}, err
	}
	if err := refuseVersion(r); err != nil {
		return es.Metadata{}, err
	}
	if err := httpd.NoPartialPut(r); err != nil {
		return es.Metadata{}, err
	}
	if err := refuseLock(r.Header); err != nil {
		return es.Metadata{}, err
	}
	if r.ContentLength < 0 {
		return es.Metadata{}, errNoLength
	}

	headers, err := ContentHeaders(r.Header)
	if err != nil {
		return es.Metadata{}, err
	}
	meta, err := userMeta(r.Header)
	if err != nil {
		return es.Metadata{}, err
	}

	version := es.Metadata{
		Name:    name,
		Size:    r.ContentLength,
		Headers: headers,
		Meta:    meta,
	}
	return version, nil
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
