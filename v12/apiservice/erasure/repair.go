package erasure

import (
	"context"
	"errors"
	"log/slog"

	"gostore/chapter12/apiservice/locate"
	"gostore/chapter12/apiservice/members"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/metrics"
	"gostore/common/queue"
)

// maxQueued is how many blobs can wait for repair. If the queue is full, further blobs are skipped until the next
// read finds their damage again.
const maxQueued = 10_000

// errUnanswered means that some data services did not reply, so the repair has to wait: they may hold the
// missing shards.
var errUnanswered = errors.New("not all data services replied")

// Repairer restores missing and corrupt shards in the background, one blob at a time. It learns of damage only when
// a client reads the blob.
type Repairer struct {
	client   *Client
	locate   func(ctx context.Context, b rs.Blob) (located placement.Locations, complete bool, err error)
	choose   func(b rs.Blob, n int) (candidates placement.Order, err error)
	repaired *metrics.Counter
	log      *slog.Logger
	queue    *queue.Queue[rs.Blob]
}

// NewRepairer returns a repairer. Call Run to start it.
func NewRepairer(client *Client, locator *locate.Locator, dataServices *members.Members,
	repaired *metrics.Counter, log *slog.Logger) *Repairer {
	return &Repairer{client: client, locate: locator.Locate, choose: dataServices.Order, repaired: repaired, log: log,
		queue: queue.New[rs.Blob](maxQueued)}
}

// repair reads a blob and writes its shards again, in the same encoding. Each data service compares the new shard
// with its own, and replaces its own if they differ.
func (r *Repairer) repair(ctx context.Context, b rs.Blob, from, to placement.Locations) error {
	reader := r.client.Open(ctx, b, from)
	defer reader.Close()
	_, written, err := r.client.Write(ctx, b, reader.Stripes(), to, placement.Order{}, 1) // one shard is enough
	if written > 0 {
		r.repaired.Add(written)
		r.log.InfoContext(ctx, "repaired", "hash", hash.Hash(b.Hash()).String(), "shards", written)
	}
	return err
}

// Repair restores the missing and corrupt shards of a blob, on as many data services as possible. It never gives a
// data service a second shard, because the data service with the missing shard may come back.
func (r *Repairer) Repair(ctx context.Context, b rs.Blob) error {
	located, complete, err := r.locate(ctx, b)
	if err != nil {
		return err
	}
	if !complete {
		return errUnanswered
	}
	candidates, err := r.choose(b, 1)
	if err != nil {
		return err
	}
	to := located.PlanRepair(b.Layout, candidates)
	err = r.repair(ctx, b, located, to)
	if errors.Is(err, hash.ErrMismatch) {
		err = r.repair(ctx, b, r.client.FindValid(ctx, b, located), to)
	}
	return err
}

// Inspect queues a blob for repair if the reader found damage, or if a data service without a shard could take one
// that is missing or shares a disk with another. It returns immediately.
func (r *Repairer) Inspect(reader *Reader) {
	candidates, err := r.choose(reader.blob, 1)
	if reader.Damaged() || err == nil && reader.located.PlanRepair(reader.blob.Layout, candidates) != reader.located {
		r.queue.Add(reader.ctx, reader.blob)
	}
}

// Run repairs queued blobs until ctx is done, which also cancels a repair in progress.
func (r *Repairer) Run(ctx context.Context) {
	r.queue.Run(ctx, func(ctx context.Context, b rs.Blob) (again bool) {
		err := r.Repair(ctx, b)
		if err != nil {
			r.log.WarnContext(ctx, "repair failed", "hash", hash.Hash(b.Hash()).String(), "error", err)
		}
		return errors.Is(err, errUnanswered)
	})
}
