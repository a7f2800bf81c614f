package erasure

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	stdhash "hash"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gostore/chapter6/apiservice/objectstream"
	"gostore/chapter6/apiservice/placement"
	"gostore/chapter6/rs"
	"gostore/common/hash"
	"gostore/common/peer"
)

// blockTimeout is how long a reader waits for a block before it tries another shard.
const blockTimeout = 500 * time.Millisecond

// A shard with one of these faults needs repair, but its blocks may still be intact.
var (
	errWrongSize   = errors.New("wrong file size")
	errWrongHeader = errors.New("wrong header")
)

// Reader reads a blob, or a range of it, from any four of its shards.
// It starts with the data shards. If a block is missing, slow or corrupt, it reads a block from
// another shard instead. It is not safe for concurrent use.
//
// A Reader of the whole blob verifies its hash before it returns the last stripe. A Reader of a
// range verifies only the checksums of the blocks.
//
// A stripe is up to 512 KiB of the blob, stored as six blocks: one in each shard. Four blocks have
// the data and two have parity, from which missing data can be computed.
type Reader struct {
	// Search locates the shards again. The reader calls it if a stripe has too few intact blocks: a
	// data service may have been too slow to reply the first time. Search returns an error when
	// another search would not help. May be nil.
	Search func(ctx context.Context) (placement.Locations, error)

	ctx    context.Context
	client *Client
	blob   rs.Blob

	from, to  int64 // the byte range [from, to)
	endStripe int64 // number of the first stripe after the range

	locations placement.Locations
	sources   [rs.Shards]source
	damaged   atomic.Bool // a shard needs repair

	stripe     *rs.Stripe
	nextStripe int64        // number of the stripe to load next
	unread     []byte       // what is left of the current stripe
	hasher     stdhash.Hash // SHA-256 of the stripes so far
}

// source is what a Reader knows about one shard.
type source struct {
	shard   int
	address string // "" if no data service is known to hold the shard, or it is unreadable
	tried   bool   // already asked for its block of the current stripe
	slow    bool   // exceeded a timeout recently: tried last, with a longer timeout

	download   *objectstream.Download // nil if no request is open
	nextStripe int64                  // number of the stripe whose block comes next in download
}

// Open returns a reader for the blob whose shards are at locations. The caller must close it.
func (c *Client) Open(ctx context.Context, blob rs.Blob, locations placement.Locations) *Reader {
	return c.OpenRange(ctx, blob, locations, 0, blob.Size())
}

// OpenRange returns a reader for the byte range [from, to) of a blob.
// It reads only the stripes that overlap the range. The caller must close it.
func (c *Client) OpenRange(ctx context.Context, blob rs.Blob, locations placement.Locations, from, to int64) *Reader {
	reader := &Reader{
		ctx:    ctx,
		client: c,
		blob:   blob,
		stripe: rs.NewStripe(blob),
		hasher: sha256.New(),

		from:       from,
		to:         to,
		nextStripe: from / rs.StripeSize,
		endStripe:  (to + rs.StripeSize - 1) / rs.StripeSize, // rounded up
	}

	reader.addLocations(locations)
	return reader
}

// addLocations starts afresh with each shard that has an address in locations: it closes the
// shard's download and replaces its address, even if the reader had given the shard up. The other
// shards stay as they are.
func (r *Reader) addLocations(locations placement.Locations) {
	for shard, address := range locations {
		if address == "" {
			continue
		}

		r.locations[shard] = address
		r.sources[shard].closeDownload()
		r.sources[shard] = source{
			shard:   shard,
			address: address,
			slow:    r.client.dataClient.IsSlow(address),
		}
	}
}

// Locations returns where the shards are.
func (r *Reader) Locations() placement.Locations { return r.locations }

// Damaged reports whether the reader has found a shard that needs repair: it is unreadable,
// corrupt, or does not match the others.
func (r *Reader) Damaged() bool { return r.damaged.Load() }

// Close ends all requests to data services.
func (r *Reader) Close() {
	for shard := range r.sources {
		r.sources[shard].closeDownload()
	}
}

// Read implements io.Reader. The error wraps rs.ErrTooFewShards if a stripe has too few usable
// blocks, and hash.ErrMismatch if the blocks decode to the wrong bytes.
func (r *Reader) Read(p []byte) (int, error) {
	if err := r.fillUnread(); err != nil {
		return 0, err
	}

	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

// fillUnread loads the next stripe if the current one is used up. After the last one it returns
// io.EOF.
func (r *Reader) fillUnread() error {
	if len(r.unread) > 0 {
		return nil
	}
	if r.nextStripe == r.endStripe {
		return io.EOF
	}
	return r.loadStripe()
}

// loadStripe reads the next stripe into r.unread. It searches for more shards if there are too few.
// If the search fails, the error still wraps rs.ErrTooFewShards.
func (r *Reader) loadStripe() error {
	err := r.loadFromLocated()
	for r.Search != nil && errors.Is(err, rs.ErrTooFewShards) {
		locations, searchErr := r.Search(r.ctx)
		if searchErr != nil {
			return err // Search has given up, so the read's error is final
		}

		r.addLocations(locations)
		err = r.loadFromLocated()
	}
	return err
}

// loadFromLocated reads the next stripe into r.unread, from the shards whose locations are known.
// It computes the data blocks that it cannot read.
func (r *Reader) loadFromLocated() error {
	r.stripe.Reset(r.nextStripe)
	if err := r.collectBlocks(); err != nil {
		return err
	}
	if err := r.client.coder.ReconstructData(r.stripe); err != nil {
		return fmt.Errorf("blob %x: %w", r.blob.Hash(), err)
	}

	data := r.stripe.Data()
	stripeOffset := r.nextStripe * rs.StripeSize
	r.nextStripe++
	if err := r.verifyHash(data); err != nil {
		return err
	}

	// The range may begin or end inside this stripe.
	start := max(r.from-stripeOffset, 0)
	end := min(r.to-stripeOffset, int64(len(data)))
	r.unread = data[start:end]
	return nil
}

// collectBlocks reads blocks of the next stripe until enough are intact, or no shard is left to
// try. Too few blocks are not an error here: it fails only if the read is canceled.
func (r *Reader) collectBlocks() error {
	for shard := range r.sources {
		r.sources[shard].tried = false
	}

	missing := rs.DataShards
	for missing > 0 {
		sources := r.untriedSources(missing)
		if len(sources) == 0 {
			break
		}

		numIntact := r.readBlocks(sources)
		if r.ctx.Err() != nil {
			return r.ctx.Err() // canceled: the shards may be fine
		}
		missing -= numIntact
	}
	return nil
}

// verifyHash adds the data of a stripe to the running hash. If no stripe follows, it compares the
// result with the blob's hash. r.nextStripe must already be past the stripe.
func (r *Reader) verifyHash(data []byte) error {
	r.hasher.Write(data) // never fails
	if r.nextStripe != r.blob.Stripes() {
		return nil
	}
	if r.from >= rs.StripeSize {
		return nil // the range has skipped stripes, so the hash is incomplete
	}

	if err := hash.Check(r.hasher, r.blob.Hash()); err != nil {
		r.damaged.Store(true) // only the repair can find out which shard is wrong
		return fmt.Errorf("blob %x: %w", r.blob.Hash(), hash.ErrMismatch)
	}
	return nil
}

// untriedSources returns up to n shards to try next. Data shards come first, because they need no
// decoding. Slow shards come last.
func (r *Reader) untriedSources(n int) []*source {
	var fast, slow []*source
	for shard := range r.sources {
		src := &r.sources[shard]
		if src.address == "" || src.tried {
			continue
		}

		if src.slow {
			slow = append(slow, src)
		} else {
			fast = append(fast, src)
		}
	}

	sources := slices.Concat(fast, slow)
	return sources[:min(n, len(sources))]
}

// readBlocks reads a block from each source concurrently, and returns how many are intact.
func (r *Reader) readBlocks(sources []*source) int {
	errs := make([]error, len(sources))
	var reading sync.WaitGroup
	for i, src := range sources {
		src.tried = true
		reading.Go(func() { errs[i] = r.readBlock(src) })
	}
	reading.Wait()

	numIntact := 0
	for i, err := range errs {
		if err != nil {
			r.handleFailure(sources[i], err)
			continue
		}
		numIntact++
	}
	return numIntact
}

// readBlock reads a shard's block of the next stripe into r.stripe, and verifies it. It continues
// the shard's download if that is at the right stripe, and starts a new one otherwise.
func (r *Reader) readBlock(src *source) error {
	if src.download == nil || src.nextStripe != r.nextStripe {
		if err := r.startDownload(src); err != nil {
			return err
		}
	}

	block, sum := r.stripe.Buffers(src.shard)
	if err := src.download.Fill(block, sum); err != nil {
		return err
	}
	src.nextStripe++

	return r.stripe.Verify(src.shard)
}

// startDownload requests the blocks of a shard, starting at the next stripe. Before stripe 0 it
// also reads the header. A wrong header or size marks the blob as damaged, but is not an error,
// because the blocks may still be intact.
func (r *Reader) startDownload(src *source) error {
	src.closeDownload()

	from := r.blob.Offset(r.nextStripe)
	to := min(r.blob.Offset(r.endStripe), r.blob.ShardSize())
	withHeader := r.nextStripe == 0
	if withHeader {
		from = 0
	}

	download, err := r.requestShard(src, from, to)
	if err != nil {
		return err
	}
	src.download = download
	src.nextStripe = r.nextStripe

	if withHeader {
		if err := r.readHeader(src); err != nil {
			return err
		}
	}
	if download.Size != r.blob.ShardSize() {
		r.markDamaged(src, errWrongSize)
	}
	return nil
}

// requestShard requests the byte range [from, to) of a shard file.
// A slow shard gets a longer timeout.
func (r *Reader) requestShard(src *source, from, to int64) (*objectstream.Download, error) {
	timeout := blockTimeout
	if src.slow {
		timeout = peer.StallTimeout
	}

	name := shardName(r.blob, src.shard)
	return r.client.dataClient.Get(r.ctx, src.address, name, from, to, timeout)
}

// readHeader reads the header at the start of a download. A wrong header only marks the blob as
// damaged.
func (r *Reader) readHeader(src *source) error {
	header := make([]byte, rs.HeaderSize)
	if err := src.download.Fill(header); err != nil {
		return err
	}

	if !bytes.Equal(header, r.blob.Header(src.shard)) {
		r.markDamaged(src, errWrongHeader)
	}
	return nil
}

// handleFailure decides whether the reader goes on using a shard after an error, and whether the
// shard needs repair.
func (r *Reader) handleFailure(src *source, err error) {
	switch {
	case r.ctx.Err() != nil:
	// The read was canceled. The shard may be fine.

	case errors.Is(err, rs.ErrCorrupt):
		// Keep the shard, because its next block may be intact.
		r.markDamaged(src, err)

	case errors.Is(err, peer.ErrTimedOut) && !src.slow:
		// The shard gets a second chance if too few others are intact.
		src.closeDownload()
		src.slow = true
		src.tried = false

	default:
		// Give up the shard for the rest of the blob.
		src.closeDownload()
		src.address = ""
		r.markDamaged(src, err)
	}
}

// markDamaged notes that the blob needs repair, and logs which shard is damaged and why.
func (r *Reader) markDamaged(src *source, cause error) {
	r.damaged.Store(true)
	r.client.damageLog.Report(r.ctx, shardName(r.blob, src.shard), r.locations[src.shard], cause)
}

// closeDownload ends the request for the shard, if one is open.
func (s *source) closeDownload() {
	if s.download != nil {
		_ = s.download.Close() // the rest is not needed
		s.download = nil
	}
}
