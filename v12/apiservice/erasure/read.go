package erasure

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	stdhash "hash"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"gostore/chapter12/apiservice/objectstream"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/peer"
)

// blockTimeout is how long a reader waits for a block before it tries another shard.
const blockTimeout = 500 * time.Millisecond

// Reader reads a blob, or a range of it, from any four of its shards. It starts with the data shards. If a block
// is missing, slow or corrupt, it reads a block from another shard instead. It verifies the strong checksum of each
// stripe. A Reader from Open also verifies the blob's hash before it returns the last stripe. It is not safe for
// concurrent use.
type Reader struct {
	// Search locates the shards again. The reader calls it if a stripe has too few intact blocks: a data service may
	// have been too slow to reply the first time, or have another copy of a shard that has failed. It returns an error
	// when it is no use to search again. May be nil.
	Search func(ctx context.Context, failed placement.Locations) (placement.Locations, error)

	ctx      context.Context
	client   *Client
	blob     rs.Blob
	located  placement.Locations
	failed   placement.Locations
	sources  [rs.Shards]source
	table    *rs.Table // the one that most shards share
	stripe   *rs.Stripe
	from, to int64        // the byte range [from, to)
	next     int64        // number of the next stripe
	end      int64        // number of the first stripe after the range
	rest     []byte       // unread bytes of the current stripe
	sum      stdhash.Hash // hash of the stripes so far; nil if the blob's hash is not verified
	damaged  atomic.Bool
}

// source is one shard.
type source struct {
	shard   int
	address string    // "" if no data service is known to hold it, or it is unreadable
	table   *rs.Table // nil if unknown
	body    *objectstream.Download
	at      int64 // number of the next stripe in body
	tried   bool  // for the current stripe
	slow    bool  // exceeded a timeout recently: tried last, with a longer timeout
}

// Open returns a reader for a whole blob whose shards are at locations. The reader verifies the blob's hash,
// because PUTs and repairs write new shards from what they read. The caller must close it.
func (c *Client) Open(ctx context.Context, b rs.Blob, locations placement.Locations) *Reader {
	r := c.OpenRange(ctx, b, locations, 0, b.Size())
	r.sum = sha256.New()
	return r
}

// OpenRange returns a reader for the byte range [from, to) of a blob, for GETs. It reads only the stripes that
// overlap the range. The caller must close it.
func (c *Client) OpenRange(ctx context.Context, b rs.Blob, locations placement.Locations, from, to int64) *Reader {
	r := &Reader{
		ctx: ctx, client: c, blob: b, stripe: c.newStripe(b),
		from: from, to: to, next: from / rs.StripeSize, end: (to + rs.StripeSize - 1) / rs.StripeSize,
	}
	// A tiny blob is read from fewer than four shards, so one wrong shard could pass every checksum.
	if b.Needed() < rs.DataShards {
		r.sum = sha256.New()
	}
	r.add(locations)
	return r
}

// add makes the reader read the shards at locations too. A shard that it has already given up gets another chance.
func (r *Reader) add(locations placement.Locations) {
	for shard, address := range locations {
		if address != "" {
			r.located[shard] = address
			r.sources[shard].close()
			r.sources[shard] = source{shard: shard, address: address, slow: r.client.dataClient.IsSlow(address)}
		}
	}
}

// Locations returns where the shards are.
func (r *Reader) Locations() placement.Locations { return r.located }

// Damaged reports whether the reader has found a shard that needs repair: it is unreadable, corrupt, or does not match
// the others.
func (r *Reader) Damaged() bool { return r.damaged.Load() }

// Close ends all requests to data services and returns the stripe buffer to the pool.
func (r *Reader) Close() {
	for i := range r.sources {
		r.sources[i].close()
	}
	r.client.recycle(r.stripe)
}

// Read implements io.Reader. The error wraps rs.ErrTooFewShards if a stripe has too few usable blocks, and
// hash.ErrMismatch if the blocks decode to the wrong bytes.
func (r *Reader) Read(p []byte) (int, error) {
	if err := r.fill(); err != nil {
		return 0, err
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// WriteTo implements io.WriterTo. It writes one stripe at a time.
func (r *Reader) WriteTo(w io.Writer) (written int64, err error) {
	for {
		if err := r.fill(); err != nil {
			return written, ignoreEOF(err)
		}
		n, err := w.Write(r.rest)
		written, r.rest = written+int64(n), r.rest[n:]
		if err != nil {
			return written, err
		}
	}
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// fill loads the next stripe if the current one is used up. After the last one it returns io.EOF.
func (r *Reader) fill() error {
	switch {
	case len(r.rest) > 0:
		return nil
	case r.next == r.end:
		return io.EOF
	}
	return r.load()
}

// Stripes returns the stripes of the blob in their stored encoding.
func (r *Reader) Stripes() Stripes {
	return func(yield func(*rs.Stripe, error) bool) {
		for r.next < r.end && yield(r.Stripe()) {
		}
	}
}

// Stripe reads the next stripe and computes its parity blocks and checksums.
func (r *Reader) Stripe() (*rs.Stripe, error) {
	if err := r.load(); err != nil {
		return nil, err
	}
	return r.stripe, r.client.coder.EncodeParity(r.stripe)
}

// load reads the next stripe. It searches for more shards if there are too few. If that fails, the error still
// wraps rs.ErrTooFewShards.
func (r *Reader) load() error {
	err := r.loadFromLocated()
	for r.Search != nil && errors.Is(err, rs.ErrTooFewShards) {
		locations, searchErr := r.Search(r.ctx, r.failed)
		if searchErr != nil {
			break
		}
		r.add(r.failed) // unless there is another copy
		r.add(locations)
		err = r.loadFromLocated()
	}
	return err
}

// loadFromLocated reads enough intact blocks of the next stripe and computes the missing data blocks.
func (r *Reader) loadFromLocated() error {
	if err := r.findTable(); err != nil {
		return err
	}
	r.stripe.Expect(r.next, r.table)
	for i := range r.sources {
		r.sources[i].tried = false
	}
	for missing := r.blob.Needed(); missing > 0; {
		some := r.untried(missing)
		if len(some) == 0 {
			break
		}
		missing -= r.readBlocks(some)
		if r.ctx.Err() != nil {
			return r.ctx.Err() // canceled: the shards may be fine
		}
	}
	err := r.client.coder.ReconstructData(r.stripe)
	if errors.Is(err, rs.ErrUndecodable) {
		r.damaged.Store(true)
		err = fmt.Errorf("%w: %w", hash.ErrMismatch, err)
	}
	if err != nil {
		return fmt.Errorf("blob %s: %w", hash.Hash(r.blob.Hash()), err)
	}
	first, data := r.next*rs.StripeSize, r.stripe.Data()
	r.next++
	if err := r.verify(data); err != nil {
		return err
	}
	r.rest = data[max(r.from-first, 0):min(r.to-first, int64(len(data)))]
	return nil
}

// verify adds a stripe to the hash, and checks the hash after the last one.
func (r *Reader) verify(data []byte) (err error) {
	if r.sum == nil {
		return nil
	}
	r.sum.Write(data) // never fails
	if r.next == r.blob.Stripes() {
		if err = hash.Check(r.sum, r.blob.Hash()); err != nil {
			r.damaged.Store(true)
		}
	}
	return err
}

// untried returns up to n shards to try next, slow ones last.
func (r *Reader) untried(n int) (list []*source) {
	for _, slow := range []bool{false, true} {
		for i := range r.sources {
			if s := &r.sources[i]; s.address != "" && !s.tried && s.slow == slow && len(list) < n {
				list = append(list, s)
			}
		}
	}
	return list
}

// readBlocks reads a block of each shard concurrently and returns how many are intact.
func (r *Reader) readBlocks(some []*source) (intact int) {
	errs := make([]error, len(some))
	var reading sync.WaitGroup
	for i, s := range some {
		s.tried = true
		reading.Go(func() { errs[i] = r.readBlock(s) })
	}
	reading.Wait()
	for i, err := range errs {
		if err == nil {
			intact++
		} else {
			r.note(some[i], err)
		}
	}
	return intact
}

// readBlock reads the next block of a shard. It continues the current request if that is at the right stripe, and
// starts a new one otherwise.
func (r *Reader) readBlock(s *source) error {
	if s.body == nil || s.at != r.next {
		if err := r.begin(s); err != nil {
			return err
		}
	}
	block, sum := r.stripe.Buffers(s.shard)
	if err := s.body.Fill(block, sum); err != nil {
		return err
	}
	s.at++
	return r.stripe.Verify(s.shard)
}

// begin requests the blocks of a shard, starting at the next stripe. Before stripe 0 it also reads the header. A
// wrong header or size counts as damage, but the blocks may still be intact.
func (r *Reader) begin(s *source) (err error) {
	s.close()
	if s.table == nil {
		if err := r.readTable(s); err != nil || s.encoding() != r.table.Encoding().Hex() {
			return cmp.Or(err, ErrOtherEncoding)
		}
	}
	s.at = r.next
	from := r.table.Offset(r.next)
	if r.next == 0 {
		from = 0
	}
	if s.body, err = r.get(s, from, r.table.Offset(r.end)); err != nil {
		return err
	}
	header := r.blob.Header(s.shard)
	if from == 0 {
		if err = s.body.Fill(header); err != nil {
			return err
		}
	}
	if s.body.Size != r.table.ShardSize() || !bytes.Equal(header, r.blob.Header(s.shard)) {
		r.damaged.Store(true)
	}
	return nil
}

// get requests the byte range [from, to) of a shard.
func (r *Reader) get(s *source, from, to int64) (*objectstream.Download, error) {
	timeout := blockTimeout
	if s.slow {
		timeout = peer.StallTimeout
	}
	return r.client.dataClient.Get(r.ctx, s.address, name(r.blob, s.shard), from, to, timeout)
}

// note skips a shard for the current stripe if its block is corrupt, and for the rest of the blob if it cannot be
// read. A slow shard gets a second chance if too few others are intact.
func (r *Reader) note(s *source, err error) {
	r.failed[s.shard] = r.located[s.shard]
	switch {
	case r.ctx.Err() != nil: // canceled: the shard may be fine
	case errors.Is(err, rs.ErrCorrupt):
		r.damaged.Store(true)
	case errors.Is(err, peer.ErrTimedOut) && !s.slow:
		s.close()
		s.slow, s.tried = true, false
	default:
		s.close()
		s.address = ""
		r.damaged.Store(true)
	}
}

func (s *source) close() {
	if s.body != nil {
		_ = s.body.Close() // the rest is not needed
		s.body = nil
	}
}
