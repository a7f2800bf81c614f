package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"gostore/chapter9/apiservice/erasure"
	"gostore/chapter9/apiservice/heartbeat"
	"gostore/chapter9/apiservice/locate"
	"gostore/chapter9/apiservice/placement"
	"gostore/chapter9/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// Blobs stores blobs on the data services and reads them by hash. It does not know names and
// versions. It is safe for concurrent use.
type Blobs struct {
	locator      *locate.Locator
	dataServices *heartbeat.Monitor
	shardClient  *erasure.Client
	repairer     *erasure.Repairer
}

// NewBlobs returns the blobs on the data services known to dataServices.
func NewBlobs(locator *locate.Locator, dataServices *heartbeat.Monitor, shardClient *erasure.Client,
	repairer *erasure.Repairer) *Blobs {
	return &Blobs{
		locator:      locator,
		dataServices: dataServices,
		shardClient:  shardClient,
		repairer:     repairer,
	}
}

// Put stores content as a blob and returns its hash.
func (b *Blobs) Put(ctx context.Context, content []byte) (hash.Hash, error) {
	blobHash := hash.Of(content)
	blob := rs.NewBlob(int64(len(content)), blobHash)

	// The ignored result says whether all data services have replied.
	locations, _, err := b.locator.Locate(ctx, blob)
	if err != nil {
		return hash.Hash{}, err
	}

	if err := b.storeBlob(ctx, blob, bytes.NewReader(content), locations); err != nil {
		return hash.Hash{}, err
	}
	return blobHash, nil
}

// storeBlob splits the body into shards and writes them to the data services. Equal content is
// stored once: each shard goes to the data service that already holds it, which keeps its old file.
//
// It reads the whole body even if the blob is already stored, because the body returns an error if
// its hash is wrong. Otherwise a client could send the hash of somebody else's blob and then read
// it.
func (b *Blobs) storeBlob(ctx context.Context, blob rs.Blob, body io.Reader, locations placement.Locations) error {
	order, err := b.placementOrder(blob)
	if err != nil {
		return err
	}
	targets := locations.PlanWrite(blob.Layout, order)

	// Stripes that are already stored at locations keep their encoding (how they are compressed),
	// so that the old and the new shards can be decoded together.
	stripes := b.shardClient.EncodeStripes(ctx, blob, body, locations)

	// The ignored results say where the shards are, and how many of them are new.
	_, _, err = b.shardClient.Write(ctx, blob, stripes, targets, order, erasure.WriteQuorum(blob.Layout))
	return err
}

// placementOrder returns the data services that may store a blob, in the order to try them. The
// error is a 503 if fewer than four are alive. That applies even to a tiny blob, so that a store
// accepts either every size or none.
func (b *Blobs) placementOrder(blob rs.Blob) ([]string, error) {
	candidates, err := b.dataServices.Choose(blob.MaxShardSize(), rs.DataShards)
	if err != nil {
		return nil, err
	}

	alive := len(candidates)
	if alive < rs.DataShards {
		return nil, httpd.Unavailable("%d data services are alive, need %d: try again", alive, rs.DataShards)
	}

	hexHash := hash.Hash(blob.Hash()).Hex()
	return placement.Order(hexHash, candidates), nil
}

// CheckSpace returns an error if the disks have no space for an object of size bytes.
func (b *Blobs) CheckSpace(size int64) error {
	live, err := b.dataServices.Live()
	if err != nil {
		return err
	}
	if len(live) < rs.DataShards { // not a 507, after which a client would give up
		return httpd.Unavailable("%d data services are alive, need %d: try again", len(live), rs.DataShards)
	}

	// A large object is stored as many blobs, spread over all n data services. So each data service
	// stores about 6/n times the size of a shard.
	shardSize := rs.NewLayout(size).MaxShardSize()
	numServices := int64(max(len(live), rs.Shards))
	bytesPerService := shardSize / numServices * rs.Shards

	const needed = 0 // so that Choose never falls back to data services without space
	candidates, err := b.dataServices.Choose(bytesPerService, needed)
	if err != nil {
		return err
	}
	if len(candidates) < rs.DataShards {
		return httpd.Errorf(http.StatusInsufficientStorage, "the disks have no space for %d bytes", size)
	}
	return nil
}

// Open returns a reader for the byte range [from, to) of a blob. The caller must close it.
// The first stripe (the bytes that are decoded together) is loaded immediately, so most errors
// occur before the response starts.
func (b *Blobs) Open(ctx context.Context, blob rs.Blob, from, to int64) (io.ReadCloser, error) {
	search := b.locator.Retrying(blob)
	locations, err := search(ctx, placement.Locations{}) // no copies to exclude yet
	if err != nil {
		return nil, err
	}

	decoder := b.shardClient.OpenRange(ctx, blob, locations, from, to)
	decoder.Search = search // called again if too few shards can be read
	reader, err := startReading(decoder, b.repairer)

	// A wrong hash means that a shard belongs to other content. If the blob has only one stripe, we
	// learn that before the response starts, and can try again with the valid shards.
	if errors.Is(err, hash.ErrMismatch) && blob.Stripes() == 1 {
		validLocations := b.shardClient.FindValid(ctx, blob, decoder.Locations())
		decoder = b.shardClient.OpenRange(ctx, blob, validLocations, from, to)
		return startReading(decoder, b.repairer)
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
	return n, explainReadError(err)
}

// WriteTo returns the same errors as Read.
func (r *repairingReader) WriteTo(w io.Writer) (int64, error) {
	n, err := r.Reader.WriteTo(w)
	return n, explainReadError(err)
}

func explainReadError(err error) error {
	if errors.Is(err, rs.ErrTooFewShards) || errors.Is(err, hash.ErrMismatch) {
		unavailable := httpd.Unavailable("too few shards of this object can be read: try again")
		return fmt.Errorf("%w: %w", unavailable, err)
	}
	return err
}

// Close queues the blob for repair if it needs one, and closes its shards. It never fails.
func (r *repairingReader) Close() error {
	r.repairer.QueueIfNeeded(r.Reader)
	r.Reader.Close()
	return nil
}
