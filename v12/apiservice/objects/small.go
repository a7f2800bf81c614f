package objects

import (
	"bytes"
	"context"
	"errors"
	"io"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// A small object fits in memory. Each of its shards has a home: a data service that the API service
// computes from the hash, so it need not ask where the shards are. Each shard takes one request.
//
// If anything goes wrong, the object takes the regular path instead, which locates the shards and
// streams them. A GET can still do that, because the client gets no byte before the whole object is
// verified.

// errFallback means that an object has to take the regular path.
var errFallback = errors.New("the object is not at its homes")

// readSmallBody fills buffer with the body and verifies its hash. Then it checks that
// Elasticsearch has responded recently, so that an outage does not fill the disks with orphans.
func (h *Service) readSmallBody(ctx context.Context, body io.Reader, blobHash hash.Hash, buffer []byte) error {
	verified := hash.NewReader(body, blobHash, int64(len(buffer)))
	if _, err := io.ReadFull(verified, buffer); err != nil {
		return err
	}

	return h.esClient.RecentlyReady(ctx)
}

// isSmall reports whether a stored version is one small blob.
func isSmall(version es.Metadata) bool {
	return version.Pieces == 0 && version.Size <= erasure.MaxSmall
}

// sendSmall is Get for a small object. It may return errFallback instead of calling send.
func (h *Service) sendSmall(ctx context.Context, blob rs.Blob, from, to int64, send func(io.Reader) error) error {
	buffer := h.pool.Get(int(blob.Size()))
	defer h.pool.Put(buffer)

	if err := h.blobs.ReadSmall(ctx, blob, buffer); err != nil {
		return errFallback
	}
	return send(bytes.NewReader(buffer[from:to]))
}

// Buffer returns a buffer of size bytes for a small object, and the function that releases it. The
// buffer is nil if the object is large.
func (h *Service) Buffer(size int64) (buffer []byte, release func()) {
	if size > erasure.MaxSmall {
		return nil, func() {}
	}

	buffer = h.pool.Get(int(size))
	return buffer, func() { h.pool.Put(buffer) }
}
