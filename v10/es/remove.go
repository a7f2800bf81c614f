package es

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/olivere/elastic/v7"

	"gostore/common/httpd"
)

// maxBulkBytes is the size above which RemoveVersions sends the tombstones that it has collected.
const maxBulkBytes = 1 << 20

// tombstone replaces a removed version under the same ID. So no number is used twice, and Latest
// finds no gap. It lacks the fields "name" and "blobs", so searches for versions skip it.
type tombstone struct {
	Version int64  `json:"version"`
	Removed bool   `json:"removed"`
	Upload  string `json:"upload,omitempty"` // so that a retried upload does not add its version again

	// These fields tell the garbage collector that the version's blobs were given up on purpose.
	// They stay forever. Only chapter 12 reads the time, to drop the lists of old tombstones.
	RemovedBlobs []Blob `json:"removedBlobs,omitempty"`
	RemovedAt    int64  `json:"removedAt,omitempty"` // milliseconds since 1970

	// RemovedPieces is the length of RemovedBlobs. Chapter 12 needs it before it reads the list.
	RemovedPieces int `json:"removedPieces,omitempty"`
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
		doc.RemovedPieces = len(blobs)
	}
	return doc
}

// RemoveVersions replaces versions with tombstones, permanently and in any order. After an error,
// some of them may have been removed. Searches see the tombstones only after all earlier writes.
func (c *Client) RemoveVersions(ctx context.Context, versions ...Metadata) error {
	if len(versions) == 0 {
		return nil
	}
	if err := c.refreshIfSplit(ctx); err != nil {
		return err
	}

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
