package repair

import (
	"context"
	"errors"
	"maps"
	"math"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/health/status"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// Report returns the report for an operator, who may have replaced a disk a moment ago. So it says
// that a data service may be stopped only if the last count, in which a repair pass has checked how
// safe each blob is, is still valid.
func (r *Repairer) Report(ctx context.Context) status.Report {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()

	// Read this first: once a suspect is no longer listed, its damage is in the state.
	apiServices := r.parts.APIServices.Summary()

	r.mu.Lock()
	report := r.parts.State.Get()
	cluster := r.countedCluster
	maxCountAge := r.maxCountAge
	r.progress.subtractFrom(&report.Health)
	r.mu.Unlock()

	report.Damaged = nil // the list of corrupt files is only for later passes
	report.API = apiServices
	r.addJournalStatus(&report)
	if cluster != nil {
		if report.CountStopped == "" && isOverdue(report.Counted, maxCountAge) {
			report.CountStopped = "the next count is overdue"
		}
		r.markIfStale(ctx, &report, cluster)
	}
	r.applyHeartbeats(&report)

	report.StoreID, _ = r.parts.Metadata.StoreID(ctx) // cannot fail: the ID is known since the start
	report.Waiting = r.parts.DataServices.Waiting()
	report.PauseSeconds = int64(math.Ceil(r.parts.Commands.PauseLeft().Seconds()))
	return report
}

// markIfStale takes back the promises of a report if its count is no longer valid. cluster is the
// state of the data services at that count.
func (r *Repairer) markIfStale(ctx context.Context, report *status.Report, cluster *clusterState) {
	// After the metadata has gone back to an older state, the count leaves out the blobs that the
	// metadata has lost.
	isIncomplete := report.CountStopped != "" || report.RolledBack != ""

	failures, changed := r.observer.changesSince(ctx, cluster)
	if changed || isIncomplete {
		report.MarkStale(failures)
		r.outdated.Notify()
	}

	// Some blob is probably less safe than promised. Only the next count can tell by how much.
	if report.API.Suspects > 0 || r.isDoubted(report.Counted) {
		report.MarkStale(0)
		report.MayFail = min(report.MayFail, rs.ParityShards-1)
	}
}

// isCountOverdue reports whether there is a count, and it is too old to rely on.
func (r *Repairer) isCountOverdue() bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.countedCluster != nil && isOverdue(r.parts.State.Get().Counted, r.maxCountAge)
}

// isOverdue reports whether a count is too old to rely on. It asks both clocks: the monotonic one
// stands still while the machine is suspended, and the wall clock can be set back.
func isOverdue(counted time.Time, maxAge time.Duration) bool {
	onWallClock := counted.Round(0) // strips the monotonic reading
	return time.Since(counted) > maxAge || time.Since(onWallClock) > maxAge
}

// addJournalStatus adds the status of the journal, the log of the metadata's changes. Its writer is
// often the first to notice that the metadata is outdated or lost.
func (r *Repairer) addJournalStatus(report *status.Report) {
	report.Journal = r.parts.Journal.Status()

	switch {
	case errors.Is(report.Journal.Err, es.ErrOutdated):
		report.RolledBack = report.Journal.Stopped
	case errors.Is(report.Journal.Err, es.ErrLost):
		report.CountStopped = report.Journal.Stopped
	}
}

// applyHeartbeats updates the data services from their latest heartbeats, because a disk may fill
// up or go silent between two counts.
func (r *Repairer) applyHeartbeats(report *status.Report) {
	report.DataServices = maps.Clone(report.DataServices) // other reports share the map
	for address, entry := range report.DataServices {
		last := r.parts.DataServices.Last(address)
		entry.Free = last.Free
		entry.Heard = last.Heard
		entry.Probed = last.Probed
		if last.Heard.IsZero() {
			entry.State = "down"
		} else if entry.State == "up" && last.IsRetiring() {
			entry.State = "retiring"
		}
		report.DataServices[address] = entry
	}
}

// publish puts a finished count into the report, and logs the blobs that are newly lost.
func (r *Repairer) publish(builder *healthBuilder) {
	r.mu.Lock()
	defer r.mu.Unlock()

	took := time.Since(builder.health.Counted)
	r.maxCountAge = 3 * max(r.cfg.MaxInterval, time.Hour, countSpacing*took)
	r.countedCluster = builder.cluster
	r.progress = progress{numJobs: builder.backlog.numJobs}

	r.parts.State.Update(func(report *status.Report) {
		for _, lost := range builder.health.Lost {
			if !report.ListsAsLost(lost) {
				blobHash, _ := hash.Parse(lost.Hash) // never fails: describeBlob has encoded it
				r.log.Error("blob is lost", "hash", blobHash.Hex(), "versions", lost.Versions)
			}
		}
		report.Health = builder.health

		for _, dataService := range builder.health.DataServices {
			if dataService.Orphans > 0 {
				report.OrphansCounted = builder.health.Counted // the collector must not skip its walk
			}
		}

		// Forget the corrupt files that the count has not found, unless they may be on a data
		// service that is down.
		if builder.cluster.allRespond() {
			report.Damaged = maps.Clone(report.Damaged)
			for hexHash := range builder.unseenDamage {
				delete(report.Damaged, hexHash)
			}
		}
	})
}
