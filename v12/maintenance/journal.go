package main

import (
	"context"
	"errors"
	"fmt"

	"gostore/common/peer"
)

// findJournaled finds orphans, and waits until the journal knows why they are orphans. Otherwise a recovery could bring
// back a version whose blob is gone. It also syncs the journal first, so that documents name the segments.
func (c *collector) findJournaled(ctx context.Context, addresses []string) (findings, error) {
	before, err := c.awaitJournal(ctx)
	if err != nil {
		return findings{}, err
	}
	found, err := c.findOrphans(ctx, addresses)
	if err != nil || len(found.expected)+len(found.unexpected) == 0 {
		return found, err
	}
	after, err := c.awaitJournal(ctx)
	if err == nil && after != before {
		err = errors.New("the metadata was recovered during the pass")
	}
	return found, err
}

// awaitJournal does not wait if even the disks' reserve is full, because only the collector can change that.
func (c *collector) awaitJournal(ctx context.Context) (epoch int64, err error) {
	if epoch, err = c.syncJournal(ctx); err != nil && !peer.IsFull(err) {
		return 0, fmt.Errorf("nothing is removed while the journal is behind: %w", err)
	}
	return epoch, nil
}
