package es

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/olivere/elastic/v7"

	"gostore/chapter12/lock"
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
	Added   int64  `json:"added,omitempty"`  // so that a recovery does not add the version again

	// RemovedTime tells a rewind until when the version existed. Unlike RemovedAt, it stays forever.
	RemovedTime int64 `json:"removedTime,omitempty"` // milliseconds since 1970

	// These fields tell the garbage collector that the version's blobs were given up on purpose.
	// DropLists clears them later.
	RemovedBlobs []Blob `json:"removedBlobs,omitempty"`
	RemovedAt    int64  `json:"removedAt,omitempty"` // milliseconds since 1970

	// RemovedPieces is the length of RemovedBlobs. It is needed before the list is read.
	RemovedPieces int `json:"removedPieces,omitempty"`

	// RemovedName is the name of the object, if the ID has only a short form of it.
	RemovedName string `json:"removedName,omitempty"`
}

// newTombstone returns the tombstone for a version that consists of these blobs.
func newTombstone(version Metadata, blobs []Blob) tombstone {
	doc := tombstone{
		Version: version.Version,
		Removed: true,
		Upload:  version.Upload,
		Added:   version.Added,
	}

	if shortenName(version.Name) != version.Name {
		doc.RemovedName = version.Name
	}
	if len(blobs) > 0 {
		doc.RemovedBlobs = blobs
		doc.RemovedAt = time.Now().UnixMilli()
		doc.RemovedPieces = len(blobs)
	}
	return doc
}

// RemoveVersions is like RemoveAs for a caller that has no clock. It skips the versions with a hold
// or a retention.
func (c *Client) RemoveVersions(ctx context.Context, versions ...Metadata) error {
	_, err := c.RemoveAs(ctx, lock.Actor{}, versions...)
	return err
}

// Refusals says why some versions were not removed.
type Refusals map[string]error

// Of returns why a version was not removed, or nil. The error is a 403 if the version is locked.
func (r Refusals) Of(version Metadata) error { return r[version.id()] }

// RemoveAs replaces versions with tombstones, permanently and in any order. It skips those whose
// current lock forbids the actor that. After an error, some versions may have been removed.
// Searches see the tombstones only after all earlier writes.
func (c *Client) RemoveAs(ctx context.Context, actor lock.Actor, versions ...Metadata) (Refusals, error) {
	if len(versions) == 0 {
		return Refusals{}, nil
	}
	if err := c.refreshIfSplit(ctx); err != nil {
		return nil, err
	}

	release := c.limitListWrites(versions...)
	defer release()

	refusals := Refusals{}
	err := c.swapTombstones(ctx, actor, versions, refusals)
	if !errors.Is(err, ErrExists) {
		return refusals, err // success, or a real error
	}

	// Another request has written one of the versions. Go on one by one, so that a client which keeps
	// doing that cannot hold up the others.
	clear(refusals)
	for _, version := range versions {
		version.read = nil // it may be what has changed

		err := repeatSwap(func() error { return c.swapTombstones(ctx, actor, []Metadata{version}, refusals) })
		if errors.Is(err, ErrContended) {
			refusals[version.id()] = err
		} else if err != nil {
			return refusals, err
		}
	}
	return refusals, nil
}

// swapTombstones is one attempt of RemoveAs. It adds the versions that it skips to refusals.
func (c *Client) swapTombstones(ctx context.Context, actor lock.Actor, versions []Metadata, refusals Refusals) error {
	current, err := c.readLocks(ctx, versions)
	if err != nil {
		return err
	}

	bulk := c.es.Bulk().Index(c.index)
	for _, version := range versions {
		id := version.id()
		request := elastic.NewBulkIndexRequest().Id(id)

		if version.needsSwap() {
			found := current[id]
			if err := checkRemoval(found, version, actor); err != nil {
				refusals[id] = err
				continue
			}
			request.IfSeqNo(*found.SeqNo).IfPrimaryTerm(*found.PrimaryTerm)
		}

		// Stop only if Elasticsearch fails. A version without a valid list is removed anyway.
		blobs, err := c.Blobs(ctx, version)
		if httpd.IsUnavailable(err) && !errors.Is(err, ErrRemoved) {
			return err
		}

		doc := newTombstone(version, blobs)
		doc.RemovedTime = time.Now().UnixMilli()
		bulk.Add(request.Doc(doc))

		if bulk.EstimatedSizeInBytes() > maxBulkBytes {
			if err := c.sendRemovals(ctx, "remove versions", bulk); err != nil {
				return err
			}
		}
	}
	return c.sendRemovals(ctx, "remove versions", bulk)
}

// sendRemovals is like sendBulk, and notes the time for LastRemoval.
func (c *Client) sendRemovals(ctx context.Context, action string, bulk *elastic.BulkService) error {
	if bulk.NumberOfActions() > 0 {
		c.lastRemoval.Store(time.Now().UnixMilli())
	}
	return sendBulk(ctx, action, bulk)
}

// LastRemoval returns when this client last sent a removal of versions, lists or records. It shows
// that a long pass of the garbage collector makes progress.
func (c *Client) LastRemoval() time.Time {
	return time.UnixMilli(c.lastRemoval.Load())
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
	return u.client.sendRemovals(ctx, "release records", bulk)
}

// RemoveRecords deletes records. They need no tombstones, because an upload's ID is never reused.
func (u Uploads) RemoveRecords(ctx context.Context, records []Record) error {
	bulk := u.client.es.Bulk().Index(u.client.uploadsIndex())
	for _, record := range records {
		id := recordID(record.Upload, record.Number)
		bulk.Add(elastic.NewBulkDeleteRequest().Id(id))
	}
	return u.client.sendRemovals(ctx, "remove records", bulk)
}
