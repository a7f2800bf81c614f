package es

import (
	"context"
	"errors"

	"github.com/olivere/elastic/v7"
)

// HasChanged reports whether a document in the index of the versions may have changed since Load.
// It asks only for the numbers of the last write, not for the content. It does not modify d.
func (d *Document) HasChanged(ctx context.Context) (bool, error) {
	// An index that was restored or rebuilt gives the same numbers to other writes.
	if err := d.client.RecentlyReady(ctx); err != nil {
		return false, err
	}
	if d.indexID != d.client.currentIndexID() {
		return true, nil
	}

	existed := d.seqNo != nil
	request := d.client.es.Get().Index(d.index).Id(d.id).FetchSource(false)
	found, err := retryRead(ctx, request.Do)
	err = convertError("get "+d.id, err)
	if errors.Is(err, ErrNotFound) {
		return existed, nil
	}
	if err != nil {
		return false, err
	}

	if !existed {
		return true, nil
	}
	return *found.SeqNo != *d.seqNo || *found.PrimaryTerm != *d.primaryTerm, nil
}

// currentIndexID returns the identity that the index had when Ready last checked it, or "".
func (c *Client) currentIndexID() string {
	id, _ := c.indexID.Load().(string)
	return id
}

// ExistingDocuments returns the set of those IDs that exist in the index of the versions. It asks
// for many in one request.
func (c *Client) ExistingDocuments(ctx context.Context, ids []string) (map[string]bool, error) {
	noSource := elastic.NewFetchSourceContext(false)
	items := make([]*elastic.MultiGetItem, len(ids))
	for i, id := range ids {
		items[i] = elastic.NewMultiGetItem().Index(c.index).Id(id).FetchSource(noSource)
	}

	docs, err := c.multiGet(ctx, items)
	if err != nil {
		return nil, err
	}

	exists := map[string]bool{}
	for _, doc := range docs {
		exists[doc.Id] = true
	}
	return exists, nil
}
