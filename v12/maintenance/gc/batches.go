package gc

import (
	"bytes"
	"context"
	"slices"

	"gostore/chapter12/maintenance/inventory"
)

const (
	// batchOrphans is the size of a batch. Each one costs writes to all indices and a round of the
	// journal, so it is large. But a data service accepts a reading of its clock only for an hour,
	// and a batch must take far less than that.
	batchOrphans = 10_000
	// roundOrphans is how many orphans are removed concurrently, so that many disks work at once.
	roundOrphans = 8
)

// removalQueue collects the orphans of a pass, and removes them whenever it has a batch. So the
// number of batches depends on the orphans, not on the size of the store.
type removalQueue struct {
	collector *Collector
	epoch     int64 // of the index that was searched; it rises with every recovery

	batch   []inventory.Blob
	lastErr error // of a batch that has left some orphans behind; wraps errGarbageRemains
}

// add adds orphans, and removes each batch that they fill. After an error the pass must stop.
func (q *removalQueue) add(ctx context.Context, orphans []inventory.Blob) error {
	for _, orphan := range orphans {
		q.batch = append(q.batch, orphan)
		if len(q.batch) < q.collector.batchOrphans {
			continue
		}

		if err := q.flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// flush removes the orphans in the queue. After an error the pass must stop.
func (q *removalQueue) flush(ctx context.Context) error {
	if len(q.batch) == 0 {
		return nil
	}

	batch := q.batch
	q.batch = nil
	slices.SortFunc(batch, func(a, b inventory.Blob) int {
		return bytes.Compare(a.Hash[:], b.Hash[:])
	})

	err := q.collector.removeBatch(ctx, batch, q.epoch)
	if mustStop(err) {
		return err
	}
	if err != nil {
		q.lastErr = err
	}
	return nil
}

// splitIntoRounds cuts sorted orphans into rounds of up to roundOrphans. A round stays within one
// partition, the first byte of a hash, because each partition begins with a check for a rollback.
func splitIntoRounds(orphans []inventory.Blob) [][]inventory.Blob {
	var rounds [][]inventory.Blob
	for _, partition := range splitByPrefix(orphans, 1) {
		rounds = slices.AppendSeq(rounds, slices.Chunk(partition, roundOrphans))
	}
	return rounds
}
