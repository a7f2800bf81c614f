package gc

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/es"
	"gostore/chapter12/health/status"
	"gostore/chapter12/maintenance/inventory"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/peer"
)

// An orphan is a blob that no version or upload refers to. A pass removes orphans in four steps:
//
//  1. It lists the blobs on all data services.
//  2. It skips those that are referenced. The others are candidates.
//  3. It reads the clocks of the data services, and then searches again, because a candidate may
//     have a version by now.
//  4. It asks the data services to remove the rest. They keep a blob that has a lease, which means
//     that a PUT may be about to add its version.

// pass finds orphans and removes them. If it cannot be sure what is an orphan, it stops and returns
// an error. After any other error it goes on, and wraps that error with errGarbageRemains.
func (c *Collector) pass(ctx context.Context) error {
	if err := c.refresh(ctx); err != nil {
		return err
	}

	// The journal's own blobs look like orphans until its writer has added documents for them.
	epoch, err := c.awaitJournal(ctx)
	if err != nil {
		return err
	}

	// The reference table may miss deletions since the refresh, so the leftovers need a time
	// before that. The clock was checked before the refresh, however long that took.
	c.leftovers = newLeftovers(c.clock.steadyAt)

	return c.walkIfNeeded(ctx, epoch)
}

// walkAndRemove goes through the whole store, and removes its orphans. Its errors are those of pass.
func (c *Collector) walkAndRemove(ctx context.Context, epoch int64) error {
	queue := &removalQueue{collector: c, epoch: epoch}
	found, err := c.findOrphans(ctx, queue)
	if err != nil {
		return err
	}

	if err := c.queueUnexpected(ctx, found, queue); err != nil {
		return err
	}
	if err := queue.flush(ctx); err != nil {
		return err
	}

	return c.finishPass(ctx, found, queue.lastErr)
}

// findOrphans finds the blobs on the data services that neither a version nor an upload refers to.
// They are only candidates: the reference table may be stale. It adds the expected ones to queue.
func (c *Collector) findOrphans(ctx context.Context, queue *removalQueue) (candidates, error) {
	found, err := c.newCandidates(ctx)
	if err != nil {
		return candidates{}, err
	}

	err = c.walk(ctx, func(page inventory.Page, unexpected []group) error {
		c.countPage(&found, page)

		for _, orphans := range unexpected {
			c.sawUnexpected = true
			c.addUnexpected(&found, orphans)
		}
		return c.queueExpected(ctx, page, queue)
	})
	if err != nil {
		return candidates{}, err
	}

	c.state.Update(func(r *status.Report) { r.Blobs = found.numBlobs })
	return found, nil
}

// Until a PUT adds its version, its blob looks like an orphan too. If maintenance removed it, the
// client would get 200 for an object that cannot be read. Two rules prevent that:
//
//   - A PUT leases its blob before it adds the version, and data services note the time of the
//     lease. A lease is valid for half of ORPHAN_AGE: the PUT sends the version to Elasticsearch
//     within that time, or never.
//   - Before the collector removes orphans, it asks each data service for its time, and then
//     searches for their versions again. Each removal request contains that time. The data service
//     refuses the request if the shard was stored or leased less than ORPHAN_AGE before that time.
//
// So the last lease on a removed shard was made at least ORPHAN_AGE before that search. If a PUT had
// added a version, it would have sent it in the first half of that time, and Elasticsearch would
// have stored it in the second half. The search proves that it has seen all earlier writes, so it
// would have found the version. A PUT that leases a blob after its removal finds too few shards,
// and returns 503.
//
// Correctness does not depend on anything else. A data service compares only times from its own
// clock. A collector may be frozen for a day, and several may run concurrently. Data services
// forget leases when they stop, so a start counts as a lease on every shard.

// removeBatch removes the blobs of a batch that are still orphans. If it cannot be sure which those
// are, it returns an error and removes nothing. Other errors wrap errGarbageRemains.
func (c *Collector) removeBatch(ctx context.Context, batch []inventory.Blob, epoch int64) error {
	clocks, err := inventory.ReadClocks(ctx, c.liveDataServices, c.dataClient)
	if err != nil {
		return err
	}

	orphans, err := c.confirmJournaled(ctx, batch, epoch)
	if err != nil {
		return err
	}

	gone, err := c.removeOrphans(ctx, orphans, clocks)
	for _, candidate := range batch {
		if !gone[candidate.Hash] {
			c.leftovers.add(candidate.Hash)
		}
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errGarbageRemains, err)
	}
	return nil
}

// confirmOrphans returns the blobs of a sorted batch that nothing refers to. Unlike findOrphans, it
// never misses a version that was added before the call.
func (c *Collector) confirmOrphans(ctx context.Context, batch []inventory.Blob) ([]inventory.Blob, error) {
	referenced, err := c.references.ReferencedNow(ctx, hashesOf(batch))
	if err != nil {
		return nil, err
	}
	return without(batch, referenced), nil
}

// removeOrphans removes the sorted orphans that no PUT has leased, and returns those that are gone,
// even with an error. It continues if a removal fails, and returns the last error. It stops if ctx
// is done, or if the metadata has gone back in time.
func (c *Collector) removeOrphans(
	ctx context.Context, orphans []inventory.Blob, clocks inventory.Clocks,
) (gone map[hash.Hash]bool, lastErr error) {
	checkRollback := c.counter.PerPartition()

	gone = map[hash.Hash]bool{}
	for _, round := range splitIntoRounds(orphans) {
		if err := ctx.Err(); err != nil {
			return gone, err
		}
		if err := checkRollback(ctx, round[0].Hash); err != nil {
			return gone, err
		}

		errs := make([]error, len(round))
		var removals sync.WaitGroup
		for i, orphan := range round {
			removals.Go(func() { errs[i] = c.removeOrphan(ctx, orphan, clocks) })
		}
		removals.Wait()

		for i, err := range errs {
			if err == nil {
				gone[round[i].Hash] = true
			} else if !objectstream.IsInUse(err) { // it is not an error if a PUT needs the blob
				lastErr = fmt.Errorf("remove %s: %w", round[i].Hash.Hex(), err)
			}
		}
	}
	return gone, lastErr
}

// removeOrphan removes an orphan's shards, and counts that in the report.
func (c *Collector) removeOrphan(ctx context.Context, orphan inventory.Blob, clocks inventory.Clocks) error {
	freed, err := c.removeShards(ctx, orphan, clocks)

	c.state.Update(func(r *status.Report) {
		r.BytesFreed += freed
		if err == nil {
			r.OrphansRemoved++
			r.LastRemoval = time.Now()
		}
	})
	return err
}

// removeShards removes an orphan's shards. It stops at the first shard that is in use, but
// continues after other errors. It returns the bytes freed, even with an error.
func (c *Collector) removeShards(ctx context.Context, orphan inventory.Blob, clocks inventory.Clocks) (int64, error) {
	const reason = "no version names it"

	var freed int64
	var lastErr error
	for _, file := range orphan.Shards {
		clock, ok := clocks[file.Address]
		if !ok {
			lastErr = fmt.Errorf("cannot read the clock of %s", file.Address)
			continue
		}

		name := rs.Name(orphan.Hash, file.Number)
		size, err := c.dataClient.Remove(ctx, file.Address, name, clock, reason)
		if objectstream.IsInUse(err) {
			return freed, err
		}
		if errors.Is(err, peer.ErrNotFound) {
			continue // removed already
		}
		if err != nil {
			lastErr = err
			continue
		}

		c.log.Info("removed", "name", name, "address", file.Address, "bytes", size, "reason", reason)
		freed += size
	}
	return freed, lastErr
}

// without returns the blobs that are not in set.
func without(blobs []inventory.Blob, set es.BlobSet) []inventory.Blob {
	var others []inventory.Blob
	for _, blob := range blobs {
		if !set.Has(blob.Hash) {
			others = append(others, blob)
		}
	}
	return others
}

func hashesOf(blobs []inventory.Blob) []hash.Hash {
	hashes := make([]hash.Hash, len(blobs))
	for i, blob := range blobs {
		hashes[i] = blob.Hash
	}
	return hashes
}
