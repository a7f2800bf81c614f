package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// A small object fits in memory, and each of its shards takes one request to its home. If anything
// goes wrong, the object takes the regular path instead, which locates the shards and streams them. A
// GET can still do that, because the client gets no byte before the whole object is verified.

// errFallback means that an object has to take the regular path.
var errFallback = errors.New("the object is not at its homes")

// putSmall is Put for a small object.
func (s *Service) putSmall(ctx context.Context, version es.Metadata, body io.Reader,
	precondition leases.Condition) (es.Metadata, error) {
	buffer := s.pool.Get(int(version.Size))
	defer s.pool.Put(buffer)

	blob, err := s.readSmallBody(ctx, body, version.Hash, buffer)
	if err != nil {
		return es.Metadata{}, err
	}
	leasedUntil, err := s.putBlob(ctx, version, blob.Hash, buffer[:blob.Size])
	if err != nil {
		return es.Metadata{}, err
	}
	return s.addOneBlob(ctx, version, blob, leasedUntil, precondition)
}

// readSmallBody reads a body into buffer. If the client has announced a hash, the body must have it
// and fill the buffer. Then Elasticsearch must also have responded recently, so that an outage does
// not fill the disks with orphans.
func (s *Service) readSmallBody(ctx context.Context, body io.Reader, announcedHash string, buffer []byte) (
	es.Blob, error) {
	if announcedHash == "" {
		size, err := fill(buffer, body)
		return es.Blob{Hash: hash.Of(buffer[:size]), Size: int64(size)}, err
	}

	blobHash, err := hash.Parse(announcedHash)
	if err != nil {
		return es.Blob{}, err
	}
	blob := es.Blob{Hash: blobHash, Size: int64(len(buffer))}

	// A hash is checked while the body is read, but an empty body is never read.
	if blob.Size == 0 && blobHash != hash.Of(nil) {
		return es.Blob{}, fmt.Errorf("%w: no body of 0 bytes has %s", hash.ErrMismatch, blobHash)
	}
	if _, err := io.ReadFull(hash.NewReader(body, blobHash, blob.Size), buffer); err != nil {
		return es.Blob{}, err
	}
	return blob, s.esClient.RecentlyReady(ctx)
}

// isSmall reports whether a stored version is one small blob.
func isSmall(version es.Metadata) bool {
	return version.Pieces == 0 && version.Size <= MaxSmall
}

// sendSmall is Get for a small object. It may return errFallback instead of calling send.
func (s *Service) sendSmall(ctx context.Context, blob rs.Blob, from, to int64, send func(io.Reader) error) error {
	buffer := s.pool.Get(int(blob.Size()))
	defer s.pool.Put(buffer)

	if err := s.blobs.ReadSmall(ctx, blob, buffer); err != nil {
		return errFallback
	}
	return send(bytes.NewReader(buffer[from:to]))
}
