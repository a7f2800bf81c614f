package gc

import (
	"context"
	"errors"
	"fmt"

	"gostore/common/peer"
)

// findJournaled finds orphans (blobs that nothing refers to), and waits until the journal, the log
// of the metadata's changes, has the deletions that made them orphans. Otherwise a recovery from
// the journal could bring back a version whose blob is removed.
func (c *Collector) findJournaled(ctx context.Context, addresses []string) (candidates, error) {
	// The blobs that hold the journal look like orphans until its writer has added documents for
	// them.
	epochBefore, err := c.awaitJournal(ctx)
	if err != nil {
		return candidates{}, err
	}

	found, err := c.findOrphans(ctx, addresses)
	if err != nil {
		return candidates{}, err
	}
	if found.numListed() == 0 {
		return found, nil
	}

	epochAfter, err := c.awaitJournal(ctx)
	if err != nil {
		return candidates{}, err
	}
	if epochAfter != epochBefore {
		return candidates{}, errors.New("the metadata was recovered during the pass")
	}
	return found, nil
}

// awaitJournal waits until the journal has all changes so far. It returns the epoch of the index,
// which rises with every recovery. If the disks are too full for the journal, it gives up without
// an error.
func (c *Collector) awaitJournal(ctx context.Context) (int64, error) {
	epoch, err := c.syncJournal(ctx)
	if peer.IsFull(err) {
		return epoch, nil // even the disks' reserve is full, and only the collector can change that
	}
	if err != nil {
		return 0, fmt.Errorf("nothing is removed while the journal is behind: %w", err)
	}
	return epoch, nil
}
