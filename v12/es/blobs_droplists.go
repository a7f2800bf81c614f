package es

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/olivere/elastic/v7"

	"gostore/common/hash"
)

const (
	longestList    = 32 << 10        // blobs of one version
	maxListedBlobs = 4 * longestList // in one batch of tombstones: about 10 MB
)

// DropLists drops the lists of blobs from the tombstones that were made before a time, except the
// lists with a blob for which keep returns true. The tombstones themselves stay forever: without
// them, a name's versions would have a gap, and Latest would not look beyond it.
//
// It goes through the old tombstones that have a list once. The others cost nothing.
func (r References) DropLists(ctx context.Context, before time.Time, keep func(hash.Hash) bool) error {
	isOld := rangeQuery{Field: "removedAt", Below: before.UnixMilli()} // the field is dropped with the list

	return r.eachTombstoneBatch(ctx, r.client.index, isOld, func(docs []*elastic.GetResult) error {
		bulk := r.client.es.Bulk().Index(r.client.index)
		for _, doc := range docs {
			if err := addWithoutList(bulk, doc, before, keep); err != nil {
				return err
			}
		}

		err := r.client.sendRemovals(ctx, "drop lists", bulk)
		if errors.Is(err, ErrExists) { // a document has changed
			return nil
		}
		return err
	})
}

// eachTombstoneBatch calls do for the tombstones that a query selects. It scrolls through the
// lengths of their lists, and then reads as many as fit into a response. By then, a document may
// have changed.
func (r References) eachTombstoneBatch(
	ctx context.Context, index string, query elastic.Query, do func([]*elastic.GetResult) error,
) error {
	search := scroll{index: index, query: query, fields: []string{"removedPieces"}, size: pageSize}

	return r.client.eachPage(ctx, search, func(page scrollPage) error {
		for _, batch := range tombstoneBatches(index, page) {
			docs, err := multiGetWith(ctx, r.client.slow, batch)
			if err != nil {
				return err
			}

			if err := do(docs); err != nil {
				return err
			}
		}
		return nil
	})
}

// tombstoneBatches divides a page of tombstones into batches that list up to maxListedBlobs blobs.
func tombstoneBatches(index string, page scrollPage) [][]*elastic.MultiGetItem {
	var batches [][]*elastic.MultiGetItem
	var batch []*elastic.MultiGetItem
	numBlobs := 0
	for _, hit := range page.Hits.Hits {
		length, ok := hit.Source["removedPieces"].(float64)
		if !ok {
			length = longestList // chapters 8 to 11 do not note it
		}
		if numBlobs+int(length) > maxListedBlobs {
			batches = append(batches, batch)
			batch = nil
			numBlobs = 0
		}

		batch = append(batch, elastic.NewMultiGetItem().Index(index).Id(hit.ID))
		numBlobs += int(length)
	}
	return append(batches, batch)
}

// addWithoutList adds a write to bulk that drops a tombstone's list, if DropLists may do that. The
// write fails if the document has changed, because a restore may have brought the version back.
func addWithoutList(
	bulk *elastic.BulkService, found *elastic.GetResult, before time.Time, keep func(hash.Hash) bool,
) error {
	var doc struct {
		tombstone
		List any `json:"removedBlobs"` // takes the place of RemovedBlobs, and accepts damaged entries
	}
	if err := json.Unmarshal(found.Source, &doc); err != nil {
		return fmt.Errorf("document %q: %w", found.Id, err)
	}
	if doc.RemovedAt == 0 || doc.RemovedAt >= before.UnixMilli() {
		return nil // it has changed since the search
	}
	if !doc.Removed {
		return fmt.Errorf("document %q has removedAt, but is not a tombstone", found.Id)
	}

	isNeeded := false
	eachEntry(doc.List, func(entry string) {
		if blob, ok := parseEntry(entry); ok && keep(blob.Hash) {
			isNeeded = true
		}
	})
	if isNeeded {
		return nil
	}

	doc.RemovedAt = 0
	doc.RemovedPieces = 0
	request := elastic.NewBulkIndexRequest().Id(found.Id).Doc(doc.tombstone)
	request.IfSeqNo(*found.SeqNo).IfPrimaryTerm(*found.PrimaryTerm)
	bulk.Add(request)
	return nil
}
