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

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/budget"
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
// A Reader verifies the 64-bit checksum of each stripe. A Reader from Open also verifies the blob's
// hash before it returns the last stripe.
//
// A stripe is up to 512 KiB of the blob, stored as six blocks: one in each shard. Four blocks have
// the data and two have parity, from which missing data can be computed.
type Reader struct {
	// Search locates the shards again. The reader calls it if a stripe has too few intact blocks: a
	// data service may have been too slow to reply the first time, or have another copy of a shard
	// that has failed. Search returns an error when another search would not help. May be nil.
	Search func(ctx context.Context, failed placement.Locations) (placement.Locations, error)

	ctx    context.Context
	client *Client
	blob   rs.Blob
	table  *rs.Table // how each stripe is encoded, according to most shards; nil until the first read

	from, to  int64 // the byte range [from, to)
	endStripe int64 // number of the first stripe after the range

	locations placement.Locations
	failed    placement.Locations // where the read of a shard has failed
	sources   [rs.Shards]source
	damaged   atomic.Bool // a shard needs repair
	hasFailed bool        // see Failed
	mayBeNew  bool        // a missing shard is not damage

	// See Guess.
	isGuessing  bool
	guessFailed atomic.Bool
	tables      *Tables

	stripe     *rs.Stripe
	nextStripe int64        // number of the stripe to load next
	unread     []byte       // what is left of the current stripe
	hasher     stdhash.Hash // SHA-256 of the stripes so far; nil if the hash is not verified
}

// source is what a Reader knows about one shard.
type source struct {
	shard   int
	address string // "" if no data service is known to hold the shard, or it is unreadable
	tried   bool   // already asked for its block of the current stripe
	slow    bool   // exceeded a timeout recently: tried last, with a longer timeout

	table *rs.Table // nil until it has been read

	download   *objectstream.Download // nil if no request is open
	nextStripe int64                  // number of the stripe whose block comes next in download
}

// Open returns a reader for the blob whose shards are at locations. The caller must close it.
// The reader verifies the blob's hash, because PUTs and repairs write new shards from its bytes.
func (c *Client) Open(ctx context.Context, blob rs.Blob, locations placement.Locations) *Reader {
	reader := c.OpenRange(ctx, blob, locations, 0, blob.Size())
	reader.hasher = sha256.New()
	return reader
}

// OpenRange returns a reader for the byte range [from, to) of a blob, for GETs.
// It reads only the stripes that overlap the range. The caller must close it.
func (c *Client) OpenRange(ctx context.Context, blob rs.Blob, locations placement.Locations, from, to int64) *Reader {
	reader := &Reader{
		ctx:    ctx,
		client: c,
		blob:   blob,
		stripe: c.newStripe(blob),

		from:       from,
		to:         to,
		nextStripe: from / rs.StripeSize,
		endStripe:  (to + rs.StripeSize - 1) / rs.StripeSize, // rounded up
	}

	// A blob of at most 12 KiB is read from fewer than four shards, so one wrong shard could pass
	// every checksum.
	if blob.NeededShards() < rs.DataShards {
		reader.hasher = sha256.New()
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

// Failed reports whether Read or WriteTo could not load a stripe, although it was not canceled.
func (r *Reader) Failed() bool { return r.hasFailed }

// Hash returns the hash of the blob.
func (r *Reader) Hash() hash.Hash { return hash.Hash(r.blob.Hash()) }

// Close ends all requests to data services and returns the stripe buffer to the pool.
func (r *Reader) Close() {
	for shard := range r.sources {
		r.sources[shard].closeDownload()
	}
	r.client.recycle(r.stripe)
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

// WriteTo implements io.WriterTo. It writes one stripe at a time.
func (r *Reader) WriteTo(w io.Writer) (int64, error) {
	var written int64
	for {
		err := r.fillUnread()
		if err == io.EOF {
			return written, nil
		}
		if err != nil {
			return written, err
		}

		n, err := w.Write(r.unread)
		written += int64(n)
		r.unread = r.unread[n:]
		if err != nil {
			return written, err
		}
	}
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

	err := r.loadStripe()
	if err != nil && r.ctx.Err() == nil {
		r.hasFailed = true
	}
	return err
}

// Stripes returns an iterator over the stripes of the blob, in their stored encoding.
func (r *Reader) Stripes() Stripes {
	return func(yield func(*rs.Stripe, error) bool) {
		for r.nextStripe < r.endStripe {
			stripe, err := r.NextStripe()
			if !yield(stripe, err) {
				return
			}
		}
	}
}

// NextStripe reads the next stripe and computes its parity blocks and checksums. The result is valid
// until the next read.
func (r *Reader) NextStripe() (*rs.Stripe, error) {
	if err := r.loadStripe(); err != nil {
		return nil, err
	}
	if err := r.client.coder.EncodeParity(r.stripe); err != nil {
		return nil, err
	}
	return r.stripe, nil
}

// loadStripe reads the next stripe into r.unread. It searches for more shards if there are too few.
// If that search fails, the error still wraps rs.ErrTooFewShards.
func (r *Reader) loadStripe() error {
	if r.isGuessing {
		if r.loadByGuess() {
			return nil
		}
		if err := r.stopGuessing(); err != nil {
			return err
		}
	}

	err := r.loadFromLocated()
	for r.Search != nil && errors.Is(err, rs.ErrTooFewShards) {
		locations, searchErr := r.Search(r.ctx, r.failed)
		if searchErr != nil {
			return err // Search has given up, so the read's error is final
		}

		// Try the failed shards again. A copy that the search has found replaces the failed one.
		r.addLocations(r.failed)
		r.addLocations(locations)
		err = r.loadFromLocated()
	}
	return err
}

// loadFromLocated reads the next stripe into r.unread, from the shards whose locations are known.
// It computes the data blocks that it cannot read.
func (r *Reader) loadFromLocated() error {
	freePermit := budget.TakePermit(r.ctx)
	defer freePermit()

	if err := r.findTable(); err != nil {
		return err
	}

	r.stripe.Expect(r.nextStripe, r.table)
	if err := r.collectBlocks(); err != nil {
		return err
	}
	if err := r.client.coder.ReconstructData(r.stripe); err != nil {
		if errors.Is(err, rs.ErrUndecodable) { // the blocks are intact, but do not belong together
			r.markMismatched()
			err = fmt.Errorf("%w: %w", hash.ErrMismatch, err)
		}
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

	missing := r.blob.NeededShards()
	for missing > 0 && !r.guessFailed.Load() {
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
	if r.hasher == nil {
		return nil
	}

	r.hasher.Write(data) // never fails
	if r.nextStripe != r.blob.Stripes() {
		return nil
	}

	if err := hash.Check(r.hasher, r.blob.Hash()); err != nil {
		r.markMismatched() // only the repair can find out which shard is wrong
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

	// A shard that was slow, or that a later search has found, may have another encoding.
	if src.table == nil {
		if err := r.readTable(src); err != nil {
			return err
		}
		if src.table.Encoding() != r.table.Encoding() {
			return ErrOtherEncoding
		}
	}

	from := r.table.Offset(r.nextStripe)
	to := r.table.Offset(r.endStripe)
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
	if download.Size != r.table.ShardSize() {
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
	r.failed[src.shard] = r.locations[src.shard]

	switch {
	case r.ctx.Err() != nil:
	// The read was canceled. The shard may be fine.

	case r.mayBeNew && errors.Is(err, peer.ErrNotFound):
		src.address = ""

	case errors.Is(err, rs.ErrCorrupt):
		// Keep the shard, because its next block may be intact.
		r.markDamaged(src, err)

	case errors.Is(err, peer.ErrTimedOut) && !src.slow:
		// The shard gets a second chance if too few others are intact.
		src.closeDownload()
		src.slow = true
		src.tried = false

	case src.hasBrokenOff(err):
		src.closeDownload()
		src.address = ""
		r.reportDamage(src, err) // even while guessing

	default:
		// Give up the shard for the rest of the blob.
		src.closeDownload()
		src.address = ""
		r.markDamaged(src, err)
	}
}

// markDamaged notes that the blob needs repair, unless a wrong guess may be the cause.
func (r *Reader) markDamaged(src *source, cause error) {
	if !r.failGuess() {
		r.reportDamage(src, cause)
	}
}

// markMismatched is like markDamaged, for blocks that are intact but decode to the wrong bytes.
func (r *Reader) markMismatched() {
	if !r.failGuess() {
		r.damaged.Store(true)
	}
}

// reportDamage notes that the blob needs repair, and logs which shard is damaged and why.
func (r *Reader) reportDamage(src *source, cause error) {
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
