package repair

import (
	"context"
	"maps"
	"slices"

	"gostore/chapter12/es"
	"gostore/chapter12/maintenance/inventory"
)

// maxNewer is how many referenced blobs of a page the reference table may lack, before the next
// page reads a new one. Orphans do not count, because a new table would lack them too.
const maxNewer = inventory.PageSize / 10

// referencedIn returns the blobs of a page that the scan has to verify.
//
// A scan lasts weeks, so its reference table may be days old. To verify a blob that was removed
// since does no harm. But the scan skips a blob only if a new search does not find it either.
func (s *Scrubber) referencedIn(ctx context.Context, page inventory.Page) (es.BlobSet, error) {
	if err := s.ensureTable(ctx, page); err != nil {
		return nil, err
	}
	referenced := s.table.Referenced(page.Hashes())

	unknown := slices.DeleteFunc(page.Hashes(), referenced.Has)
	newer, err := s.references.ReferencedWithSizes(ctx, unknown)
	if err != nil {
		return nil, err
	}

	if len(newer) > maxNewer {
		s.table = nil
	}

	maps.Copy(referenced, newer)
	return referenced, nil
}

// ensureTable reads a table, unless the last one covers the page. It stays in memory for
// days, so it ends where the first hex digit changes: after about a sixteenth of the store.
func (s *Scrubber) ensureTable(ctx context.Context, page inventory.Page) error {
	if s.table != nil && s.table.From <= page.From && page.To <= s.table.To {
		return nil
	}

	to := min(page.To[:1]+inventory.End, inventory.End)
	table, err := s.references.ReadTable(ctx, es.Scope{From: page.From, To: to})
	if err != nil {
		return err
	}

	s.table = table
	return nil
}
