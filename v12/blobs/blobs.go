// Package blobs stores bytes on the data services, and reads them by their hash. It knows no names
// and no versions. A blob is coded into shards, and each shard has a home: a data service that is
// computed from the hash. So equal content is stored once.
package blobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/blobs/locate"
	"gostore/chapter12/cluster/members"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/cluster/vitals"
	"gostore/chapter12/es"
	"gostore/chapter12/internal/failedwrite"
	"gostore/chapter12/rs"
	"gostore/common/budget"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// Blobs stores and reads blobs. It is safe for concurrent use.
type Blobs struct {
	locator      *locate.Locator
	dataServices *members.Members
	shardClient  *erasure.Client
	repairer     *erasure.Repairer
	reporter     *vitals.Reporter

	quorumFailed failedwrite.Flag // raised when the data services refuse a blob
}

// New returns the blobs on the data services known to dataServices.
func New(locator *locate.Locator, dataServices *members.Members, shardClient *erasure.Client,
	repairer *erasure.Repairer, reporter *vitals.Reporter) *Blobs {
	return &Blobs{
		locator:      locator,
		dataServices: dataServices,
		shardClient:  shardClient,
		repairer:     repairer,
		reporter:     reporter,
	}
}

// Put stores content of at most erasure.MaxWhole bytes as a blob. blobHash must be its hash.
//
// Normally each shard takes one request, which also leases it until the returned time. If that
// fails or is likely to, Put streams the shards instead. Then the time is zero, and the caller needs
// a lease. Pass an error to leases.Client.NoteOrphan, because some shards may be stored.
func (b *Blobs) Put(ctx context.Context, blobHash hash.Hash, content []byte) (leasedUntil time.Time, err error) {
	blob := rs.NewBlob(int64(len(content)), blobHash)
	order, err := b.placementOrder(blob)
	if err != nil {
		return time.Time{}, err
	}

	if !b.expectsQuorum(blob, order) {
		return time.Time{}, b.stream(ctx, blob, content, placement.Locations{})
	}
	return b.putWhole(ctx, blob, content, order)
}

// putWhole sends each shard in one request, and streams the blob if that fails.
func (b *Blobs) putWhole(ctx context.Context, blob rs.Blob, content []byte, order placement.Order) (
	leasedUntil time.Time, err error) {
	stored, leasedUntil, err := b.shardClient.WriteWhole(ctx, blob, content, planTargets(blob, order), order)
	if err == nil {
		b.reportWrite(ctx, blob, stored, order)
		return leasedUntil, nil
	}
	b.reportFailedWrite(ctx, err)

	if err := b.stream(ctx, blob, content, stored); err != nil {
		return time.Time{}, withOrphan(err, blob)
	}
	return time.Time{}, nil
}

// stream stores content with storeBlob. justStored has the shards that a first attempt has stored.
func (b *Blobs) stream(ctx context.Context, blob rs.Blob, content []byte, justStored placement.Locations) error {
	// The stream keeps the encoding that it finds. Our new shards must not hide that of older ones.
	var locations placement.Locations
	var err error
	if justStored.NumShards() > 0 {
		locations, err = b.locator.LocateExcept(ctx, blob, justStored)
	} else {
		locations, err = b.locator.LocateForWrite(ctx, blob)
	}
	if err != nil {
		return err
	}

	stripes := b.shardClient.EncodeStripes(ctx, blob, bytes.NewReader(content))
	return b.storeBlob(ctx, blob, stripes, locations)
}

// Locate returns the data services that may already hold shards of a blob, for PutStream.
func (b *Blobs) Locate(ctx context.Context, blob rs.Blob) (placement.Locations, error) {
	return b.locator.LocateForWrite(ctx, blob)
}

// PutStream stores a blob of any size, which it does not lease. It calls lastCheck after the body has
// ended, and drops the shards if that fails. Pass an error to leases.Client.NoteOrphan.
//
// A blob that is already stored at locations keeps its encoding (how it is compressed), so that
// the old and the new shards can be decoded together.
func (b *Blobs) PutStream(ctx context.Context, blob rs.Blob, body *hash.Reader, locations placement.Locations,
	lastCheck func() error) error {
	stripes := b.shardClient.EncodeStripes(ctx, blob, body)
	return b.storeBlob(ctx, blob, checkAtEnd(stripes, lastCheck), locations)
}

// storeBlob writes each shard of a blob to its home. Older shards may be at locations.
//
// It reads all stripes even if the blob is already stored, because a body returns an error if its
// hash is wrong. Otherwise a client could send the hash of somebody else's blob and then read it.
func (b *Blobs) storeBlob(ctx context.Context, blob rs.Blob, stripes erasure.Stripes,
	locations placement.Locations) error {
	order, err := b.placementOrder(blob)
	if err != nil {
		return err
	}
	targets := planTargets(blob, order)
	old := erasure.Located{Blob: blob, Locations: locations}

	// The ignored result says how many shards are new.
	stored, _, err := b.shardClient.WriteOver(ctx, old, stripes, targets, order, erasure.WriteQuorum(blob.Layout))
	if err != nil {
		b.reportFailedWrite(ctx, err)
		if stored.NumShards() > 0 {
			return withOrphan(err, blob)
		}
		return err
	}

	b.reportWrite(ctx, blob, stored, order)
	return nil
}

// withOrphan marks an error after which some shards may be stored, but no document names their blob.
func withOrphan(err error, blob rs.Blob) error {
	orphan := es.Blob{Hash: blob.Hash(), Size: blob.Size()}
	return leases.WithOrphan(leases.NotAdded(err), orphan)
}

// placementOrder returns the data services that may store a blob, in the order to try them. The
// error is a 503 if fewer than four are alive. That applies even to a tiny blob, so that a store
// accepts either every size or none.
func (b *Blobs) placementOrder(blob rs.Blob) (placement.Order, error) {
	order, err := b.dataServices.Order(blob, rs.DataShards)
	if err != nil {
		return placement.Order{}, err
	}

	alive := len(order.Addresses)
	if alive < rs.DataShards {
		return placement.Order{}, httpd.Unavailable("%d data services are alive, need %d: try again",
			alive, rs.DataShards)
	}

	return order, nil
}

// planTargets chooses a data service for each shard as if the blob were new. So a shard goes to its
// home even if another data service already has it.
func planTargets(blob rs.Blob, order placement.Order) placement.Locations {
	var nowhere placement.Locations
	return nowhere.PlanWrite(blob.Layout, order)
}

// Open returns a reader for the byte range [from, to) of a blob. The caller must close it.
// The first stripe (the bytes that are decoded together) is loaded immediately, so most errors
// occur before the response starts.
func (b *Blobs) Open(ctx context.Context, blob rs.Blob, from, to int64) (io.ReadCloser, error) {
	search := b.locator.Retrying(blob)
	locations, err := search(ctx, placement.Locations{}) // no copies to exclude yet
	if err != nil {
		if ctx.Err() == nil {
			b.reporter.CountFailedRead()
		}
		return nil, err
	}

	decoder := b.shardClient.OpenRange(ctx, blob, locations, from, to)
	decoder.Search = search // called again if too few shards can be read
	return b.startOrRetry(ctx, decoder, blob, from, to)
}

// OpenAtHome is like Open, but guesses that the shards are at their homes, and that tables is right
// about the blob.
func (b *Blobs) OpenAtHome(ctx context.Context, blob rs.Blob, tables *erasure.Tables, from, to int64) (
	io.ReadCloser, error) {
	homes := b.dataServices.Homes(blob)

	// A shard without a live home is elsewhere, or needs repair. Only a locate can tell.
	if homes.NumShards() < blob.StoredShards() {
		return b.Open(ctx, blob, from, to)
	}

	decoder := b.shardClient.OpenRange(ctx, blob, homes, from, to)
	decoder.Search = b.locator.Retrying(blob)
	decoder.Guess(tables)
	return b.startOrRetry(ctx, decoder, blob, from, to)
}

// ReadSmall reads a blob of at most erasure.MaxSmall bytes from its homes, into a buffer of its size.
// It does not retry: after an error, use Open.
func (b *Blobs) ReadSmall(ctx context.Context, blob rs.Blob, buffer []byte) error {
	homes := b.dataServices.Homes(blob)

	freePermit := budget.TakePermit(ctx)
	defer freePermit()
	return b.shardClient.ReadSmall(ctx, blob, homes, buffer)
}

// startOrRetry is like startReading, but replaces a decoder that has used a shard of other content.
func (b *Blobs) startOrRetry(ctx context.Context, decoder *erasure.Reader, blob rs.Blob, from, to int64) (
	io.ReadCloser, error) {
	reader, err := startReading(decoder, b)

	// A wrong hash means that a shard belongs to other content. If the blob has only one stripe, we
	// learn that before the response starts, and can try again with the valid shards.
	if errors.Is(err, hash.ErrMismatch) && blob.Stripes() == 1 {
		validLocations := b.shardClient.FindValid(ctx, blob, decoder.Locations())
		decoder = b.shardClient.OpenRange(ctx, blob, validLocations, from, to)
		return startReading(decoder, b)
	}
	return reader, err
}

// startReading wraps decoder in a repairingReader and loads the first stripe. If that fails, it
// closes decoder.
func startReading(decoder *erasure.Reader, blobs *Blobs) (io.ReadCloser, error) {
	reader := &repairingReader{Reader: decoder, blobs: blobs}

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
	blobs *Blobs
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
	r.blobs.repairer.QueueIfNeeded(r.Reader)
	r.blobs.reportRead(r.Reader)
	r.Reader.Close()
	return nil
}
