package app

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/admin/rewind"
	"gostore/chapter12/health/status"
	"gostore/chapter12/tenants/buckets"
)

// survey is what the command rewind finds out before it changes anything.
type survey struct {
	keys       int
	hadObjects bool // at the time, or a doubt says that it may have had one
	hasObjects bool // now
	hasChanges bool

	removals []string  // what maintenance would remove after the rewind, and when
	pauseEnd time.Time // of maintenance
}

// survey reads all keys, and what maintenance would do to them.
func (r *rewinding) survey(ctx context.Context) (survey, error) {
	var lifecycle buckets.Lifecycle
	if err := r.job.Store.LifecycleOf(r.job.Name, r.job.Bucket).Load(ctx, &lifecycle); err != nil {
		return survey{}, err
	}

	asked := time.Now()
	report, err := r.latestReport(ctx)
	if err != nil {
		return survey{}, err
	}

	var keepVersions int64
	if report.KeepVersions != nil {
		keepVersions = *report.KeepVersions
	}
	removals := r.job.Removals(lifecycle.Rules, keepVersions)

	found := survey{pauseEnd: asked.Add(seconds(report.PauseSeconds))}
	err = r.job.Plan(ctx, func(steps []rewind.Step) error {
		for _, step := range steps {
			found.add(step, removals)
		}

		r.progress("keys read: %d", found.keys)
		return nil
	})
	if err != nil {
		return survey{}, err
	}

	for _, removal := range removals {
		if removal.Applies() {
			found.removals = append(found.removals, removal.String())
		}
	}
	if report.KeepVersions == nil && found.hasChanges {
		found.removals = append(found.removals, "maintenance of this release has never run, "+
			"so it may have KEEP_VERSIONS, which would remove hidden versions at its next pass")
	}
	return found, nil
}

func (s *survey) add(step rewind.Step, removals []*rewind.Removal) {
	s.keys++
	s.hadObjects = s.hadObjects || step.MayHaveExisted()
	s.hasObjects = s.hasObjects || step.Exists()
	s.hasChanges = s.hasChanges || step.Action != rewind.None

	for _, removal := range removals {
		removal.Count(step)
	}
}

// latestReport returns the report of maintenance. If that is down, it returns the one that it has
// saved: it will come back with those settings. Nothing confirms a pause then.
func (r *rewinding) latestReport(ctx context.Context) (status.Report, error) {
	var current report
	if err := r.fetchReport(ctx, &current); err == nil {
		return current.Report, nil
	}

	var saved status.Report
	if err := r.job.Store.Metadata.MaintenanceDocument(status.DocumentID).Load(ctx, &saved); err != nil {
		return status.Report{}, err
	}

	saved.PauseSeconds = 0
	return saved, nil
}

func (s *survey) isPaused() bool { return time.Now().Before(s.pauseEnd) }

// checkSurvey returns an error if the rewind is probably a mistake, or could not be undone.
func (r *rewinding) checkSurvey(found survey) error {
	keys := r.describe(r.job.Name)
	if found.keys == 0 {
		return fmt.Errorf("%s has no versions: check the name and the prefix, or %s", keys, copyAdvice)
	}
	if !found.hadObjects && !r.allowEmpty {
		return fmt.Errorf("%s had no object at %s, or all those versions are gone, so all keys would be hidden: "+
			"choose another time and check its zone, or %s, or add --allow-empty", keys, r.toText, copyAdvice)
	}

	if len(found.removals) == 0 || found.isPaused() || r.acceptRemovals || r.dryRun {
		return nil
	}
	return fmt.Errorf("nothing was changed, because a wrong rewind could become final: %s: %s",
		strings.Join(found.removals, "; "), removalAdvice)
}

const (
	copyAdvice    = `see "Keep a copy elsewhere" in docs/backups.md`
	removalAdvice = `turn that off, or run "gostore-admin pause" while maintenance is up, or add --accept-removals`
)

// announcePlan prints what the operator needs to know before the first change.
func (r *rewinding) announcePlan(found survey) error {
	r.result.DryRun = r.dryRun
	r.result.DefaultRetention = r.job.Bucket.DefaultRetention.String()
	r.result.Warnings = r.warnOfRemovals(found)

	first := "dry run: nothing is changed"
	if !r.dryRun {
		r.result.UndoTime = r.job.Began
		first = "to undo this: " + r.undoCommand(found)
	}

	lines := []string{first, "default retention of the new versions: " + r.result.DefaultRetention}
	lines = append(lines, asWarnings(r.result.Warnings)...)
	return r.announce(strings.Join(lines, "\n"))
}

// warnOfRemovals says what would go and when, and what stands in the way.
func (r *rewinding) warnOfRemovals(found survey) []string {
	if len(found.removals) == 0 {
		return []string{} // not null in JSON
	}

	warnings := slices.Clone(found.removals)
	if found.isPaused() {
		end := found.pauseEnd.UTC().Format(time.RFC3339)
		return append(warnings, "the pause of maintenance only delays that, and ends at "+end)
	}
	if !r.acceptRemovals {
		return append(warnings, "without --dry-run, this is refused: "+r.reword(removalAdvice))
	}
	return warnings
}

// undoCommand returns the shell command that rewinds this rewind.
func (r *rewinding) undoCommand(found survey) string {
	command := fmt.Sprintf("%s rewind %s --to %s", r.command(), r.job.Name, r.job.Began.Format(time.RFC3339Nano))
	if r.prefix != "" {
		command += " --prefix '" + strings.ReplaceAll(r.prefix, "'", `'\''`) + "'"
	}
	if !found.hasObjects {
		command += " --allow-empty"
	}
	return command
}
