package erasure

import (
	"context"
	"errors"
	"io"
	"sync"

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/budget"
	"gostore/common/httpd"
	"gostore/common/peer"
)

// WriteQuorum returns how many shards must be durable before a PUT is acknowledged: one more than a
// read needs. That is five of six shards, or two of the three copies of a blob of at most 4 KiB.
func WriteQuorum(layout rs.Layout) int { return layout.NeededShards() + 1 }

// HasQuorum reports whether stored has a quorum of shards, on enough data services.
func HasQuorum(stored placement.Locations, quorum int) bool {
	return stored.NumShards() >= quorum && stored.NumNodes() >= nodesForQuorum(quorum)
}

// nodesForQuorum returns on how many data services a quorum of shards must be: one for each shard.
// But four are always enough, so that a PUT works while two of six are down.
func nodesForQuorum(quorum int) int { return min(quorum, rs.DataShards) }

// Write sends each shard to its location in to. It skips shards whose location is "". If a data
// service refuses a shard, another one from order gets it. One that already has the shard writes it
// again, unless the client has a reserve, as for a repair.
//
// Write succeeds if at least quorum shards are durable, on enough data services.
// stored is where the durable shards are, and written is how many of them are new, even after an
// error. If too few shards arrive in full, Write stores none of them.
func (c *Client) Write(ctx context.Context, blob rs.Blob, stripes Stripes, to placement.Locations,
	order placement.Order, quorum int) (stored placement.Locations, written int, err error) {
	writers := newShardWriters(to, order, quorum)
	if err := writers.upload(ctx, c.dataClient, blob, stripes); err != nil {
		return placement.Locations{}, 0, err
	}
	return writers.commit(ctx)
}

// upload sends the shards to temporary files. Unless it fails, the caller must commit or drop them.
func (writers *shardWriters) upload(ctx context.Context, dataClient *objectstream.Client, blob rs.Blob,
	stripes Stripes) error {
	writers.eachWithPermit(ctx, func(w *shardWriter) { w.begin(ctx, dataClient, blob, writers.targets) })
	sendErr := writers.send(ctx, blob, stripes)
	writers.eachWithPermit(ctx, func(w *shardWriter) { w.end(ctx, sendErr) })
	if sendErr != nil {
		return sendErr // end has dropped the uploads
	}

	if err := writers.checkQuorum(); err != nil {
		writers.drop(ctx)
		return err
	}
	return nil
}

// drop removes the temporary files.
func (writers *shardWriters) drop(ctx context.Context) {
	writers.eachWithPermit(ctx, func(w *shardWriter) { w.upload.Drop(ctx) })
}

// commit makes the temporary files durable, and returns the results of Write.
func (writers *shardWriters) commit(ctx context.Context) (stored placement.Locations, written int, err error) {
	writers.eachWithPermit(ctx, func(w *shardWriter) { w.commit(ctx) })

	stored, _ = writers.results() // failures matter only if checkQuorum fails
	for _, w := range writers.all {
		if w.isNew {
			written++
		}
	}

	// A commit can fail too, so count again.
	return stored, written, writers.checkQuorum()
}

// send sends the headers, then one stripe at a time, then the table that ends each shard file and
// says how the stripes are encoded.
// After each stripe it waits for the slowest data service, so stripes do not pile up in memory.
func (writers *shardWriters) send(ctx context.Context, blob rs.Blob, stripes Stripes) error {
	// If too few uploads have begun, fail before the client has to send the blob.
	if err := writers.checkQuorum(); err != nil {
		return err
	}

	writers.eachWithPermit(ctx, func(w *shardWriter) { w.write(ctx, blob.Header(w.shard)) })

	writers.table = rs.NewTable(blob)
	for stripe, err := range stripes {
		if err != nil {
			return err
		}
		writers.table.Add(stripe)

		writers.eachWithPermit(ctx, func(w *shardWriter) {
			block, sum := stripe.Buffers(w.shard)
			w.write(ctx, block, sum)
		})
	}

	writers.eachWithPermit(ctx, func(w *shardWriter) { w.write(ctx, writers.table.Trailer(w.shard)) })
	return nil
}

// shardWriters write the shards of one blob.
type shardWriters struct {
	all     []*shardWriter     // including those that have failed
	quorum  int                // how many must succeed
	targets *placement.Targets // chooses another data service if one refuses a shard
	table   *rs.Table          // of the stripes that were sent
}

// newShardWriters returns a writer for each shard that has a location in to. order lists the data
// services that can replace one that refuses.
func newShardWriters(to placement.Locations, order placement.Order, quorum int) *shardWriters {
	writers := &shardWriters{quorum: quorum, targets: placement.NewTargets(to, order)}
	for shard, address := range to {
		if address != "" {
			writers.all = append(writers.all, &shardWriter{shard: shard, address: address})
		}
	}
	return writers
}

// each calls step concurrently for every writer that has not failed, and waits for all calls to
// return.
func (writers *shardWriters) each(step func(w *shardWriter)) {
	var working sync.WaitGroup
	for _, w := range writers.all {
		if w.err == nil {
			working.Go(func() { step(w) })
		}
	}
	working.Wait()
}

// eachWithPermit is like each, but first waits for a permit.
func (writers *shardWriters) eachWithPermit(ctx context.Context, step func(w *shardWriter)) {
	freePermit := budget.TakePermit(ctx)
	defer freePermit()

	writers.each(step)
}

// results returns the locations of the shards that have not failed, and the errors of the others.
func (writers *shardWriters) results() (stored placement.Locations, failures []error) {
	for _, w := range writers.all {
		if w.err == nil {
			stored[w.shard] = w.address
		} else {
			failures = append(failures, w.err)
		}
	}
	return stored, failures
}

// checkQuorum returns an error unless at least quorum shards are left, on enough data
// services. The error is a 507 if all failures are due to full disks. Otherwise it is a 503 that
// asks the client to try again.
//
// It also returns a 503 if the quorum needlessly depends on more than two shards in one failure
// domain: a group of data services that may fail together, such as a rack.
func (writers *shardWriters) checkQuorum() error {
	stored, failures := writers.results()
	if HasQuorum(stored, writers.quorum) {
		if writers.targets.ViolatesDomains(stored, writers.quorum) {
			return httpd.Unavailable("too many of the %d stored shards are in one failure domain: try again",
				stored.NumShards())
		}
		return nil
	}

	refusal := peer.JoinRefusals(failures)
	if peer.IsFull(refusal) {
		return refusal
	}

	// The 503 comes first, so that the client gets its status, and not that of a data service.
	unavailable := httpd.Unavailable("stored %d of %d shards on %d data services, need %d on %d: try again",
		stored.NumShards(), len(writers.all), stored.NumNodes(), writers.quorum, nodesForQuorum(writers.quorum))
	errs := append([]error{unavailable}, failures...)
	return errors.Join(errs...)
}

// shardWriter writes one shard to a data service. Its steps are begin, write, end and commit. A
// step that fails sets err, and no further step may follow.
type shardWriter struct {
	shard   int
	address string

	upload      *objectstream.Upload
	pipe        *io.PipeWriter // writes the body of the upload request
	requestDone chan error     // receives the result of that request

	isNew bool  // committed, and the data service did not have the shard before
	err   error // why the shard is not stored; its upload was dropped
}

// begin starts the upload. If a data service refuses it, another one gets the shard. If none is
// left, w.err is the last refusal.
func (w *shardWriter) begin(ctx context.Context, dataClient *objectstream.Client, blob rs.Blob,
	targets *placement.Targets) {
	name := shardName(blob, w.shard)
	for w.address != "" {
		w.upload, w.err = dataClient.Begin(ctx, w.address, name, blob.MaxShardSize())
		if w.err == nil {
			w.startRequest(ctx)
			return
		}

		w.address = targets.Replace(w.shard, w.address)
	}
}

// startRequest starts the upload request in the background. write supplies its body through a pipe,
// and end waits for the response.
func (w *shardWriter) startRequest(ctx context.Context) {
	body, pipe := io.Pipe()
	w.pipe = pipe
	w.requestDone = make(chan error, 1)

	go func() {
		err := w.upload.Send(ctx, body)

		// Nothing reads the pipe any more. Close it, so that a write fails instead of blocking.
		_ = body.CloseWithError(err) // never fails
		w.requestDone <- err
	}()
}

// write adds chunks to the request's body and blocks until the HTTP client has read them. If the
// request has broken off, it ends the upload, which sets w.err.
func (w *shardWriter) write(ctx context.Context, chunks ...[]byte) {
	for _, chunk := range chunks {
		if _, err := w.pipe.Write(chunk); err != nil {
			w.end(ctx, err)
			return
		}
	}
}

// end completes the request's body, or aborts it if bodyErr is not nil, and waits for the response.
// If the request or the body has failed, it sets w.err and drops the upload.
func (w *shardWriter) end(ctx context.Context, bodyErr error) {
	_ = w.pipe.CloseWithError(bodyErr) // never fails

	// Prefer the error of the request: it has the data service's reason.
	w.err = <-w.requestDone
	if w.err == nil {
		w.err = bodyErr
	}

	if w.err != nil {
		w.upload.Drop(ctx)
	}
}

// commit makes the shard durable. If that fails, it sets w.err and drops the upload.
func (w *shardWriter) commit(ctx context.Context) {
	w.isNew, w.err = w.upload.Commit(ctx)
	if w.err != nil {
		w.upload.Drop(ctx)
	}
}
