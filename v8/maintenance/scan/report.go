package scan

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"gostore/chapter8/maintenance/inventory"
	"gostore/chapter8/maintenance/status"
)

// Report returns the report for an operator, who may have replaced a disk a moment ago. So it calls
// the store redundant only if nothing has changed since the last count began.
func (s *Scanner) Report(ctx context.Context) status.Report {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()

	s.mu.Lock()
	report := s.state.Get()
	beforeCount := s.beforeCount
	s.mu.Unlock()

	// After a rollback, a count leaves out the blobs that the metadata has lost. Without clocks, a
	// restart would go unnoticed.
	isIncomplete := report.RolledBack != "" || len(beforeCount.clocks) == 0
	if isIncomplete || s.hasChanged(ctx, beforeCount) {
		report.Redundant = false
	}

	report.Damaged = nil // the list of corrupt files is only for later counts
	return report
}

// ServeReport handles GET /report.
func (s *Scanner) ServeReport(w http.ResponseWriter, r *http.Request) error {
	report := s.Report(r.Context())

	w.Header().Set("Content-Type", "application/json")
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(report)
}

// observation has the facts that a count rests on. If they change, it is out of date.
type observation struct {
	clocks     inventory.Clocks // of the data services that are up; they reveal restarts
	numCorrupt int64            // files that were found so far
}

func (s *Scanner) observe(ctx context.Context) observation {
	// The error is ignored, because it leaves clocks empty: no data service is known to be up.
	clocks, _ := inventory.ReadClocks(ctx, s.dataServices.Live, s.dataClient)
	return observation{clocks: clocks, numCorrupt: s.state.Get().Corrupt}
}

// hasChanged reports whether a corrupt file was found, or a data service has come, gone or
// restarted, since an earlier observation.
func (s *Scanner) hasChanged(ctx context.Context, before observation) bool {
	now := s.observe(ctx)
	if now.numCorrupt != before.numCorrupt {
		return true
	}
	return len(now.clocks) != len(before.clocks) || before.clocks.NumStopped(now.clocks) > 0
}

// publish puts a finished count into the report.
func (s *Scanner) publish(health status.Health, before observation) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.beforeCount = before
	s.state.Update(func(r *status.Report) { r.Health = health })
}

// reportDamage takes back what the last count has said. The one in progress may take hours.
func (s *Scanner) reportDamage() {
	s.state.Update(func(r *status.Report) { r.Redundant = false })
}
