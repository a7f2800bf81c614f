package objects

import (
	"context"
	"errors"
	"io"
	"strings"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/hash"
)

// Put stores a body, adds the version if the precondition allows it, and returns the version with its
// number. The caller must have taken PutCost from the budget, and may add to version.Headers until the
// body has ended.
//
// If version has a hash, the body must have that hash and version.Size bytes. Otherwise Put computes
// the hash, and the body may be shorter. An empty body may be left unread.
func (s *Service) Put(ctx context.Context, version es.Metadata, body io.Reader,
	precondition leases.Condition) (es.Metadata, error) {
	if version.Size <= MaxSmall {
		return s.putSmall(ctx, version, body, precondition)
	}

	// A blob is streamed only if its hash is known, because the hash chooses the data services. An
	// object from a multipart upload is a list of pieces, so its parts must consist of pieces too.
	isPart := strings.HasPrefix(version.Name, buckets.PartsPrefix)
	if version.Hash == "" || isPart {
		return s.putPieces(ctx, version, body, precondition)
	}

	// The buffer for a piece saves requests. But this body can be streamed, so it needs no spool file.
	if version.Size <= MaxPiece {
		added, err := s.putOnePiece(ctx, version, body, precondition, s.cutter.receiveInBuffer)
		if !errors.Is(err, errNoBuffer) {
			return added, err
		}
	}
	return s.putRegular(ctx, version, body, precondition)
}

// PutUnbuffered is like Put for a version that has a hash, but streams every body that is not small.
func (s *Service) PutUnbuffered(ctx context.Context, version es.Metadata, body io.Reader,
	precondition leases.Condition) (es.Metadata, error) {
	if version.Size <= MaxSmall {
		return s.putSmall(ctx, version, body, precondition)
	}
	return s.putRegular(ctx, version, body, precondition)
}

// putRegular is Put for a body of any size whose hash is known. It streams the body as one blob.
func (s *Service) putRegular(ctx context.Context, version es.Metadata, unverified io.Reader,
	precondition leases.Condition) (es.Metadata, error) {
	blobHash, err := hash.Parse(version.Hash)
	if err != nil {
		return es.Metadata{}, err
	}
	blob := rs.NewBlob(version.Size, blobHash)
	locations, err := s.locateShards(ctx, blob)
	if err != nil {
		return es.Metadata{}, err
	}

	checkVersion := func() error { return s.leaseClient.CheckVersion(ctx, version) }
	if err := checkVersion(); err != nil {
		return es.Metadata{}, err
	}

	body := hash.NewReader(unverified, blobHash, version.Size)
	if err := s.blobs.PutStream(ctx, blob, body, locations, checkVersion); err != nil {
		if body.Err() != nil {
			return es.Metadata{}, body.Err() // the client's fault, not the data services'
		}
		return es.Metadata{}, s.leaseClient.NoteOrphan(ctx, err)
	}

	version.Version, err = s.leaseClient.AddVersion(ctx, version, precondition)
	return version, err
}

// locateShards returns the data services that already hold shards of the blob.
//
// Meanwhile it checks that Elasticsearch responds, so that the client does not send a body that
// cannot get a version. If both fail, it returns the error of Elasticsearch.
func (s *Service) locateShards(ctx context.Context, blob rs.Blob) (placement.Locations, error) {
	esReady := make(chan error, 1)
	go func() {
		esReady <- s.esClient.RecentlyReady(ctx)
	}()

	locations, locateErr := s.blobs.Locate(ctx, blob)

	// Wait even if locating has failed, so that the goroutine does not outlive the request.
	if err := <-esReady; err != nil {
		return placement.Locations{}, err
	}
	return locations, locateErr
}

// PutPiece stores content as a blob, for a version that the caller adds. It takes no lease.
func (s *Service) PutPiece(ctx context.Context, content []byte) (es.Blob, error) {
	piece := es.Blob{Hash: hash.Of(content), Size: int64(len(content))}
	if _, err := s.blobs.Put(ctx, piece.Hash, content); err != nil {
		return es.Blob{}, s.leaseClient.NoteOrphan(ctx, err)
	}
	return piece, nil
}
