package hours

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

const (
	// patience is how long the store may take for its work after a fault. Counts are up to two minutes apart.
	patience = 5 * time.Minute
	// journalPatience is how long the journal may take to continue, even if a standby must take over.
	journalPatience = time.Minute

	timeFormat = "15:04:05.000"
)

// await polls until check returns nil. Unlike suite.Eventually, it makes long pauses in a long wait.
func (r *run) await(what string, timeout time.Duration, check func() error) {
	r.t.Helper()
	began := time.Now()
	for {
		err := check()
		if err == nil {
			return
		}

		waited := time.Since(began)
		require.Less(r.t, waited, timeout, "waiting for %s: %v", what, err)
		time.Sleep(time.Second + min(waited/20, time.Minute))
	}
}

// report is that of the active maintenance program.
type report struct {
	suite.Maintenance
	from *cluster.Process
}

// report returns an error unless exactly one program responds with a report.
func (r *run) report() (report, error) {
	var reports []report
	var errs []error
	for _, p := range r.maintenance {
		got, err := r.reportOf(p)
		if err != nil {
			errs = append(errs, err)
			continue
		}

		reports = append(reports, got)
		if got.Journal.Complete.After(r.complete) {
			r.complete = got.Journal.Complete
		}
	}

	if len(reports) != 1 {
		return report{}, fmt.Errorf("%d maintenance programs are active: %v", len(reports), errs)
	}
	return reports[0], nil
}

func (r *run) reportOf(p *cluster.Process) (report, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Second) // it may hang
	defer cancel()

	got, err := r.Do(ctx, http.MethodGet, p.URL()+"/report", nil)
	if err != nil {
		return report{}, err
	}
	if got.Status != http.StatusOK {
		return report{}, fmt.Errorf("%s: %d %s", p.Name, got.Status, got.Excerpt())
	}

	parsed := report{from: p}
	err = json.Unmarshal(got.Body, &parsed.Maintenance)
	return parsed, err
}

// awaitReport waits until check returns nil for the report, and returns that report.
func (r *run) awaitReport(what string, timeout time.Duration, check func(report) error) report {
	r.t.Helper()
	var last report
	r.await(what, timeout, func() error {
		var err error
		last, err = r.report()
		if err != nil {
			return err
		}

		if err := check(last); err != nil {
			return fmt.Errorf("%w. %s", err, last.Summary())
		}
		return nil
	})
	return last
}

// active returns the active maintenance program of a calm store.
func (r *run) active() *cluster.Process {
	got, err := r.report()
	require.NoError(r.t, err)
	return got.from
}

// awaitJournal waits until the journal has all changes so far.
func (r *run) awaitJournal() {
	r.t.Helper()
	now := time.Now()
	r.awaitReport("the journal", journalPatience, func(got report) error {
		if !got.Journal.Complete.After(now) {
			return fmt.Errorf("it is complete up to %s", got.Journal.Complete.Format(timeFormat))
		}
		return nil
	})
}

// awaitPass waits until the collector has gone through a whole pass since a report.
func (r *run) awaitPass(before report) {
	r.t.Helper()
	got := r.awaitReport("a pass", patience, func(got report) error {
		// In such a small store, failed and lost writes can exceed the limit for unexpected orphans.
		// A pass then does all its other work, but does not count as complete.
		isOverLimit := got.Passes > before.Passes && strings.Contains(got.Stopped, "no deletion explains")

		if !got.LastPass.After(before.LastPass) && !isOverLimit {
			return fmt.Errorf("the last one has ended at %s", got.LastPass.Format(timeFormat))
		}
		return nil
	})
	r.event("a pass has ended; %d orphans were removed", got.OrphansRemoved)
}

// checkRedundantSince returns a check for a count that is newer than a time, and has found no damage.
func checkRedundantSince(since time.Time) func(report) error {
	return func(got report) error {
		if !got.Counted.After(since) {
			return errors.New("there is no new count")
		}
		if !got.Redundant {
			return fmt.Errorf("blobs on five, four and fewer disks: %d, %d, %d; lost: %v",
				got.OnFive, got.OnFour, got.OnFewer, got.Lost)
		}
		return nil
	}
}

// awaitCalm waits until the store has got over all faults by itself. No client may be running.
func (r *run) awaitCalm() {
	r.t.Helper()
	began := time.Now()

	suite.AwaitHealthy(r.t, r.processes()...)
	r.awaitJournal()
	got := r.awaitReport("redundancy", patience, checkRedundantSince(began))
	r.event("calm; %s is active", got.from.Name)
}
