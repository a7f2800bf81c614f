package es

import (
	"context"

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
