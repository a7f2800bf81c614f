package objects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/common/hash"
)

// pageSize is the number of records per request to Elasticsearch. A record is a numbered document
// for one step of an upload: its start, a piece, the version it tries to add, or its end.
const pageSize = 1000

// Finish adds the version of a complete upload, unless it was already added. The version lists the
// pieces: the blobs that hold the object's bytes. If the received bytes have the wrong hash, Finish
// ends the upload instead and returns an error.
func (u *Upload) Finish(ctx context.Context) error {
	if u.last.Number == 0 { // nothing was received, but an empty object needs a piece too
		if err := u.addEmptyPiece(ctx); err != nil {
			return err
		}
	}

	added, err := u.hasAdded(ctx)
	if err != nil {
		return err
	}
	if added {
		return nil
	}

	version, err := u.prepareVersion()
	if err != nil {
		endErr := u.addRecord(ctx, es.Record{Ended: true})
		return errors.Join(err, endErr)
	}

	version.Blobs, err = u.listPieces(ctx)
	if err != nil {
		return err
	}
	if len(version.Blobs) > 1 {
		version.Pieces = len(version.Blobs)
	}

	// Reuse protects the pieces from removal while the version is added.
	return u.leaseClient.Reuse(ctx, version.Blobs, func(ctx context.Context) error {
		return u.addVersion(ctx, version)
	})
}

// addVersion adds the version exactly once, even if several API services call it. It tries the next
// free number. If another request takes that number first, the version there says whether it
// belongs to this upload. If not, addVersion tries again.
func (u *Upload) addVersion(ctx context.Context, version es.Metadata) error {
	ctx, cancel := es.WithAddTimeout(ctx)
	defer cancel()

	unlock, err := u.leaseClient.Writers.Lock(ctx, version.Name)
	if err != nil {
		return err
	}
	defer unlock()

	bucket, err := u.leaseClient.ApplyDefault(ctx, &version)
	if err != nil {
		return err
	}

	for {
		current, err := u.FindUpload(ctx, u.id()) // another request may be finishing the upload too
		if err != nil {
			return err
		}
		u.last = current.last

		newest, lastNumber, err := u.esClient.Newest(ctx, version.Name)
		if err != nil && !errors.Is(err, es.ErrNotFound) {
			return err
		}

		added, err := u.hasAdded(ctx)
		if err != nil {
			return err
		}
		if added {
			return nil
		}

		version.Version = lastNumber + 1
		version.Date(newest, time.Now())
		if err := version.CheckNumber(); err != nil {
			return err
		}
		if u.precondition != nil {
			if err := u.precondition(newest); err != nil {
				return leases.NotAdded(err)
			}
		}

		err = u.recordAndCreate(ctx, version)
		if errors.Is(err, es.ErrExists) {
			continue
		}
		if err != nil {
			return err
		}
		return u.leaseClient.ConfirmBucket(ctx, bucket, version)
	}
}

// recordAndCreate first records which number the version will have, and then creates it. So the
// last record names the only version that this upload may have created. The error is es.ErrExists
// if another request was faster in either step.
func (u *Upload) recordAndCreate(ctx context.Context, version es.Metadata) error {
	isRecorded := u.last.Object != nil && u.last.Object.Version == version.Version
	if !isRecorded {
		if err := u.addRecord(ctx, es.Record{Object: &version}); err != nil {
			return err
		}
	}

	u.last.Object = &version // an earlier attempt may have recorded another time
	return u.esClient.Create(ctx, version)
}

// hasAdded reports whether the version in the last record is durable, and belongs to this upload.
func (u *Upload) hasAdded(ctx context.Context) (bool, error) {
	recorded := u.last.Object
	if recorded == nil {
		return false, nil
	}

	// A version that was removed since counts too. It has left a placeholder, its tombstone.
	found, err := u.esClient.VersionOrTombstone(ctx, recorded.Name, recorded.Version)
	if errors.Is(err, es.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if found.Upload != recorded.Upload {
		return false, nil
	}

	if err := u.esClient.Confirm(ctx, recorded.Name, found); err != nil {
		return false, err
	}
	return true, nil
}

// prepareVersion returns the version to add, or an error if the received bytes do not have the hash
// that the client has announced.
func (u *Upload) prepareVersion() (es.Metadata, error) {
	if u.last.Object != nil { // an earlier request has prepared and recorded it
		version := *u.last.Object
		version.Headers = u.first.Object.Headers // without the default retention of that time
		return version, nil
	}

	version := *u.first.Object
	if err := checkAnnounced(u.sum, version.Hash); err != nil {
		return es.Metadata{}, err
	}

	version.Hash = hash.Hash(u.sum.Sum(nil)).String()
	version.Upload = u.id()
	return version, nil
}

// listPieces returns the pieces of the object in order. It walks backwards through the records, a
// page at a time: Before is the number of the previous piece's record. Following Before skips
// pieces that were merged into later ones.
func (u *Upload) listPieces(ctx context.Context) ([]es.Blob, error) {
	var pieces []es.Blob

	number := u.last.Number
	for number > 0 {
		pageStart := max(number-pageSize+1, 1)
		page, err := u.readRecords(ctx, pageStart, number)
		if err != nil {
			return nil, err
		}

		for number >= pageStart {
			record := page[number-pageStart]
			if record.Piece == nil {
				number--
				continue
			}
			pieces = append(pieces, record.Blob)
			number = min(record.Before, number-1) // always backwards, even if Before is wrong
		}
	}

	slices.Reverse(pieces)
	return pieces, nil
}

// readRecords returns the records with the numbers first to last, or an error if one is missing.
func (u *Upload) readRecords(ctx context.Context, first, last int64) ([]es.Record, error) {
	var numbers []int64
	for number := first; number <= last; number++ {
		numbers = append(numbers, number)
	}

	records, err := u.esClient.Uploads().Records(ctx, u.id(), numbers...)
	if err != nil {
		return nil, err
	}
	if missing := len(numbers) - len(records); missing > 0 {
		return nil, fmt.Errorf("upload %s: %d of its records are missing", u.id(), missing)
	}
	return records, nil
}
