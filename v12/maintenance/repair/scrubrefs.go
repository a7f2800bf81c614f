package repair

import (
	"context"
	"maps"
	"slices"

	"gostore/chapter12/es"
	"gostore/chapter12/maintenance/inventory"
)

// maxNewer is how many referenced blobs of a page the snapshot may lack, before the next page takes
// a new one. Orphans do not count, because a new snapshot would lack them too.
const maxNewer = inventory.PageSize / 10

// referencedIn returns the blobs of a page that the scan has to verify.
//
// A scan lasts weeks, so its snapshot may be days old. To verify a blob that was removed since does
// no harm. But the scan skips a blob only if a new search does not find it either.
func (s *Scrubber) referencedIn(ctx context.Context, page inventory.Page) (es.BlobSet, error) {
	if err := s.ensureSnapshot(ctx, page); err != nil {
		return nil, err
	}
	referenced := s.snapshot.Referenced(page.Hashes())

	unknown := slices.DeleteFunc(page.Hashes(), referenced.Has)
	newer, err := s.references.ReferencedWithSizes(ctx, unknown)
	if err != nil {
		return nil, err
	}

	if len(newer) > maxNewer {
		s.snapshot = nil
	}

	maps.Copy(referenced, newer)
	return referenced, nil
}

// ensureSnapshot takes a snapshot, unless the last one covers the page. It stays in memory for
// days, so it ends where the first hex digit changes: after about a sixteenth of the store.
func (s *Scrubber) ensureSnapshot(ctx context.Context, page inventory.Page) error {
	if s.snapshot != nil && s.snapshot.From <= page.From && page.To <= s.snapshot.To {
		return nil
	}

	to := min(page.To[:1]+inventory.End, inventory.End)
	snapshot, err := s.references.Snapshot(ctx, es.Scope{From: page.From, To: to})
	if err != nil {
		return err
	}

	s.snapshot = snapshot
	return nil
}
