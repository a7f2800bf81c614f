package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gostore/chapter9/es"
)

// The records of an upload protect its pieces only until it ends. Then maintenance releases them: the pieces that the
// upload's version lists stay, and the next pass finds that the others are orphans. UPLOAD_AGE after the end, the
// records are removed.

// cleanUploads ends expired uploads, and releases or removes the records of those that have ended. If only some of that
// fails, the error wraps errRemain.
func (c *collector) cleanUploads(ctx context.Context) error {
	var last es.Record // of the current upload
	var listed int64   // number of the next record whose piece is in the upload's version
	var failed error
	err := c.uploads.EachRecord(ctx, func(records []es.Record) (err error) {
		var released, old []es.Record
		for _, r := range records {
			if r.Upload != last.Upload {
				last, err = c.endIfExpired(ctx, r)
				failed, listed = cmp.Or(failed, err), 0
			}
			switch {
			case !last.Ended:
			case r.Blob != es.Blob{}:
				c.log.Info("released", "hash", r.Blob.Hash.String(), "bytes", r.Blob.Size, "reason", "its upload has ended")
				if r.Number == listed && r.Piece != nil { // if Elasticsearch loses the version, that must be unexpected
					listed, r.Blob = r.Before, es.Blob{}
				}
				released = append(released, r)
			case c.hasExpired(last) && !c.leftovers.searched.IsZero(): // or a data service may still have its orphans
				old = append(old, r)
			}
			if r.Object != nil {
				listed = r.Number - 1
			}
		}
		failed = cmp.Or(failed, c.uploads.Release(ctx, released), c.uploads.RemoveRecords(ctx, old))
		return nil
	})
	if err == nil && failed != nil {
		err = fmt.Errorf("%w: %w", errRemain, failed)
	}
	return err
}

// endIfExpired ends an upload if it has expired, and returns its last record. The end is a record like any other, and
// only one record can have the next number. So either the upload ends here, or a client has just continued it.
func (c *collector) endIfExpired(ctx context.Context, last es.Record) (es.Record, error) {
	if last.Ended || !c.hasExpired(last) {
		return last, nil
	}
	end := es.Record{Upload: last.Upload, Number: last.Number + 1, Time: c.clock.now().UnixMilli(), Ended: true}
	switch err := c.uploads.AddRecord(ctx, end); {
	case errors.Is(err, es.ErrExists):
		return last, nil
	case err != nil:
		return last, err
	}
	return end, nil
}

// hasExpired reports whether the last record of an upload is older than UPLOAD_AGE.
func (c *collector) hasExpired(last es.Record) bool {
	return c.clock.now().Sub(time.UnixMilli(last.Time)) > c.uploadAge
}
