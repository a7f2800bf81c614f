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

// maxBulkBytes is the size above which RemoveVersions sends the tombstones that it has collected.
const maxBulkBytes = 1 << 20

// tombstone replaces a removed version under the same ID. So no number is used twice, and Latest
// finds no gap. A tombstone has no name and no blobs, so searches skip it.
type tombstone struct {
	Version int64  `json:"version"`
	Removed bool   `json:"removed"`
	Upload  string `json:"upload,omitempty"` // so that a retried upload does not add its version again

	// These fields tell the garbage collector that the version's blobs were given up on purpose.
	// DropLists clears them later.
	RemovedBlobs []Blob `json:"removedBlobs,omitempty"`
	RemovedAt    int64  `json:"removedAt,omitempty"` // milliseconds since 1970
}

// newTombstone returns the tombstone for a version that consists of these blobs.
func newTombstone(version Metadata, blobs []Blob) tombstone {
	doc := tombstone{
		Version: version.Version,
		Removed: true,
		Upload:  version.Upload,
	}

	if len(blobs) > 0 {
		doc.RemovedBlobs = blobs
		doc.RemovedAt = time.Now().UnixMilli()
	}
	return doc
}

// RemoveVersions replaces versions with tombstones, permanently and in any order. After an error,
// some of them may have been removed.
func (c *Client) RemoveVersions(ctx context.Context, versions ...Metadata) error {
	release := c.limitListWrites(versions...)
	defer release()

	bulk := c.es.Bulk().Index(c.index)
	for _, version := range versions {
		// Stop only if Elasticsearch fails. A version without a valid list is removed anyway.
		blobs, err := c.Blobs(ctx, version)
		if httpd.IsUnavailable(err) && !errors.Is(err, errRemoved) {
			return err
		}

		doc := newTombstone(version, blobs)
		bulk.Add(elastic.NewBulkIndexRequest().Id(version.id()).Doc(doc))

		if bulk.EstimatedSizeInBytes() > maxBulkBytes {
			if err := sendBulk(ctx, "remove versions", bulk); err != nil {
				return err
			}
		}
	}
	return sendBulk(ctx, "remove versions", bulk)
}

// sendBulk sends and empties a batch of writes. If any of them fails, it returns an error that
// names the action.
func sendBulk(ctx context.Context, action string, bulk *elastic.BulkService) error {
	if bulk.NumberOfActions() == 0 {
		return nil
	}

	response, err := bulk.Do(ctx)
	if err != nil {
		return convertError(action, err)
	}

	for _, item := range response.Failed() {
		if item.Error != nil { // otherwise a document was already deleted
			return convertError(action, &elastic.Error{Status: item.Status, Details: item.Error})
		}
	}
	return nil
}

// DropLists drops the lists of blobs from the tombstones that were made before a time, except the
// lists that have a blob in keep. keep may have up to 65,536 blobs.
func (r References) DropLists(ctx context.Context, before time.Time, keep []Blob) error {
	keepTerms := make([]any, len(keep))
	for i, blob := range keep {
		keepTerms[i] = blob
	}
	query := elastic.NewBoolQuery().
		Filter(rangeQuery{Field: "removedAt", Below: before.UnixMilli()}).
		MustNot(elastic.NewTermsQuery("removedBlobs", keepTerms...))

	for {
		search := r.client.es.Search(r.client.index).
			Query(query).
			SeqNoAndPrimaryTerm(true).
			FetchSourceContext(withoutBlobLists()).
			Size(pageSize)

		found, err := r.client.runSearch(ctx, search)
		if err != nil {
			return err
		}
		if len(found.Hits.Hits) == 0 {
			return nil
		}

		if err := r.rewriteWithoutLists(ctx, found.Hits.Hits); err != nil {
			return err
		}

		// Without a refresh, the next search would find the same tombstones.
		if err := r.client.refresh(ctx, r.client.index); err != nil {
			return err
		}
	}
}

// rewriteWithoutLists writes back tombstones that a search has returned without their lists. It
// skips those that have changed since, because a restore may have brought the version back.
func (r References) rewriteWithoutLists(ctx context.Context, hits []*elastic.SearchHit) error {
	bulk := r.client.es.Bulk().Index(r.client.index)
	for _, hit := range hits {
		var doc tombstone
		if err := json.Unmarshal(hit.Source, &doc); err != nil || !doc.Removed {
			return fmt.Errorf("document %q has removedAt, but is not a tombstone", hit.Id)
		}
		doc.RemovedAt = 0

		request := elastic.NewBulkIndexRequest().Id(hit.Id).Doc(doc)
		request.IfSeqNo(*hit.SeqNo).IfPrimaryTerm(*hit.PrimaryTerm)
		bulk.Add(request)
	}

	err := sendBulk(ctx, "drop lists", bulk)
	if errors.Is(err, ErrExists) { // a document has changed
		return nil
	}
	return err
}

// AllExist reports whether all these versions of one name still exist. There must be at least one.
func (c *Client) AllExist(ctx context.Context, versions []Metadata) (bool, error) {
	var numbers []int64
	for _, version := range versions {
		numbers = append(numbers, version.Version)
	}

	found, err := c.getVersions(ctx, versions[0].Name, numbers...)
	if err != nil {
		return false, err
	}

	remaining := slices.DeleteFunc(found, isTombstone)
	return len(remaining) == len(versions), nil
}

// Release moves the blob of each record (a step of an upload) to RemovedBlob, so that the record no
// longer protects the blob from the garbage collector.
func (u Uploads) Release(ctx context.Context, records []Record) error {
	bulk := u.client.es.Bulk().Index(u.client.uploadsIndex())
	for _, record := range records {
		record.RemovedBlob = record.Blob
		record.Blob = Blob{}

		id := recordID(record.Upload, record.Number)
		bulk.Add(elastic.NewBulkIndexRequest().Id(id).Doc(record))
	}
	return sendBulk(ctx, "release records", bulk)
}

// RemoveRecords deletes records. They need no tombstones, because an upload's ID is never reused.
func (u Uploads) RemoveRecords(ctx context.Context, records []Record) error {
	bulk := u.client.es.Bulk().Index(u.client.uploadsIndex())
	for _, record := range records {
		id := recordID(record.Upload, record.Number)
		bulk.Add(elastic.NewBulkDeleteRequest().Id(id))
	}
	return sendBulk(ctx, "remove records", bulk)
}
