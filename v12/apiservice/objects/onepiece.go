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

// putOnePiece is Put for a body that fits into one piece. It needs no records: as in the PUT of
// a small object, the lease protects the blob until the version names it.
func (s *Service) putOnePiece(ctx context.Context, version es.Metadata, body io.Reader,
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
	return s.addOneBlob(ctx, version, blob, leasedUntil, precondition)
}

// receiveBlob stores a body of one piece as a blob. It stores nothing if the body breaks off, or
// lacks the announced hash, or if the version is known to fail.
func (s *Service) receiveBlob(ctx context.Context, body io.Reader, version es.Metadata,
	receive receiveFunc) (es.Blob, time.Time, error) {
	sum := sha256.New()
	content, err := receive(io.TeeReader(body, sum))
	defer content.release()
	if err != nil {
		return es.Blob{}, time.Time{}, err
	}

	if err := checkAnnounced(sum, version.Hash); err != nil {
		return es.Blob{}, time.Time{}, err
	}

	blob := es.Blob{Hash: hash.Hash(sum.Sum(nil)), Size: int64(len(content.bytes))}
	leasedUntil, err := s.putBlob(ctx, version, blob.Hash, content.bytes)
	return blob, leasedUntil, err
}

// putBlob stores the verified content of a version, unless the version is known to fail by now.
func (s *Service) putBlob(ctx context.Context, version es.Metadata, blobHash hash.Hash, content []byte) (
	leasedUntil time.Time, err error) {
	if err := s.leaseClient.CheckVersion(ctx, version); err != nil {
		return time.Time{}, err
	}

	leasedUntil, err = s.blobs.Put(ctx, blobHash, content)
	if err != nil {
		return time.Time{}, s.leaseClient.NoteOrphan(ctx, err)
	}
	return leasedUntil, nil
}

// addOneBlob adds a version whose content putBlob has stored.
func (s *Service) addOneBlob(ctx context.Context, version es.Metadata, blob es.Blob, leasedUntil time.Time,
	precondition leases.Condition) (_ es.Metadata, err error) {
	version.Hash = blob.Hash.String()
	version.Size = blob.Size

	version.Version, err = s.leaseClient.AddLeased(ctx, version, leasedUntil, precondition)
	return version, err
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
