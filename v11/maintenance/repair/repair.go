// Package repair keeps every blob as safe as promised.
//
// A repair pass compares the shards that the data services hold with the blobs that the metadata
// refers to, and asks package plan about each blob. This is called the count. The answers become
// the health in the report, and the jobs of the executor. The Scrubber finds corrupt files for the
// next pass.
//
// The garbage collector makes passes of its own, because a repair must not wait until a million
// unreferenced blobs are removed.
package repair

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"gostore/chapter11/maintenance/status"
	"gostore/chapter11/maintenance/task"
)

const (
	// retryPause is the pause before a failed pass or scan is tried again.
	retryPause = 10 * time.Second
	// countSpacing keeps a large store from being counted all the time: unless something changes,
	// the next count waits this many times as long as the last one took.
	countSpacing = 10
	// healthySpacing is how many times longer that wait becomes if no blob has a problem.
	healthySpacing = 12
)

// Config has the settings of a Repairer.
type Config struct {
	MaxInterval time.Duration // the longest wait between two passes
	DeadAge     time.Duration // how long to wait for a data service that is down
	RepairRate  int64         // bytes per second and data service
	MoveRate    int64         // bytes per second and data service
}

// Repairer makes repair passes. Only Report and ServeReport may be called while it runs.
type Repairer struct {
	cfg      Config
	parts    Parts
	observer *observer
	executor *executor
	log      *slog.Logger

	lastCluster *clusterState // as the last pass saw it, even if that pass has failed
	countTook   time.Duration // by the last count

	movesInterrupted bool // a repair has interrupted the last moves

	// mu makes countedCluster and the health in the report change together.
	mu             sync.Mutex
	countedCluster *clusterState // that the health was counted on; nil before the first count
}

// New returns a Repairer.
func New(cfg Config, parts Parts, log *slog.Logger) *Repairer {
	return &Repairer{
		cfg:      cfg,
		parts:    parts,
		observer: newObserver(cfg, parts),
		executor: newExecutor(cfg, parts, log),
		log:      log,
	}
}

// Run makes passes until ctx is done: every few minutes, and immediately after a change or a scan.
func (r *Repairer) Run(ctx context.Context) {
	var waited time.Duration
	for ctx.Err() == nil {
		scansBefore := r.parts.State.Get().Scans
		err := r.RunOnce(ctx)

		ended := time.Now()
		r.awaitNextPass(ctx, r.idleWait(waited), scansBefore, err)
		waited = time.Since(ended)
	}
}

// RunOnce makes passes until one changes nothing, or fails.
func (r *Repairer) RunOnce(ctx context.Context) error {
	for {
		// A new data service must be in the map of the store's members. The syncs in the background
		// report errors.
		_ = r.parts.DataServices.Sync(ctx)

		changesBefore := r.executor.changes.Load()
		if err := r.pass(ctx); err != nil {
			r.noteStopped(ctx, err)
			return err
		}

		if r.executor.changes.Load() == changesBefore {
			return nil
		}
	}
}

// noteStopped logs and reports why a count has failed, unless it was canceled.
func (r *Repairer) noteStopped(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}

	r.log.Warn("repair pass stopped", "error", err)
	r.parts.State.Update(func(report *status.Report) { report.CountStopped = err.Error() })
}

// idleWait returns the time until the next pass, if the last one has left nothing that it could do.
// waited is the time between the last two.
func (r *Repairer) idleWait(waited time.Duration) time.Duration {
	wait := max(retryPause, countSpacing*r.countTook)
	if len(r.parts.State.Get().Problems) > 0 {
		return wait // look again soon: a disk may get space, or DEAD_AGE may end
	}

	// A long count may mean a slow moment, and not a large store. So the wait at most doubles.
	limit := max(wait, healthySpacing*retryPause, 2*waited)
	return min(healthySpacing*wait, limit)
}

// awaitNextPass returns after wait, or earlier if a pass is due or ctx is done. scansBefore is how
// many scans had ended before the last pass, and passErr is the result of that pass.
func (r *Repairer) awaitNextPass(ctx context.Context, wait time.Duration, scansBefore int64, passErr error) {
	if passErr != nil {
		wait = max(retryPause, countSpacing*r.countTook) // nothing is repaired until a count succeeds
	}
	due := time.Now().Add(min(wait, r.cfg.MaxInterval))

	for ctx.Err() == nil && time.Now().Before(due) {
		task.Sleep(ctx, min(time.Second, r.cfg.MaxInterval))

		if r.parts.State.Get().Scans != scansBefore {
			return
		}
		if r.observer.hasChanged(ctx, r.lastCluster) {
			return
		}
	}
}
