package objects

import (
	"context"
	"crypto/sha256"
	stdhash "hash"
	"io"
	"time"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/common/hash"
)

// storeOnePiece is Store for a body that fits into one piece. It needs no records: as in the PUT of
// a small object, the lease protects the blob until the version names it.
func (s *Service) storeOnePiece(ctx context.Context, version es.Metadata, body io.Reader,
	precondition leases.Condition, receive receiveFunc) (es.Metadata, error) {
	// Refuse before the client sends the body, and so that an outage leaves no orphans.
	if err := s.blobs.CheckSpace(ctx, version.Size); err != nil {
		return es.Metadata{}, err
	}
	if err := s.esClient.RecentlyReady(ctx); err != nil {
		return es.Metadata{}, err
	}
	if err := s.leaseClient.CheckVersion(ctx, version); err != nil {
		return es.Metadata{}, err
	}

	blob, leasedUntil, err := s.receiveBlob(ctx, body, version, receive)
	if err != nil {
		return es.Metadata{}, err
	}
	version.Hash = blob.Hash.String()
	version.Size = blob.Size

	version.Version, err = s.leaseClient.AddLeased(ctx, version, leasedUntil, precondition)
	if err != nil {
		return es.Metadata{}, err
	}
	return version, nil
}

// StoreInBuffer is like Store for a body of at most one piece, but does not use the spool. It
// returns ErrNoBuffer instead.
func (s *Service) StoreInBuffer(ctx context.Context, version es.Metadata, body io.Reader,
	precondition leases.Condition) (es.Metadata, error) {
	return s.storeOnePiece(ctx, version, body, precondition, s.cutter.receiveInBuffer)
}

// receiveBlob stores a body of one piece as a blob. It stores nothing if the body breaks off, or
// lacks the announced hash, or if the version is known to fail.
func (s *Service) receiveBlob(ctx context.Context, body io.Reader, version es.Metadata,
	receive receiveFunc) (es.Blob, time.Time, error) {
	sum := sha256.New()
	piece, release, err := receive(io.TeeReader(body, sum))
	defer release()
	if err != nil {
		return es.Blob{}, time.Time{}, err
	}

	if err := checkAnnounced(sum, version.Hash); err != nil {
		return es.Blob{}, time.Time{}, err
	}
	if err := s.leaseClient.CheckVersion(ctx, version); err != nil { // the body may have taken long
		return es.Blob{}, time.Time{}, err
	}

	blob := es.Blob{Hash: hash.Hash(sum.Sum(nil)), Size: int64(len(piece))}
	leasedUntil, err := s.blobs.Put(ctx, blob.Hash, piece)
	if err != nil {
		return es.Blob{}, time.Time{}, s.leaseClient.NoteOrphan(ctx, err)
	}
	return blob, leasedUntil, nil
}

// checkAnnounced returns an error if the client has announced a hash, and sum has another.
func checkAnnounced(sum stdhash.Hash, announcedHash string) error {
	if announcedHash == "" {
		return nil
	}

	want, err := hash.Parse(announcedHash)
	if err != nil {
		return err
	}
	return hash.Check(sum, want)
}
