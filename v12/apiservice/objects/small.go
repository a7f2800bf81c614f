package objects

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// A small object fits in memory. Each of its shards has a home: a data service that the API service
// computes from the hash, so it need not ask where the shards are. Each shard takes one request.
//
// If anything goes wrong, the object takes the regular path instead, which locates the shards and
// streams them. A GET can still do that, because the client gets no byte before the whole object is
// verified.

// errFallback means that an object has to take the regular path.
var errFallback = errors.New("not a small object, or not at its home")

// readSmallBody fills buffer with the body and verifies its hash. Then it checks that
// Elasticsearch has responded recently, so that an outage does not fill the disks with orphans.
func (h *Service) readSmallBody(ctx context.Context, body io.Reader, blobHash hash.Hash, buffer []byte) error {
	verified := hash.NewReader(body, blobHash, int64(len(buffer)))
	if _, err := io.ReadFull(verified, buffer); err != nil {
		return err
	}

	return h.esClient.RecentlyReady(ctx)
}

// sendSmall sends a small object, or returns errFallback before it has sent anything.
func (h *Service) sendSmall(w http.ResponseWriter, r *http.Request, blob rs.Blob, requested part) error {
	buffer, release := h.Buffer(blob.Size())
	defer release()
	if buffer == nil { // the object is large
		return errFallback
	}

	if err := h.ReadSmall(r.Context(), blob, buffer); err != nil {
		return errFallback
	}

	if requested.partial {
		requested.writeHeader(w, blob.Size())
	}
	body := bytes.NewReader(buffer[requested.from:requested.to])
	return httpd.Send(w, body, body.Size())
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
