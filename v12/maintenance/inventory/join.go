package inventory

import (
	"bytes"
	"context"
	"iter"
	"maps"
	"slices"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// tableReader is implemented by es.References.
type tableReader interface {
	ReadTable(ctx context.Context, scope es.Scope) (*es.ReferenceTable, error)
}

// Walk reads a new reference table for a scope, and joins it with the shard lists. If the
// references do not fit into one table, it reads one range of hashes at a time. A data service
// that has failed in one range is left out of the later ones.
func Walk(
	ctx context.Context, dataClient lister, addresses []string, references tableReader, scope es.Scope,
) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		rest := scope
		responding := addresses

		for rest.From < rest.To {
			table, err := references.ReadTable(ctx, rest)
			if err != nil {
				yield(Page{}, err)
				return
			}

			for page, err := range Join(ctx, dataClient, responding, table, table.From, table.To) {
				if !yield(page, err) || err != nil {
					return
				}
				responding = page.Addresses
			}
			rest.From = table.To
		}
	}
}

// Join is like Blobs, but it ends at to, and adds to each page what a reference table says. from
// and to must lie within the table's range. The table is older than the lists: a blob that it lacks
// may be new, and one without shards may have been removed on purpose.
func Join(
	ctx context.Context, dataClient lister, addresses []string, table *es.ReferenceTable, from, to string,
) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		lists := openLists(ctx, dataClient, addresses, from)
		defer closeLists(lists)

		for next := from; next < to; {
			// The references limit a page too, because millions of blobs may have no shard.
			limit := min(to, table.PageEnd(next, PageSize))
			page := takePage(lists, next, limit)
			if len(page.Addresses) == 0 {
				yield(Page{}, errNoLists)
				return
			}

			page.Referenced, page.Removed = table.Between(page.From, page.To)
			maps.DeleteFunc(page.Removed, func(blobHash hash.Hash, _ es.Reference) bool {
				return !page.Has(blobHash)
			})

			if !yield(page, nil) {
				return
			}
			next = page.To
		}
	}
}

// WithMissing returns the page's blobs and the referenced ones that have no shard, sorted by hash.
func (p Page) WithMissing() []Blob {
	all := slices.Clone(p.Blobs)
	for blobHash := range p.Referenced {
		if !p.Has(blobHash) {
			all = append(all, Blob{Hash: blobHash})
		}
	}

	slices.SortFunc(all, func(a, b Blob) int { return bytes.Compare(a.Hash[:], b.Hash[:]) })
	return all
}
