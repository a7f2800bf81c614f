package repair

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"time"

	"gostore/chapter10/maintenance/status"
	"gostore/common/hash"
)

// ServeReport handles GET /report.
func (r *Repairer) ServeReport(w http.ResponseWriter, request *http.Request) error {
	report := r.Report(request.Context())

	w.Header().Set("Content-Type", "application/json")
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(report)
}

// Report returns the report for an operator, who may have replaced a disk a moment ago. So it says
// that a data service may be stopped only if the last count, in which a repair pass has checked how
// safe each blob is, is still valid.
func (r *Repairer) Report(ctx context.Context) status.Report {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()

	r.mu.Lock()
	report := r.parts.State.Get()
	cluster := r.countedCluster
	r.mu.Unlock()

	report.Damaged = nil // the list of corrupt files is only for later passes
	if cluster != nil {
		r.markIfStale(ctx, &report, cluster)
	}

	return report
}

// markIfStale takes back the promises of a report if its count is no longer valid. cluster is the
// state of the data services at that count.
func (r *Repairer) markIfStale(ctx context.Context, report *status.Report, cluster *clusterState) {
	if report.CountStopped == "" && r.isOverdue(report.Counted) {
		report.CountStopped = "the next count is overdue"
	}

	// After the metadata has gone back to an older state, the count leaves out the blobs that the
	// metadata has lost.
	isIncomplete := report.CountStopped != "" || report.RolledBack != ""

	failures, changed := r.observer.changesSince(ctx, cluster)
	if changed || isIncomplete {
		report.MarkStale(failures)
	}
}

// isOverdue reports whether a count is too old to rely on. It asks both clocks: the monotonic one
// stands still while the machine is suspended, and the wall clock can be set back.
func (r *Repairer) isOverdue(counted time.Time) bool {
	maxAge := 3 * max(r.cfg.MaxInterval, time.Hour)
	onWallClock := counted.Round(0) // strips the monotonic reading
	return time.Since(counted) > maxAge || time.Since(onWallClock) > maxAge
}

// publish puts a finished count into the report, and logs the blobs that are newly lost.
func (r *Repairer) publish(builder *healthBuilder) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.countedCluster = builder.cluster
	r.parts.State.Update(func(report *status.Report) {
		for _, lost := range builder.health.Lost {
			if !report.ListsAsLost(lost) {
				blobHash, _ := hash.Parse(lost.Hash) // never fails: describeBlob has encoded it
				r.log.Error("blob is lost", "hash", blobHash.Hex(), "versions", lost.Versions)
			}
		}
		report.Health = builder.health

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
