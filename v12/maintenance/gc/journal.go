package gc

import (
	"context"
	"errors"
	"fmt"

	"gostore/chapter12/maintenance/inventory"
	"gostore/common/peer"
)

// confirmJournaled confirms orphans (blobs that nothing refers to). It then waits until the
// journal, the log of the metadata's changes, has the deletions that made them orphans. Otherwise a
// recovery from the journal could bring back a version whose blob is removed.
func (c *Collector) confirmJournaled(
	ctx context.Context, batch []inventory.Blob, epochBefore int64,
) ([]inventory.Blob, error) {
	orphans, err := c.confirmOrphans(ctx, batch)
	if err != nil {
		return nil, err
	}

	epochAfter, err := c.awaitJournal(ctx)
	if err != nil {
		return nil, err
	}
	if epochAfter != epochBefore {
		return nil, errors.New("the metadata was recovered during the pass")
	}
	return orphans, nil
}

// awaitJournal waits until the journal has all changes so far. It returns the epoch of the index,
// which rises with every recovery. If the disks are too full for the journal, it gives up without
// an error.
func (c *Collector) awaitJournal(ctx context.Context) (int64, error) {
	epoch, err := c.syncJournal(ctx)
	if peer.IsFull(err) {
		return epoch, nil // the journal has used up its reserve, and only the collector can change that
	}
	if err != nil {
		return 0, fmt.Errorf("nothing is removed while the journal is behind: %w", err)
	}
	return epoch, nil
}
