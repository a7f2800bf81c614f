package es

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/olivere/elastic/v7"

	"gostore/common/httpd"
)

// tombstone replaces a removed version under the same ID. So no number is used twice, and Latest finds no gap. A
// tombstone has no name and no blobs, so searches skip it.
type tombstone struct {
	Version int64  `json:"version"`
	Removed bool   `json:"removed"`
	Upload  string `json:"upload,omitempty"` // so that a retried upload does not add its version again

	// These explain why the blobs of the version may be orphans, until DropLists.
	RemovedBlobs []Blob `json:"removedBlobs,omitempty"`
	RemovedAt    int64  `json:"removedAt,omitempty"` // milliseconds since 1970
}

// RemoveVersions removes versions permanently, in any order. After an error, some may be gone.
func (c *Client) RemoveVersions(ctx context.Context, versions ...Metadata) error {
	defer c.admitLists(versions...)()
	bulk := c.es.Bulk().Index(c.index)
	for i, m := range versions {
		blobs, err := c.Blobs(ctx, m)
		if httpd.IsUnavailable(err) && !errors.Is(err, errRemoved) { // a version without a valid list can go
			return err
		}
		t := tombstone{Version: m.Version, Removed: true, Upload: m.Upload}
		if len(blobs) > 0 {
			t.RemovedBlobs, t.RemovedAt = blobs, time.Now().UnixMilli()
		}
		bulk.Add(elastic.NewBulkIndexRequest().Id(m.id()).Doc(t))
		if i == len(versions)-1 || bulk.EstimatedSizeInBytes() > 1<<20 {
			if err := send(ctx, "remove versions", bulk); err != nil {
				return err
			}
		}
	}
	return nil
}

// send sends and empties a bulk request. It returns an error if any part of it has failed.
func send(ctx context.Context, what string, bulk *elastic.BulkService) error {
	if bulk.NumberOfActions() == 0 {
		return nil
	}
	answer, err := bulk.Do(ctx)
	if err != nil {
		return convertError(what, err)
	}
	for _, failed := range answer.Failed() {
		if failed.Error != nil { // otherwise a document was already deleted
			return convertError(what, &elastic.Error{Status: failed.Status, Details: failed.Error})
		}
	}
	return nil
}

// DropLists drops the lists of the tombstones that were made before a time, except those that have a blob in keep.
// keep may have up to 65,536 blobs.
func (refs References) DropLists(ctx context.Context, before time.Time, keep []Blob) error {
	query := elastic.NewBoolQuery().Filter(elastic.NewRangeQuery("removedAt").Lt(before.UnixMilli()))
	terms := make([]any, len(keep))
	for i, b := range keep {
		terms[i] = b
	}
	query.MustNot(elastic.NewTermsQuery("removedBlobs", terms...))
	for {
		found, err := refs.client.find(ctx, refs.client.es.Search(refs.client.index).Query(query).Size(pageSize).TrackTotalHits(false).
			SeqNoAndPrimaryTerm(true).FetchSourceContext(withoutList()))
		if err != nil || len(found.Hits.Hits) == 0 {
			return err
		}
		bulk := refs.client.es.Bulk().Index(refs.client.index)
		for _, hit := range found.Hits.Hits {
			var t tombstone
			if json.Unmarshal(hit.Source, &t) != nil || !t.Removed {
				return fmt.Errorf("document %q has removedAt, but is not a tombstone", hit.Id)
			}
			t.RemovedAt = 0
			// Only if it is unchanged: a restore may have brought the version back.
			bulk.Add(elastic.NewBulkIndexRequest().Id(hit.Id).Doc(t).IfSeqNo(*hit.SeqNo).IfPrimaryTerm(*hit.PrimaryTerm))
		}
		if err := send(ctx, "drop lists", bulk); err != nil && !errors.Is(err, ErrExists) {
			return err
		}
		if err := refs.client.refresh(ctx, refs.client.index); err != nil {
			return err
		}
	}
}

// Exist reports whether none of these versions of one name has been removed. There must be at least one.
func (c *Client) Exist(ctx context.Context, versions []Metadata) (bool, error) {
	var numbers []int64
	for _, m := range versions {
		numbers = append(numbers, m.Version)
	}
	found, err := c.versions(ctx, versions[0].Name, numbers...)
	return len(found) == len(versions) && !slices.ContainsFunc(found, func(m Metadata) bool { return m.Removed }), err
}

// Release moves the blobs of records to RemovedBlob, so that the records no longer protect them.
func (u Uploads) Release(ctx context.Context, records []Record) error {
	bulk := u.client.es.Bulk().Index(u.client.uploads())
	for _, r := range records {
		r.Blob, r.RemovedBlob = Blob{}, r.Blob
		bulk.Add(elastic.NewBulkIndexRequest().Id(recordID(r.Upload, r.Number)).Doc(r))
	}
	return send(ctx, "release records", bulk)
}

// RemoveRecords deletes records. They leave no tombstones, because the ID of an upload is never used again.
func (u Uploads) RemoveRecords(ctx context.Context, records []Record) error {
	bulk := u.client.es.Bulk().Index(u.client.uploads())
	for _, r := range records {
		bulk.Add(elastic.NewBulkDeleteRequest().Id(recordID(r.Upload, r.Number)))
	}
	return send(ctx, "remove records", bulk)
}
