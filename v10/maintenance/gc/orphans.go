package gc

import (
	"context"
	"errors"
	"fmt"

	"gostore/chapter10/apiservice/objectstream"
	"gostore/chapter10/maintenance/inventory"
	"gostore/chapter10/maintenance/status"
	"gostore/chapter10/rs"
	"gostore/common/hash"
	"gostore/common/peer"
)

// An orphan is a blob that no version refers to. Until a PUT adds its version, its blob looks like
// an orphan too. If maintenance removed it, the client would get 200 for an object that cannot be
// read. Two rules prevent that:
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
// forget leases when they stop, so a start counts as a lease on every shard. All API services must
// run chapter 8 or later, because earlier ones lease nothing.

// maxFound limits the orphans that a pass keeps in memory. The next pass starts immediately and
// does the rest.
const maxFound = 20_000

// errGarbageRemains means that a pass has reached its end, but has not removed everything.
var errGarbageRemains = errors.New("some orphans remain")

// pass finds orphans and removes them. If it cannot be sure what is an orphan, it stops and returns
// an error. After any other error it goes on, and wraps that error with errGarbageRemains.
func (c *Collector) pass(ctx context.Context) error {
	if err := c.refresh(ctx); err != nil {
		return err
	}

	found, err := c.findOrphans(ctx)
	if err != nil {
		return err
	}

	// Too many unexpected orphans suggest that the index has lost versions, so they all stay. The
	// expected ones must go anyway, or the disks fill up.
	limitErr := c.checkUnexpectedLimit(found)
	if limitErr != nil {
		found.unexpected = nil
	}

	var removeErr error
	for _, batch := range found.batches() {
		err := c.removeBatch(ctx, batch)
		if mustStop(err) {
			return err
		}
		if err != nil {
			removeErr = err
		}
	}

	c.resumeAt = found.resumeAt // "" unless there are more orphans than fit into one pass

	// Save even if a removal has failed. Otherwise unexpected orphans never get old enough to go.
	saveErr := c.saveFirstSeen(ctx, found.firstSeen)

	switch {
	case limitErr != nil:
		return fmt.Errorf("%w: %w", errGarbageRemains, limitErr)
	case removeErr != nil:
		return removeErr
	case saveErr != nil:
		return fmt.Errorf("%w: %w", errGarbageRemains, saveErr)
	}
	return nil
}

// removeBatch removes the blobs of a batch that are still orphans. If it cannot be sure which those
// are, it returns an error and removes nothing. Other errors wrap errGarbageRemains.
func (c *Collector) removeBatch(ctx context.Context, batch []inventory.Blob) error {
	clocks, err := inventory.ReadClocks(ctx, c.liveDataServices, c.dataClient)
	if err != nil {
		return err
	}

	orphans, err := c.confirmOrphans(ctx, batch)
	if err != nil {
		return err
	}

	if err := c.removeOrphans(ctx, orphans, clocks); err != nil {
		return fmt.Errorf("%w: %w", errGarbageRemains, err)
	}
	return nil
}

// confirmOrphans returns the blobs of a sorted batch that nothing refers to. Unlike findOrphans, it
// never misses a version that was added before the call.
func (c *Collector) confirmOrphans(ctx context.Context, batch []inventory.Blob) ([]inventory.Blob, error) {
	var hashes []hash.Hash
	for _, candidate := range batch {
		hashes = append(hashes, candidate.Hash)
	}

	referenced, err := c.references.ReferencedNow(ctx, hashes)
	if err != nil {
		return nil, err
	}

	var orphans []inventory.Blob
	for _, candidate := range batch {
		if !referenced.Has(candidate.Hash) {
			orphans = append(orphans, candidate)
		}
	}
	return orphans, nil
}

// refresh makes all versions visible to a search. It then raises the counter that reveals a
// restored index, and returns an error if the metadata has gone back in time.
func (c *Collector) refresh(ctx context.Context) error {
	if err := c.references.Refresh(ctx); err != nil {
		return err
	}
	return c.counter.Raise(ctx)
}

// candidates are the orphans that a pass may remove. The two lists have at most maxFound orphans,
// but the counts cover the whole store.
type candidates struct {
	expected   []inventory.Blob // their versions or uploads were removed on purpose
	unexpected []inventory.Blob // no deletion explains them
	resumeAt   string           // hash in hex of the first orphan that did not fit, or ""

	numBlobs      int64
	numUnexpected int64      // without the newest, which may belong to running PUTs
	firstSeen     *firstSeen // of the unexpected orphans
}

// numListed returns how many orphans the two lists have.
func (c candidates) numListed() int {
	return len(c.expected) + len(c.unexpected)
}

// findOrphans finds the blobs on the data services that neither a version nor an upload refers to.
// They are only candidates, because its searches may be stale.
func (c *Collector) findOrphans(ctx context.Context) (candidates, error) {
	addresses, err := c.liveDataServices()
	if err != nil {
		return candidates{}, err
	}

	firstSeen, err := c.loadFirstSeen(ctx)
	if err != nil {
		return candidates{}, err
	}
	found := candidates{firstSeen: firstSeen}

	for page, err := range inventory.Blobs(ctx, c.dataClient, addresses, inventory.Start) {
		if err != nil {
			return candidates{}, err
		}
		if c.state.NumDown(page.Addresses) > 0 {
			c.missedDataService = true // its disk may have more orphans
		}

		hashes := page.Hashes()
		referenced, err := c.references.Referenced(ctx, hashes)
		if err != nil {
			return candidates{}, err
		}
		givenUp, err := c.references.Removed(ctx, hashes) // listed by tombstones or ended uploads
		if err != nil {
			return candidates{}, err
		}

		for _, blob := range page.Blobs {
			found.numBlobs++
			if !referenced.Has(blob.Hash) {
				isExpected := givenUp.Has(blob.Hash)
				c.addOrphan(&found, blob, isExpected)
			}
		}
	}

	c.state.Update(func(r *status.Report) { r.Blobs = found.numBlobs })
	return found, nil
}

// addOrphan adds an orphan to found, if this pass may remove it. isExpected says that its version
// or upload was removed on purpose. Any other orphan has to get old enough first.
func (c *Collector) addOrphan(found *candidates, orphan inventory.Blob, isExpected bool) {
	if !isExpected {
		countsTowardLimit, isOld := found.firstSeen.record(orphan.Hash, c.cfg)
		if countsTowardLimit {
			found.numUnexpected++
		}
		if !isOld {
			return
		}
	}

	hexHash := orphan.Hash.Hex()
	if hexHash < c.resumeAt {
		return // the previous pass has tried it
	}
	if found.numListed() == maxFound {
		if found.resumeAt == "" {
			found.resumeAt = hexHash
		}
		return
	}

	if isExpected {
		found.expected = append(found.expected, orphan)
	} else {
		found.unexpected = append(found.unexpected, orphan)
	}
}

// removeOrphans removes the orphans that no PUT has leased. It continues if a removal fails, and
// returns the last error. It stops if ctx is done, or if the metadata has gone back in time.
func (c *Collector) removeOrphans(ctx context.Context, orphans []inventory.Blob, clocks inventory.Clocks) error {
	checkRollback := c.counter.PerPartition()

	var lastErr error
	for _, orphan := range orphans {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := checkRollback(ctx, orphan.Hash); err != nil {
			return err
		}

		freed, err := c.removeShards(ctx, orphan, clocks)
		c.state.Update(func(r *status.Report) { r.BytesFreed += freed })
		if objectstream.IsInUse(err) {
			continue // a PUT needs it
		}
		if err != nil {
			lastErr = fmt.Errorf("remove %s: %w", orphan.Hash.Hex(), err)
			continue
		}

		c.state.Update(func(r *status.Report) { r.OrphansRemoved++ })
	}
	return lastErr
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
