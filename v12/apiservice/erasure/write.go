package erasure

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"sync"

	"gostore/chapter12/apiservice/objectstream"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/peer"
)

// WriteQuorum returns how many shards must be durable before a PUT is acknowledged: one more than a read needs. That is
// five of six shards, or two of the three copies of a tiny blob.
func WriteQuorum(l rs.Layout) int { return l.Needed() + 1 }

// HasQuorum reports whether stored has a quorum of shards, on as many data services. Four data services are always
// enough, so that a PUT works while two of six are down.
func HasQuorum(stored placement.Locations, quorum int) bool {
	return stored.NumShards() >= quorum && stored.NumNodes() >= min(quorum, rs.DataShards)
}

// Stripes iterates over the encoded stripes of a blob, in order. The caller must stop at the first error.
type Stripes = iter.Seq2[*rs.Stripe, error]

// Encoded returns the encoded stripes of the blob in body. It keeps the stored encoding of each stripe that it can
// read from located, because blocks from different compressor versions cannot be decoded together.
func (c *Client) Encoded(ctx context.Context, b rs.Blob, body io.Reader, located placement.Locations) Stripes {
	return func(yield func(*rs.Stripe, error) bool) {
		stored := c.Open(ctx, b, located)
		defer stored.Close()
		for n := range b.Stripes() {
			if !yield(c.encode(n, body, stored)) {
				return
			}
		}
	}
}

// encode reads stripe n from body into the buffer of the stored stripe. If the bytes are the same, it keeps the
// stored encoding.
func (c *Client) encode(n int64, body io.Reader, stored *Reader) (*rs.Stripe, error) {
	stripe, readable, before := stored.stripe, stored.next == n && stored.load() == nil, hash.Hash{}
	if readable {
		before = hash.Of(stripe.Data())
	} else {
		stripe.Reset(n)
	}
	if _, err := io.ReadFull(body, stripe.Data()); err != nil {
		return nil, err
	}
	if readable && hash.Of(stripe.Data()) == before {
		return stripe, c.coder.EncodeParity(stripe)
	}
	stripe.Reset(n)
	return stripe, c.coder.Encode(stripe)
}

// Write sends each shard to its location in to, and skips shards whose location is "". A data service that already has
// the shard keeps its file. If a data service refuses a shard, another one from order gets it.
//
// Write succeeds if the durable shards reach the quorum. stored is where they are, and written is how many of them are
// new. If too few shards arrive in full, Write stores none of them.
func (c *Client) Write(ctx context.Context, b rs.Blob, stripes Stripes, to placement.Locations, order placement.Order,
	quorum int) (stored placement.Locations, written int, err error) {
	s := &shardWriters{quorum: quorum, targets: placement.NewTargets(to, order)}
	for shard, address := range to {
		if address != "" {
			s.writers = append(s.writers, &shardWriter{shard: shard, address: address})
		}
	}
	s.each(func(w *shardWriter) { w.begin(ctx, c.dataClient, b, s.targets) })
	err = s.send(ctx, b, stripes)
	s.each(func(w *shardWriter) { w.end(ctx, err) })
	if err = cmp.Or(err, s.check()); err != nil {
		s.each(func(w *shardWriter) { w.upload.Drop(ctx) })
		return stored, 0, err
	}
	s.each(func(w *shardWriter) { w.commit(ctx) })
	for _, w := range s.writers {
		if w.isNew {
			written++
		}
	}
	stored, _ = s.results()
	return stored, written, s.check()
}

// send sends the headers, then one stripe at a time, then the tables. After each stripe it waits for the slowest data
// service, so only one stripe is in memory.
func (s *shardWriters) send(ctx context.Context, b rs.Blob, stripes Stripes) error {
	if err := s.check(); err != nil {
		return err
	}
	s.each(func(w *shardWriter) { w.write(ctx, b.Header(w.shard)) })
	table := rs.NewTable(b)
	for stripe, err := range stripes {
		if err != nil {
			return err
		}
		table.Add(stripe)
		s.each(func(w *shardWriter) {
			block, sum := stripe.Buffers(w.shard)
			w.write(ctx, block, sum)
		})
	}
	s.each(func(w *shardWriter) { w.write(ctx, table.Trailer(w.shard)) })
	return nil
}

// shardWriters write the shards of one blob.
type shardWriters struct {
	writers []*shardWriter
	quorum  int
	targets *placement.Targets
}

// each calls do concurrently for every shard that has not failed, and waits for all calls to return.
func (s *shardWriters) each(do func(w *shardWriter)) {
	var working sync.WaitGroup
	for _, w := range s.writers {
		if w.err == nil {
			working.Go(func() { do(w) })
		}
	}
	working.Wait()
}

// results returns the locations of the shards that have not failed, and the errors of the others.
func (s *shardWriters) results() (stored placement.Locations, failed []error) {
	for _, w := range s.writers {
		if w.err == nil {
			stored[w.shard] = w.address
		} else {
			failed = append(failed, w.err)
		}
	}
	return stored, failed
}

// check returns an error unless the shards that are left reach the quorum. The error is a 507 if all failures are due
// to full disks. Otherwise it is a 503 that asks the client to try again.
func (s *shardWriters) check() error {
	stored, failed := s.results()
	if HasQuorum(stored, s.quorum) {
		if s.targets.ViolatesDomains(stored, s.quorum) {
			return httpd.Unavailable("too many of the %d stored shards are in one failure domain: try again", stored.NumShards())
		}
		return nil
	}
	if refused := peer.Refusal(failed); peer.IsFull(refused) {
		return refused
	}
	refusal := httpd.Unavailable("stored %d of %d shards on %d data services, need %d on %d: try again",
		stored.NumShards(), len(s.writers), stored.NumNodes(), s.quorum, min(s.quorum, rs.DataShards))
	return errors.Join(append([]error{refusal}, failed...)...)
}

// shardWriter writes one shard to a data service.
type shardWriter struct {
	shard   int
	address string
	upload  *objectstream.Upload
	pipe    *io.PipeWriter // writes the body of the upload request
	sent    chan error     // receives the result of that request
	isNew   bool           // committed, and the data service did not have it before
	err     error          // why the shard is not stored; its upload was dropped
}

// begin starts the upload. If a data service refuses it, another one gets the shard.
func (w *shardWriter) begin(ctx context.Context, dataClient *objectstream.Client, b rs.Blob, to *placement.Targets) {
	for w.address != "" {
		w.upload, w.err = dataClient.Begin(ctx, w.address, name(b, w.shard), b.MaxShardSize())
		if w.err == nil {
			w.send(ctx)
			return
		}
		w.address = to.Replace(w.shard, w.address)
	}
}

// send starts the upload request. write supplies its body, and end waits for the response.
func (w *shardWriter) send(ctx context.Context) {
	body, pipe := io.Pipe()
	w.pipe, w.sent = pipe, make(chan error, 1)
	go func() {
		err := w.upload.Send(ctx, body)
		_ = body.CloseWithError(cmp.Or(err, io.ErrClosedPipe)) // always nil
		w.sent <- err
	}()
}

// write adds chunks to the request's body and blocks until the HTTP client has read them.
func (w *shardWriter) write(ctx context.Context, chunks ...[]byte) {
	for _, chunk := range chunks {
		if _, err := w.pipe.Write(chunk); err != nil {
			w.end(ctx, err)
			return
		}
	}
}

// end completes the request's body, or aborts it with err, and waits for the response.
func (w *shardWriter) end(ctx context.Context, err error) {
	_ = w.pipe.CloseWithError(err) // always nil
	if w.err = cmp.Or(<-w.sent, err); w.err != nil {
		w.upload.Drop(ctx)
	}
}

// commit makes the shard durable.
func (w *shardWriter) commit(ctx context.Context) {
	if w.isNew, w.err = w.upload.Commit(ctx); w.err != nil {
		w.upload.Drop(ctx)
	}
}
