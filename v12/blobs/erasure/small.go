package erasure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"sync"
	"time"

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/budget"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// MaxSmall is the maximum size of a small blob, in bytes. A small blob is kept in memory as a
// whole, and each of its shards takes one request to write or read.
const MaxSmall = 1 << 20

// WriteWhole stores a blob in memory whose hash is already verified. Therefore each data service
// publishes its shard immediately, without a separate commit. If a data service fails, another one
// from order gets its shard. WriteWhole must store at least one shard more than a read needs.
//
// Each data service grants a lease: a promise not to remove the shard for a while. All leases last
// at least until leasedUntil, so the caller has that long to add a version that refers to the blob.
//
// After an error, some shards may already be stored, although no version refers to them. The error
// is ErrOtherEncoding if a data service holds an intact shard that is compressed differently.
// For a blob that is not small, WriteWhole also fails if the budget lacks the memory. In both cases
// Write may still succeed.
func (c *Client) WriteWhole(ctx context.Context, blob rs.Blob, content []byte, to placement.Locations,
	order placement.Order) (stored placement.Locations, leasedUntil time.Time, err error) {
	freePermit := budget.TakePermit(ctx)
	defer freePermit()

	memory, release, err := c.takeFileMemory(ctx, blob)
	if err != nil {
		return placement.Locations{}, time.Time{}, err
	}
	defer release()

	files, err := c.encodeShardFiles(blob, content, memory)
	if err != nil {
		return placement.Locations{}, time.Time{}, err
	}

	writers := newShardWriters(to, order, WriteQuorum(blob.Layout))
	start := time.Now() // no lease can have begun earlier
	var leases [rs.Shards]time.Duration
	writers.each(func(w *shardWriter) {
		leases[w.shard], w.err = w.putFile(ctx, c.dataClient, blob, files[w.shard], writers.targets)
	})
	stored, _ = writers.results() // failures matter only if checkQuorum fails

	shortestLease := time.Duration(math.MaxInt64)
	for _, w := range writers.all {
		if errors.Is(w.err, ErrOtherEncoding) {
			return stored, time.Time{}, w.err
		}
		if w.err == nil {
			shortestLease = min(shortestLease, leases[w.shard])
		}
	}

	return stored, start.Add(shortestLease), writers.checkQuorum()
}

// encodeShardFiles encodes a blob and returns the parts of its shard files. They point into content
// and into the buffer memory, which must have space for six files of the maximum size.
//
// A file has a header, one block with its checksum for each stripe (up to 512 KiB of the blob), and
// a table that says how the stripes are encoded.
func (c *Client) encodeShardFiles(blob rs.Blob, content, memory []byte) ([rs.Shards]net.Buffers, error) {
	var files [rs.Shards]net.Buffers
	for shard := range files {
		files[shard] = net.Buffers{blob.Header(shard)}
	}

	table := rs.NewTable(blob)
	for number := range blob.Stripes() {
		blocksLen := rs.Shards * blob.MaxBlockLen(number)
		stripe := rs.NewStripeIn(blob, memory[:blocksLen])
		memory = memory[blocksLen:]

		dataLen := blob.StripeLen(number)
		stripe.Borrow(number, content[:dataLen])
		content = content[dataLen:]

		if err := c.coder.Encode(stripe); err != nil {
			return [rs.Shards]net.Buffers{}, err
		}
		table.Add(stripe)

		for shard := range files {
			block, sum := stripe.Buffers(shard)
			files[shard] = append(files[shard], block, sum)
		}
	}

	for shard := range files {
		files[shard] = append(files[shard], table.Trailer(shard))
	}
	return files, nil
}

// putFile sends a whole shard file and returns for how long it is protected from removal. If a data
// service fails, another one gets the file, and becomes w.address.
func (w *shardWriter) putFile(ctx context.Context, dataClient *objectstream.Client, blob rs.Blob, file net.Buffers,
	targets *placement.Targets) (time.Duration, error) {
	name := shardName(blob, w.shard)
	for {
		lease, err := dataClient.Put(ctx, w.address, name, file)
		if err == nil {
			return lease, nil
		}

		var refusal *httpd.Error
		if errors.As(err, &refusal) && refusal.Status == http.StatusConflict {
			return 0, ErrOtherEncoding
		}
		if ctx.Err() != nil {
			return 0, err
		}

		replacement := targets.Replace(w.shard, w.address)
		if replacement == "" {
			return 0, err
		}
		w.address = replacement
	}
}

// ReadSmall reads the blob at locations into a buffer that has exactly the blob's size. It requests
// as many shards as a read needs, and none from slow data services. It does not retry: after an
// error, use a Reader.
func (c *Client) ReadSmall(ctx context.Context, blob rs.Blob, locations placement.Locations, into []byte) error {
	var chosen placement.Locations
	for shard, address := range locations {
		if chosen.NumShards() == blob.NeededShards() {
			break
		}
		if address != "" && !c.dataClient.IsSlow(address) {
			chosen[shard] = address
		}
	}
	if chosen.NumShards() < blob.NeededShards() {
		return rs.ErrTooFewShards
	}

	memory := c.filePool.Get(shardFilesSize(blob.Size()))
	defer c.filePool.Put(memory)

	files, err := c.readShardFiles(ctx, blob, chosen, memory)
	if err != nil {
		return err
	}

	err = c.decodeShardFiles(blob, files, into)

	// Log the damage here, because a Reader for a range may skip the damaged part.
	var damage *shardError
	if errors.As(err, &damage) {
		c.damageLog.Report(ctx, shardName(blob, damage.shard), chosen[damage.shard], err)
	}
	return err
}

// shardError says which shard has caused an error.
type shardError struct {
	shard int
	cause error
}

func (e *shardError) Error() string { return e.cause.Error() }
func (e *shardError) Unwrap() error { return e.cause }

// readShardFiles reads the whole shard files at locations concurrently. The results point into the
// buffer memory. The file of a shard without a location is nil.
func (c *Client) readShardFiles(ctx context.Context, blob rs.Blob, locations placement.Locations,
	memory []byte) ([rs.Shards][]byte, error) {
	var files [rs.Shards][]byte
	var errs [rs.Shards]error
	maxSize := int(blob.MaxShardSize())

	var reading sync.WaitGroup
	for shard, address := range locations {
		if address == "" {
			continue
		}

		start := shard * maxSize
		buffer := memory[start : start+maxSize]
		name := shardName(blob, shard)
		reading.Go(func() {
			files[shard], errs[shard] = c.dataClient.ReadWhole(ctx, address, name, buffer, blockTimeout)
		})
	}
	reading.Wait()

	if err := errors.Join(errs[:]...); err != nil {
		return [rs.Shards][]byte{}, err
	}
	return files, nil
}

// decodeShardFiles reconstructs a blob from its shard files. Those that are not nil must be intact
// and have the same encoding.
func (c *Client) decodeShardFiles(blob rs.Blob, files [rs.Shards][]byte, into []byte) error {
	table, err := sharedTable(blob, files)
	if err != nil {
		return err
	}

	stripe := c.newStripe(blob)
	defer c.recycle(stripe)

	filled := 0
	for number := range blob.Stripes() {
		stripe.Expect(number, table)
		if err := c.decodeStripe(stripe, table.Offset(number), files); err != nil {
			return err
		}
		filled += copy(into[filled:], stripe.Data())
	}

	// Among four shards, a wrong one is noticed because it does not match the others. A blob of at
	// most 12 KiB is read from fewer, so verify its hash.
	if blob.NeededShards() < rs.DataShards {
		if sum := hash.Of(into); sum != hash.Hash(blob.Hash()) {
			return fmt.Errorf("%w: the content has %s", hash.ErrMismatch, sum)
		}
	}
	return nil
}

// sharedTable returns the table of the shard files, or ErrOtherEncoding if their tables differ. It
// skips files that are nil.
func sharedTable(blob rs.Blob, files [rs.Shards][]byte) (*rs.Table, error) {
	var shared *rs.Table
	for shard, file := range files {
		if file == nil {
			continue
		}

		table, err := parseShardFile(blob, shard, file)
		if err != nil {
			return nil, &shardError{shard: shard, cause: err}
		}
		if shared != nil && table.Encoding() != shared.Encoding() {
			return nil, ErrOtherEncoding
		}
		shared = table
	}
	return shared, nil
}

// parseShardFile checks the header and the length of a shard file and returns its table.
func parseShardFile(blob rs.Blob, shard int, file []byte) (*rs.Table, error) {
	tableOffset := int64(len(file)) - blob.TableSize()
	if tableOffset < rs.HeaderSize || !bytes.HasPrefix(file, blob.Header(shard)) {
		return nil, fmt.Errorf("%w: header of shard %d", rs.ErrCorrupt, shard)
	}

	table, err := rs.ParseTable(blob, shard, file[tableOffset:])
	if err != nil {
		return nil, err
	}
	if table.ShardSize() != int64(len(file)) {
		return nil, fmt.Errorf("%w: %d bytes of shard %d", rs.ErrCorrupt, len(file), shard)
	}
	return table, nil
}

// decodeStripe copies the block at offset from each shard file into stripe, and decodes the
// stripe's data. It skips files that are nil, and fails if any block is corrupt.
func (c *Client) decodeStripe(stripe *rs.Stripe, offset int64, files [rs.Shards][]byte) error {
	for shard, file := range files {
		if file == nil {
			continue
		}

		stored := file[offset:]
		block, sum := stripe.Buffers(shard)
		n := copy(block, stored)
		copy(sum, stored[n:])
		if err := stripe.Verify(shard); err != nil {
			return &shardError{shard: shard, cause: err}
		}
	}

	return c.coder.ReconstructData(stripe)
}
