package scan

import (
	"context"
	"time"

	"gostore/chapter8/es"
	"gostore/chapter8/maintenance/inventory"
	"gostore/chapter8/maintenance/status"
	"gostore/chapter8/maintenance/task"
	"gostore/chapter8/rs"
	"gostore/common/hash"
)

// maxLost limits the lost blobs in the report, and the versions of each.
const maxLost = 100

// Count repairs every blob that has a missing or corrupt shard, one at a time. Then it reports
// whether the store is redundant, and which blobs are lost. A failed repair is not an error: the
// next count tries again.
func (s *Scanner) Count(ctx context.Context) error {
	health := status.Health{Redundant: true, Counted: time.Now(), Lost: []status.Blob{}}
	before := s.observe(ctx)

	err := s.eachPage(ctx, inventory.Start, func(page inventory.Page) error {
		s.state.NoteUp(page.Addresses, s.cfg.DeadAge)
		return s.countPage(ctx, page, &health)
	})
	if err != nil {
		s.state.Update(func(r *status.Report) {
			r.Redundant = false
			r.CountStopped = err.Error()
		})
		return err
	}

	// Not earlier, or a data service could return with a corrupt file that is still needed.
	if health.Redundant {
		s.forgetRemoved(ctx)
	}

	s.publish(health, before)
	return nil
}

// countPage counts the blobs in a page's range of hashes. It takes them from the metadata, because
// no data service lists a blob that has lost all its shards.
func (s *Scanner) countPage(ctx context.Context, page inventory.Page, health *status.Health) error {
	listed := map[hash.Hash]shardFiles{}
	for _, held := range page.Blobs {
		listed[held.Hash] = held.Shards
	}

	return s.references.EachBlob(ctx, page.From, page.To, func(needed es.Blob) error {
		blob := rs.NewBlob(needed.Size, needed.Hash)
		files := listed[needed.Hash]
		intact := s.withoutCorrupt(blob, files)
		found := storedBlob{Blob: blob, files: files, intact: intact, responding: page.Addresses}

		if s.repairCanHelp(found) {
			found = s.repair(ctx, found)
			page.Addresses = found.responding // or each further blob would wait for one that hangs
		}
		if found.isRedundant() {
			return nil
		}
		return s.addDegraded(ctx, found, health)
	})
}

// addDegraded adds a blob that is not redundant to health. The blob is lost if it cannot be read,
// and no data service that has not responded could change that.
func (s *Scanner) addDegraded(ctx context.Context, blob storedBlob, health *status.Health) error {
	knowsAllFiles := s.state.NumDown(blob.responding) == 0 && !blob.unchecked
	isLost := knowsAllFiles && !blob.isReadable()
	if isLost && len(health.Lost) < maxLost {
		versions, err := s.references.Referrers(ctx, blob.Hash(), maxLost)
		if err != nil {
			return err
		}
		if len(versions) == 0 {
			return nil // the collector has removed it during the count
		}

		s.addLost(blob.Hash(), versions, health)
	}

	health.Redundant = false
	s.reportDamage()
	return ctx.Err()
}

// addLost lists a blob as lost, with versions that need it. It logs the blob if that is news.
func (s *Scanner) addLost(blobHash hash.Hash, versions []es.Metadata, health *status.Health) {
	lost := status.Blob{Hash: blobHash.String()}
	if health.ListsAsLost(lost) {
		return // a version and an upload both refer to it
	}

	for _, version := range versions {
		lost.Versions = append(lost.Versions, status.Version{Name: version.Name, Version: version.Version})
	}
	health.Lost = append(health.Lost, lost)

	previous := s.state.Get().Health
	if !previous.ListsAsLost(lost) {
		s.log.Error("blob is lost", "hash", blobHash.Hex(), "versions", lost.Versions)
	}
}

// RunCounts counts until ctx is done: every CountInterval, and sooner while the store is not
// redundant. It counts immediately after a scan, when a corrupt file is found, and when a data
// service comes, goes or restarts.
func (s *Scanner) RunCounts(ctx context.Context) {
	for ctx.Err() == nil {
		before := s.observe(ctx)
		scansBefore := s.state.Get().Scans

		err := s.Count(ctx)
		if err != nil && ctx.Err() == nil {
			s.log.Warn("count stopped", "error", err)
		}

		pause := s.cfg.CountInterval
		if !s.state.Get().Redundant {
			pause = min(pause, retryPause)
		}

		due := time.Now().Add(pause)
		for ctx.Err() == nil && time.Now().Before(due) {
			task.Sleep(ctx, min(pause, time.Second))
			if s.state.Get().Scans != scansBefore || s.hasChanged(ctx, before) {
				break
			}
		}
	}
}
