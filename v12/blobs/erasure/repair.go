package erasure

import (
	"context"
	"errors"
	"log/slog"

	"gostore/chapter12/blobs/locate"
	"gostore/chapter12/cluster/members"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/metrics"
	"gostore/common/queue"
)

// maxQueued is how many blobs can wait for repair. If the queue is full, further blobs are skipped
// until the next read finds their damage again.
const maxQueued = 10_000

// repairQuorum is how many shards a repair must write. Any restored shard is progress.
const repairQuorum = 1

// errUnanswered means that some data services did not reply, so the repair has to wait: they may
// hold the missing shards.
var errUnanswered = errors.New("not all data services replied")

// Repairer restores missing and corrupt shards in the background, one blob at a time. It does not
// look for damage itself: a caller, such as a GET, hands it the blob.
type Repairer struct {
	// OnFailure is called if a blob may still be damaged after its repair. Set it before Run.
	OnFailure func(hash.Hash)

	client   *Client
	queue    *queue.Queue[rs.Blob]
	repaired *metrics.Counter // counts restored shards
	log      *slog.Logger

	// locate finds the shards of a blob. complete means that all data services have replied.
	locate func(ctx context.Context, blob rs.Blob) (locations placement.Locations, complete bool, err error)

	// findCandidates returns the live data services with space for a shard. If fewer than atLeast
	// have space, it returns all live ones.
	findCandidates func(blob rs.Blob, atLeast int) (placement.Order, error)
}

// NewRepairer returns a repairer. Call Run to start it.
func NewRepairer(client *Client, locator *locate.Locator, dataServices *members.Members,
	repaired *metrics.Counter, log *slog.Logger) *Repairer {
	return &Repairer{
		OnFailure:      func(hash.Hash) {},
		client:         client,
		queue:          queue.New[rs.Blob](maxQueued),
		repaired:       repaired,
		log:            log,
		locate:         locator.Locate,
		findCandidates: dataServices.OrderForRepair,
	}
}

// Repair restores the missing and corrupt shards of a blob, on as many data services as possible.
// It never gives a data service a second shard, because the data service with the missing shard may
// come back.
func (r *Repairer) Repair(ctx context.Context, blob rs.Blob) error {
	locations, complete, err := r.locate(ctx, blob)
	if err != nil {
		return err
	}
	if !complete {
		return errUnanswered
	}

	candidates, err := r.findCandidates(blob, repairQuorum)
	if err != nil {
		return err
	}
	planned := locations.PlanRepair(blob.Layout, candidates)

	err = r.rewriteShards(ctx, blob, locations, planned)
	if errors.Is(err, hash.ErrMismatch) {
		// A shard has valid checksums but wrong bytes. Try again without it.
		valid := r.client.FindValid(ctx, blob, locations)
		return r.rewriteShards(ctx, blob, valid, planned)
	}
	return err
}

// rewriteShards reads a blob and writes its shards again, in the same encoding.
// Each data service compares the new shard with its own, and replaces its own if they differ.
func (r *Repairer) rewriteShards(ctx context.Context, blob rs.Blob, from, to placement.Locations) error {
	reader := r.client.Open(ctx, blob, from)
	defer reader.Close()

	var noReplacements placement.Order // a replacement could end up with two shards
	stored, written, err := r.client.Write(ctx, blob, reader.Stripes(), to, noReplacements, repairQuorum)
	if written > 0 {
		r.repaired.Add(written)
		r.log.InfoContext(ctx, "repaired", "hash", hash.Hash(blob.Hash()).Hex(), "shards", written)
	}
	if err == nil && stored != to { // a read-only disk keeps its corrupt file
		r.OnFailure(hash.Hash(blob.Hash()))
	}
	return err
}

// QueueIfNeeded queues a blob for repair if the reader found damage, or if a shard has a better location.
// It does not wait for the repair.
func (r *Repairer) QueueIfNeeded(reader *Reader) {
	if r.hasBetterLocation(reader.blob, reader.locations) || reader.Damaged() {
		r.queue.Add(reader.ctx, reader.blob)
	}
}

// hasBetterLocation reports whether a data service without a shard could take a missing shard, or a
// shard that shares its disk with another shard.
func (r *Repairer) hasBetterLocation(blob rs.Blob, locations placement.Locations) bool {
	candidates, err := r.findCandidates(blob, repairQuorum)
	if err != nil {
		return false
	}
	return locations.PlanRepair(blob.Layout, candidates) != locations
}

// Run repairs queued blobs until ctx is done, which also cancels a repair in progress.
// A failed repair is logged, and retried only if some data services did not reply.
func (r *Repairer) Run(ctx context.Context) {
	r.queue.Run(ctx, func(ctx context.Context, blob rs.Blob) (retry bool) {
		err := r.Repair(ctx, blob)
		if err != nil {
			r.log.WarnContext(ctx, "repair failed", "hash", hash.Hash(blob.Hash()).Hex(), "error", err)
			r.OnFailure(hash.Hash(blob.Hash()))
		}
		return errors.Is(err, errUnanswered)
	})
}
