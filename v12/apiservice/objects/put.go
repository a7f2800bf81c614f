package objects

import (
	"context"
	"fmt"
	"io"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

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

	leasedUntil, err := h.blobs.Put(ctx, blobHash, body)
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
	if err := h.blobs.PutStream(ctx, blob, body, locations, checkVersion); err != nil {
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

	locations, locateErr := h.blobs.Locate(ctx, blob)

	// Wait even if locating has failed, so that the goroutine does not outlive the request.
	if err := <-esReady; err != nil {
		return placement.Locations{}, err
	}
	return locations, locateErr
}

// PutPiece stores content as a blob, for a version that the caller adds. It takes no lease.
func (h *Service) PutPiece(ctx context.Context, content []byte) (es.Blob, error) {
	piece := es.Blob{Hash: hash.Of(content), Size: int64(len(content))}
	if err := h.blobs.PutAnyway(ctx, piece.Hash, content); err != nil {
		return es.Blob{}, h.leaseClient.NoteOrphan(ctx, err)
	}
	return piece, nil
}
