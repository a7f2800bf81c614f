package es

import (
	"context"
	"errors"

	"github.com/olivere/elastic/v7"
)

// Version returns the version or tombstone in a change, or false if it is another document.
func (c Change) Version() (Metadata, bool) {
	version, err := decodeVersion(c.ID, c.Source)
	return version, err == nil
}

// Existing returns what the index has under the IDs of these changes, without the lists of blobs.
func (ix Indices) Existing(ctx context.Context, changes []Change) (map[string]Change, error) {
	var items []*elastic.MultiGetItem
	for _, change := range changes {
		item := elastic.NewMultiGetItem().Index(ix.Name()).Id(change.ID).FetchSource(withoutBlobLists())
		items = append(items, item)
	}

	docs, err := ix.client.multiGet(ctx, items)
	if err != nil {
		return nil, err
	}

	byID := map[string]Change{}
	for _, doc := range docs {
		byID[doc.Id] = Change{ID: doc.Id, Source: doc.Source}
	}
	return byID, nil
}

// Recreate writes the document of a change, or returns ErrConflict if its ID is in use.
func (ix Indices) Recreate(ctx context.Context, change Change) error {
	return ix.client.Document(change.ID).Save(ctx, completeDocument(change))
}

// WouldHide reports whether a missing version would become the newest of its object, although a
// lower number was written after it. That write counts even if it is a tombstone by now.
func (ix Indices) WouldHide(ctx context.Context, missing Metadata) (bool, error) {
	// Any number of documents may be missing, so Latest must not rely on the first few IDs.
	highest, err := ix.client.searchHighestNumber(ctx, missing.Name)
	if err != nil {
		return false, err
	}
	ix.client.highestNumbers.ContainsOrAdd(missing.Name, highest)

	latest, err := ix.client.Latest(ctx, missing.Name)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return false, err
	}

	for top := latest.Version; top > 0; top -= pageSize {
		page, err := ix.client.getVersions(ctx, missing.Name, pageDownFrom(top)...)
		if err != nil {
			return false, err
		}

		for _, other := range page {
			if other.Version < missing.Version && other.Added > missing.Added {
				return true, nil
			}
			if !other.Removed {
				return false, nil
			}
		}
	}
	return false, nil
}

// pageDownFrom returns a page of version numbers: top, top-1, and so on.
func pageDownFrom(top int64) []int64 {
	var numbers []int64
	for number := top; number > 0 && len(numbers) < pageSize; number-- {
		numbers = append(numbers, number)
	}
	return numbers
}

// CloseGap creates a tombstone for a missing version if the next number is in use. Otherwise Latest
// would stop at the gap, or not, depending on where it starts.
func (ix Indices) CloseGap(ctx context.Context, missing Metadata) error {
	next, err := ix.client.getVersions(ctx, missing.Name, missing.Version+1)
	if err != nil {
		return err
	}
	if len(next) == 0 {
		return nil
	}

	filler := tombstone{Version: missing.Version, Removed: true, Added: Gap}
	err = ix.client.Document(missing.id()).Save(ctx, filler)
	if errors.Is(err, ErrConflict) {
		return nil // there is no gap any more
	}
	return err
}
