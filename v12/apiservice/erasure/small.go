package erasure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"gostore/chapter12/apiservice/objectstream"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// MaxSmall is the maximum size of a small blob, in bytes. A small blob is kept in memory as a whole, and each of
// its shards takes one request to write or read.
const MaxSmall = 1 << 20

// WriteSmall stores a small blob whose hash is already verified. Therefore each data service publishes its shard
// immediately, without a separate commit. A data service that already has the shard keeps its file. If a data service
// fails, another one from order gets its shard. WriteSmall needs the write quorum.
// Until the returned time, maintenance does not remove the shards; see package leases.
//
// After an error, some shards may already be stored, although no version refers to them. The error is
// ErrOtherEncoding if a data service holds an intact shard in another encoding.
func (c *Client) WriteSmall(ctx context.Context, b rs.Blob, content []byte, to placement.Locations,
	order placement.Order) (stored placement.Locations, until time.Time, err error) {
	memory := c.files.Get(rs.Shards * int(b.MaxShardSize()))
	defer c.files.Put(memory)
	files, err := c.shardFiles(b, content, memory)
	if err != nil {
		return stored, until, err
	}
	s := &shardWriters{quorum: WriteQuorum(b.Layout), targets: placement.NewTargets(to, order)}
	for shard, address := range to {
		if address != "" {
			s.writers = append(s.writers, &shardWriter{shard: shard, address: address})
		}
	}
	start := time.Now()
	var ages [rs.Shards]time.Duration
	s.each(func(w *shardWriter) { ages[w.shard] = w.put(ctx, c.dataClient, b, files[w.shard], s.targets) })
	age := time.Duration(1<<63 - 1)
	for _, w := range s.writers {
		if errors.Is(w.err, ErrOtherEncoding) {
			return stored, until, w.err
		}
		if w.err == nil {
			age = min(age, ages[w.shard])
		}
	}
	stored, _ = s.results()
	return stored, start.Add(age), s.check()
}

// shardFiles encodes a blob and returns its shard files, which are slices of memory.
func (c *Client) shardFiles(b rs.Blob, content, memory []byte) (files [rs.Shards][]byte, err error) {
	stripe := c.newStripe(b)
	defer c.recycle(stripe)
	table, size := rs.NewTable(b), int(b.MaxShardSize())
	for shard := range files {
		files[shard] = append(memory[shard*size:shard*size:(shard+1)*size], b.Header(shard)...)
	}
	for n := range b.Stripes() {
		stripe.Reset(n)
		content = content[copy(stripe.Data(), content):]
		if err := c.coder.Encode(stripe); err != nil {
			return files, err
		}
		table.Add(stripe)
		for shard := range files {
			block, sum := stripe.Buffers(shard)
			files[shard] = append(append(files[shard], block...), sum...)
		}
	}
	for shard := range files {
		files[shard] = append(files[shard], table.Trailer(shard)...)
	}
	return files, nil
}

// put sends a whole shard file and returns for how long it is protected from removal. If a data service fails, another
// one gets the file.
func (w *shardWriter) put(ctx context.Context, dataClient *objectstream.Client, b rs.Blob, file []byte,
	targets *placement.Targets) (age time.Duration) {
	for {
		age, w.err = dataClient.Put(ctx, w.address, name(b, w.shard), file)
		var e *httpd.Error
		if errors.As(w.err, &e) && e.Status == http.StatusConflict {
			w.err = ErrOtherEncoding
		}
		if w.err == nil || errors.Is(w.err, ErrOtherEncoding) || ctx.Err() != nil {
			return age
		}
		other := targets.Replace(w.shard, w.address)
		if other == "" {
			return 0
		}
		w.address = other
	}
}

// ReadSmall reads the blob at locations into a buffer that has exactly the blob's size. It requests as many shards
// as a read needs. It does not retry: after an error, use a Reader.
func (c *Client) ReadSmall(ctx context.Context, b rs.Blob, locations placement.Locations, into []byte) error {
	var chosen placement.Locations
	for shard, address := range locations {
		if address != "" && chosen.NumShards() < b.Needed() && !c.dataClient.IsSlow(address) {
			chosen[shard] = address
		}
	}
	if chosen.NumShards() < b.Needed() {
		return rs.ErrTooFewShards
	}
	memory := c.files.Get(rs.Shards * int(b.MaxShardSize()))
	defer c.files.Put(memory)
	files, err := c.wholeFiles(ctx, b, chosen, memory)
	if err != nil {
		return err
	}
	return c.decode(b, files, into)
}

// wholeFiles reads the shard files at locations concurrently. It returns slices of memory.
func (c *Client) wholeFiles(ctx context.Context, b rs.Blob, locations placement.Locations,
	memory []byte) (files [rs.Shards][]byte, err error) {
	var errs [rs.Shards]error
	var reading sync.WaitGroup
	size := int(b.MaxShardSize())
	for shard, address := range locations {
		if address == "" {
			continue
		}
		reading.Go(func() {
			into := memory[shard*size:][:size]
			files[shard], errs[shard] = c.dataClient.Whole(ctx, address, name(b, shard), into, blockTimeout)
		})
	}
	reading.Wait()
	return files, errors.Join(errs[:]...)
}

// decode reconstructs a blob from its shard files, which must be intact and have the same encoding. Four
// shards vouch for each other. If the blob needs fewer, decode also verifies its hash.
func (c *Client) decode(b rs.Blob, files [rs.Shards][]byte, into []byte) error {
	var table *rs.Table
	for shard, file := range files {
		if file == nil {
			continue
		}
		t, err := parse(b, shard, file)
		if err == nil && table != nil && t.Encoding() != table.Encoding() {
			err = ErrOtherEncoding
		}
		if err != nil {
			return err
		}
		table = t
	}
	stripe, rest := c.newStripe(b), into
	defer c.recycle(stripe)
	for n := range b.Stripes() {
		stripe.Expect(n, table)
		if err := c.decodeStripe(stripe, table.Offset(n), files); err != nil {
			return err
		}
		rest = rest[copy(rest, stripe.Data()):]
	}
	if b.Needed() == rs.DataShards {
		return nil
	}
	if sum := hash.Of(into); sum != hash.Hash(b.Hash()) {
		return fmt.Errorf("%w: the content has %s", hash.ErrMismatch, sum)
	}
	return nil
}

// parse checks the header and the length of a shard file and returns its table.
func parse(b rs.Blob, shard int, file []byte) (*rs.Table, error) {
	blocks := int64(len(file)) - b.TableSize()
	if blocks < rs.HeaderSize || !bytes.Equal(file[:rs.HeaderSize], b.Header(shard)) {
		return nil, fmt.Errorf("%w: header of shard %d", rs.ErrCorrupt, shard)
	}
	table, err := rs.ParseTable(b, shard, file[blocks:])
	if err == nil && table.ShardSize() != int64(len(file)) {
		err = fmt.Errorf("%w: %d bytes of shard %d", rs.ErrCorrupt, len(file), shard)
	}
	return table, err
}

func (c *Client) decodeStripe(stripe *rs.Stripe, offset int64, files [rs.Shards][]byte) error {
	for shard, file := range files {
		if file == nil {
			continue
		}
		block, sum := stripe.Buffers(shard)
		n := copy(block, file[offset:])
		copy(sum, file[offset+int64(n):])
		if err := stripe.Verify(shard); err != nil {
			return err
		}
	}
	return c.coder.ReconstructData(stripe)
}
