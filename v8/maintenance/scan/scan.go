// Package scan finds damage before a client does, and hands it to the Repairer of chapter 5.
//
// A scan has the data services read every file, and notes the corrupt ones. That takes days, so it
// runs once a month. A count needs only the names of the files, and runs every few minutes. It
// repairs each blob with a missing or corrupt shard, and says whether the store is redundant.
// Neither removes anything.
package scan

import (
	"context"
	"errors"
	"time"

	"gostore/chapter8/maintenance/inventory"
	"gostore/chapter8/maintenance/status"
	"gostore/chapter8/maintenance/task"
	"gostore/chapter8/rs"
)

const (
	// minFileSize is how many bytes a smaller file counts for the rate, because it still needs a seek.
	minFileSize = 128 << 10
	// maxDamaged limits the blobs with corrupt files that are saved with the report, to about 3 MB.
	maxDamaged = 20_000
)

var errDamaged = errors.New("too many corrupt files are not repaired: see the log")

// Scan continues an interrupted scan, or starts one if that is due.
func (s *Scanner) Scan(ctx context.Context) error {
	report := s.state.Get()
	if report.Cursor == "" { // no scan is in progress
		if time.Since(report.ScanBegan) < s.cfg.Interval {
			return nil
		}

		s.state.Update(func(r *status.Report) {
			r.ScanBegan = time.Now()
			r.Cursor = inventory.Start
		})
	}

	err := s.eachPage(ctx, s.state.Get().Cursor, func(page inventory.Page) error {
		return s.scanPage(ctx, page)
	})
	if err != nil {
		return err
	}

	s.state.Update(func(r *status.Report) {
		r.Scans++
		r.ScanEnded = time.Now()
		r.Cursor = ""
		r.ScanStopped = ""
	})
	return nil
}

// scanPage verifies the blobs of a page that the metadata refers to. It advances the report's
// cursor, the hash at which an interrupted scan continues.
func (s *Scanner) scanPage(ctx context.Context, page inventory.Page) error {
	referenced, err := s.references.Referenced(ctx, page.Hashes())
	if err != nil {
		return err
	}

	for _, held := range page.Blobs {
		if !referenced.Has(held.Hash) {
			continue // the collector deals with it
		}
		if len(s.state.Get().Damaged) >= maxDamaged {
			return errDamaged
		}

		s.state.Update(func(r *status.Report) {
			r.Cursor = held.Hash.Hex()
			r.ScanStopped = ""
		})

		blob := rs.NewBlob(referenced[held.Hash].Size, held.Hash)
		s.scanBlob(ctx, blob, held.Shards)
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// scanBlob verifies the files of a blob at the configured rate. If a data service does not respond,
// the report counts the blob as unchecked.
func (s *Scanner) scanBlob(ctx context.Context, blob rs.Blob, files shardFiles) {
	began := time.Now()

	_, err := s.verify(ctx, blob, files, s.cfg.Rate)
	if err != nil && ctx.Err() == nil {
		s.log.Warn("blob could not be checked", "hash", hexHash(blob), "error", err)
		s.state.Update(func(r *status.Report) { r.Unchecked++ })
	}

	minDuration := minFileSize * time.Second / time.Duration(s.cfg.Rate)
	task.Sleep(ctx, minDuration-time.Since(began))
}

// RunScans scans the store whenever a scan is due, until ctx is done.
func (s *Scanner) RunScans(ctx context.Context) {
	for ctx.Err() == nil {
		err := s.Scan(ctx)
		if err != nil && ctx.Err() == nil {
			s.log.Warn("scan interrupted", "error", err)
			s.state.Update(func(r *status.Report) { r.ScanStopped = err.Error() })
			task.Sleep(ctx, min(s.cfg.Interval, retryPause))
			continue
		}

		untilDue := s.cfg.Interval - time.Since(s.state.Get().ScanBegan)
		task.Sleep(ctx, untilDue)
	}
}
