package gc

import (
	"context"
	"fmt"

	"gostore/chapter12/maintenance/inventory"
)

// candidates is what a pass knows about the unexpected orphans, which no deletion explains. It can
// decide about them only when it has counted the whole store.
type candidates struct {
	numBlobs      int64
	numUnexpected int64 // without the newest, which may belong to running PUTs
	firstSeen     *firstSeen

	old    []inventory.Blob // old enough to be removed; at most one batch
	isFull bool             // there are more old ones
}

// newCandidates loads what earlier passes have saved, and returns it with empty lists.
func (c *Collector) newCandidates(ctx context.Context) (candidates, error) {
	firstSeen, err := c.loadFirstSeen(ctx)
	if err != nil {
		return candidates{}, err
	}
	return candidates{firstSeen: firstSeen}, nil
}

// countPage counts the blobs of a page, and notes if a data service has not listed its shards.
func (c *Collector) countPage(found *candidates, page inventory.Page) {
	found.numBlobs += countBlobs(page)

	if c.state.NumDown(page.Addresses) > 0 || page.Unreadable.Any() {
		c.missedDataService = true // its disk may have more orphans
	}
}

// countBlobs counts the blobs of a page for checkUnexpectedLimit. If that included the segments of
// the journal, a small store could lose all its versions and still be under the limit.
func countBlobs(page inventory.Page) int64 {
	var count int64
	for _, blob := range page.Blobs {
		if !page.Referenced[blob.Hash].IsSegment {
			count++
		}
	}
	return count
}

// queueExpected adds the orphans of a page to queue, if they were removed on purpose.
func (c *Collector) queueExpected(ctx context.Context, page inventory.Page, queue *removalQueue) error {
	var orphans []inventory.Blob
	for _, blob := range page.Blobs {
		if !page.Removed.Has(blob.Hash) {
			continue
		}

		reference, isReferenced := page.Referenced[blob.Hash]
		if !isReferenced {
			orphans = append(orphans, blob)
		} else if !reference.ByVersion {
			c.leftovers.add(blob.Hash) // an upload may release it without listing it
		}
	}
	return queue.add(ctx, orphans)
}

// finishPass saves what the next pass needs, and returns the result of this one. removeErr is the
// last error of a batch, or nil. Every error wraps errGarbageRemains.
func (c *Collector) finishPass(ctx context.Context, found candidates, removeErr error) error {
	// Save even if a removal has failed. Otherwise unexpected orphans never get old enough to go.
	saveErr := c.saveFirstSeen(ctx, found.firstSeen)
	limitErr := c.checkUnexpectedLimit(found)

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
