package gc

import (
	"context"
	"fmt"

	"gostore/chapter8/maintenance/inventory"
)

// candidates are the orphans that a pass has found. It may not remove all of them: see
// unexpected.go and resume.go. The two lists have at most maxFound orphans, but the counts cover
// the whole store.
type candidates struct {
	expected   []inventory.Blob // their versions or uploads were removed on purpose
	unexpected []inventory.Blob // no deletion explains them
	resumeAt   string           // hash in hex of the first orphan that did not fit, or ""

	numBlobs      int64
	numUnexpected int64      // without the newest, which may belong to running PUTs
	firstSeen     *firstSeen // of the unexpected orphans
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
	found.numBlobs += int64(len(page.Blobs))

	if c.state.NumDown(page.Addresses) > 0 {
		c.missedDataService = true // its disk may have more orphans
	}
}

// addOrphans adds the orphans of a page to found, as expected or unexpected ones.
func (c *Collector) addOrphans(ctx context.Context, found *candidates, page inventory.Page,
	orphans []inventory.Blob) error {
	givenUp, err := c.references.Removed(ctx, page.Hashes()) // listed by tombstones or ended uploads
	if err != nil {
		return err
	}

	for _, orphan := range orphans {
		if givenUp.Has(orphan.Hash) {
			c.addExpected(found, orphan)
		} else {
			c.addUnexpected(found, orphan)
		}
	}
	return nil
}

// addExpected adds an orphan whose version or upload was removed on purpose. It need not wait.
func (c *Collector) addExpected(found *candidates, orphan inventory.Blob) {
	if c.admit(found, orphan) {
		found.expected = append(found.expected, orphan)
	}
}

// finishPass saves what the next pass needs, and returns the result of this one. removeErr is the
// last error of a batch, or nil. Every error wraps errGarbageRemains.
func (c *Collector) finishPass(ctx context.Context, found candidates, removeErr error) error {
	c.resumeAt = found.resumeAt // "" unless there are more orphans than fit into one pass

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
