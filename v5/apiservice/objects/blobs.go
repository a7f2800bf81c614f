package objects

import (
	"context"
	"errors"
	"fmt"
	"io"

	"gostore/chapter5/apiservice/erasure"
	"gostore/chapter5/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// openBlob returns a reader for the bytes of a blob. The caller must close it.
// The first stripe (the bytes that are decoded together) is loaded immediately, so most errors
// occur before the response starts.
func (h *handler) openBlob(ctx context.Context, blob rs.Blob) (io.ReadCloser, error) {
	hexHash := hash.Hash(blob.Hash()).Hex()
	search := h.locator.Retrying(hexHash)
	locations, err := search(ctx)
	if err != nil {
		return nil, err
	}

	decoder := h.shardClient.Open(ctx, blob, locations)
	decoder.Search = search // called again if too few shards can be read
	reader, err := startReading(decoder, h.repairer)

	// A wrong hash means that a shard belongs to other content. If the blob has only one stripe, we
	// learn that before the response starts, and can try again with the valid shards.
	if errors.Is(err, hash.ErrMismatch) && blob.Stripes() == 1 {
		validLocations := h.shardClient.FindValid(ctx, blob, decoder.Locations())
		decoder = h.shardClient.Open(ctx, blob, validLocations)
		return startReading(decoder, h.repairer)
	}
	return reader, err
}

// startReading wraps decoder in a repairingReader and loads the first stripe. If that fails, it
// closes decoder.
func startReading(decoder *erasure.Reader, repairer *erasure.Repairer) (io.ReadCloser, error) {
	reader := &repairingReader{Reader: decoder, repairer: repairer}

	// A read into an empty buffer loads a stripe, but consumes no bytes.
	_, err := reader.Read(nil)
	if err != nil && err != io.EOF {
		_ = reader.Close() // never fails
		return nil, err
	}
	return reader, nil
}

// repairingReader reads a blob, and queues it for repair if it finds damage.
type repairingReader struct {
	*erasure.Reader
	repairer *erasure.Repairer
}

// Read returns a 503 if it can read too few shards. The metadata says that the blob exists, so some
// data services are probably down.
func (r *repairingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if errors.Is(err, rs.ErrTooFewShards) || errors.Is(err, hash.ErrMismatch) {
		unavailable := httpd.Unavailable("too few shards of this object can be read: try again")
		return n, fmt.Errorf("%w: %w", unavailable, err)
	}
	return n, err
}

// Close queues the blob for repair if it needs one, and closes its shards. It never fails.
func (r *repairingReader) Close() error {
	r.repairer.QueueIfNeeded(r.Reader)
	r.Reader.Close()
	return nil
}
