package gc

import (
	"context"
	"errors"
	"fmt"

	"gostore/common/peer"
)

// findJournaled finds orphans, and waits until the journal has the deletions that made them
// orphans. Otherwise a recovery could bring back a version whose blob is removed.
func (c *Collector) findJournaled(ctx context.Context, addresses []string) (candidates, error) {
	// The journal's own segments look like orphans until it has added documents for them.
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
// which rises with every recovery.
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
