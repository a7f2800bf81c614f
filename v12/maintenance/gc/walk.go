package gc

import (
	"bytes"
	"context"
	"slices"

	"gostore/chapter12/es"
	"gostore/chapter12/maintenance/inventory"
	"gostore/common/hash"
)

const (
	groupBytes = 2
	numGroups  = 1 << (8 * groupBytes)
)

// group has all unexpected orphans whose hashes begin with the same groupBytes bytes, sorted.
type group []inventory.Blob

// key identifies exactly these orphans in firstSeen.
func (g group) key() string {
	var hashes []byte
	for _, orphan := range g {
		hashes = append(hashes, orphan.Hash[:]...)
	}
	return keyOf(hash.Of(hashes))
}

// walk joins the lists of the data services with a reference table. It calls do with
// each page, and with the groups that are complete by then. It stops at the first error.
func (c *Collector) walk(ctx context.Context, do func(page inventory.Page, unexpected []group) error) error {
	addresses, err := c.liveDataServices()
	if err != nil {
		return err
	}

	var open group // the last group so far, which may go on in the next page
	scope := es.Scope{From: inventory.Start, To: inventory.End, Removed: true}
	for page, err := range inventory.Walk(ctx, c.dataClient, addresses, c.references, scope) {
		if err != nil {
			return err
		}

		unexpected, err := c.findUnexpected(ctx, page)
		if err != nil {
			return err
		}

		var groups []group
		for _, orphans := range splitByPrefix(slices.Concat(open, unexpected), groupBytes) {
			groups = append(groups, orphans)
		}
		if page.To != inventory.End && len(groups) > 0 {
			open = groups[len(groups)-1]
			groups = groups[:len(groups)-1]
		}

		if err := do(page, groups); err != nil {
			return err
		}
	}
	return nil
}

// findUnexpected returns the blobs of a page that no document lists. The reference table lacks all
// that clients have stored since, and a pass may take hours. So it searches for those blobs again.
func (c *Collector) findUnexpected(ctx context.Context, page inventory.Page) ([]inventory.Blob, error) {
	unreferenced := without(page.Blobs, page.Referenced)
	unknown := without(unreferenced, page.Removed)
	if len(unknown) == 0 {
		return nil, nil
	}

	storedSince, err := c.references.Referenced(ctx, hashesOf(unknown))
	if err != nil {
		return nil, err
	}
	orphans := without(unknown, storedSince)

	// The next pass removes these. Their tombstones are too recent to lose their lists before that.
	deletedSince, err := c.references.Removed(ctx, hashesOf(orphans))
	if err != nil {
		return nil, err
	}
	return without(orphans, deletedSince), nil
}

// splitByPrefix cuts sorted blobs into runs whose hashes begin with the same length bytes.
func splitByPrefix(blobs []inventory.Blob, length int) [][]inventory.Blob {
	var runs [][]inventory.Blob
	for len(blobs) > 0 {
		prefix := blobs[0].Hash[:length]
		size := 1
		for size < len(blobs) && bytes.HasPrefix(blobs[size].Hash[:], prefix) {
			size++
		}

		runs = append(runs, blobs[:size])
		blobs = blobs[size:]
	}
	return runs
}
