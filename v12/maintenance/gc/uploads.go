package gc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gostore/chapter12/es"
)

// An upload stores its object in pieces, each a blob, and notes every step in a numbered record.
// The records protect the pieces only until the upload ends. Then maintenance releases the pieces:
// those that the upload's version lists stay, and the next pass finds that the others are orphans,
// which nothing refers to. UPLOAD_AGE after the end, the records are removed.

// cleanUploads ends expired uploads, and releases or removes the records of those that have ended.
// If only some of that fails, it does the rest, and wraps the first error with errGarbageRemains.
func (c *Collector) cleanUploads(ctx context.Context) error {
	var walk uploadWalk
	err := c.uploads.EachRecord(ctx, func(records []es.Record) error {
		c.cleanRecords(ctx, &walk, records)
		return nil
	})
	if err != nil {
		return err
	}

	if walk.firstErr != nil {
		return fmt.Errorf("%w: %w", errGarbageRemains, walk.firstErr)
	}
	return nil
}

// uploadWalk is what cleanUploads carries from one record to the next. The records arrive upload by
// upload, each from its last record back to its first.
type uploadWalk struct {
	last          es.Record // of the current upload
	nextInVersion int64     // number of the next record whose piece is in the upload's version
	firstErr      error
}

func (w *uploadWalk) noteError(err error) {
	if w.firstErr == nil {
		w.firstErr = err
	}
}

// cleanRecords does the work of cleanUploads for one batch of records. It notes errors in walk and
// goes on, so that one upload cannot hold up all others.
func (c *Collector) cleanRecords(ctx context.Context, walk *uploadWalk, records []es.Record) {
	var toRelease, toRemove []es.Record
	for _, record := range records {
		if record.Upload != walk.last.Upload {
			last, err := c.endIfExpired(ctx, record)
			if err != nil {
				walk.noteError(err)
				last = record
			}
			walk.last = last
			walk.nextInVersion = 0 // none yet: record 0 never has a piece
		}
		if !walk.last.Ended {
			continue
		}

		hasBlob := record.Blob != es.Blob{}
		if hasBlob {
			c.log.Info("released", "hash", record.Blob.Hash.Hex(), "bytes", record.Blob.Size,
				"reason", "its upload has ended")

			// Release lists the blob as removed. A piece of the version must not be listed: if
			// Elasticsearch loses the version, the piece must not look as if it was removed on
			// purpose.
			if record.Number == walk.nextInVersion && record.Piece != nil {
				record.Blob = es.Blob{}
				walk.nextInVersion = record.Before
			}
			toRelease = append(toRelease, record)
		} else if c.mayRemoveRecord(record, walk.last) {
			toRemove = append(toRemove, record)
		}

		if record.Object != nil && !walk.last.NotAdded {
			walk.nextInVersion = record.Number - 1 // it has the version's last piece
		}
	}

	if err := c.uploads.Release(ctx, toRelease); err != nil {
		walk.noteError(err)
	}
	if err := c.uploads.RemoveRecords(ctx, toRemove); err != nil {
		walk.noteError(err)
	}
}

// endIfExpired ends an upload if it has expired, and returns its last record. The end is a record
// like any other, and only one record can have the next number. So either the upload ends here, or
// a client has just continued it.
func (c *Collector) endIfExpired(ctx context.Context, last es.Record) (es.Record, error) {
	if last.Ended || !c.hasExpired(last) {
		return last, nil
	}

	end := es.Record{
		Upload: last.Upload,
		Number: last.Number + 1,
		Time:   c.clock.Stamp().UnixMilli(),
		Ended:  true,
	}
	err := c.uploads.AddRecord(ctx, end)
	if errors.Is(err, es.ErrExists) {
		return last, nil
	}
	if err != nil {
		return es.Record{}, err
	}
	return end, nil
}

// mayRemoveRecord reports whether a record may go, once its upload has ended with last. It stays
// while a disk may still have its piece, because it shows that the piece was given up on purpose.
func (c *Collector) mayRemoveRecord(record, last es.Record) bool {
	if !c.hasExpired(last) || c.missedDataService {
		return false
	}
	if record.RemovedBlob == (es.Blob{}) {
		return true
	}

	// A note of an API service may be newer than the search for leftovers.
	wasSearched := time.UnixMilli(record.Time).Before(c.leftovers.searched)
	return wasSearched && !c.leftovers.mayHave(record.RemovedBlob.Hash)
}

// hasExpired reports whether the last record of an upload is older than UPLOAD_AGE.
func (c *Collector) hasExpired(last es.Record) bool {
	age := c.clock.Now().Sub(time.UnixMilli(last.Time))
	return age > c.cfg.UploadAge
}
