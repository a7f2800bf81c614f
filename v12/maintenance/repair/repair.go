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
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/health/status"
	"gostore/chapter12/internal/fresh"
	"gostore/chapter12/internal/task"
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

// Repairer makes repair passes. Run and RunOnce exclude each other; all other exported methods may be
// called while they run.
type Repairer struct {
	cfg      Config
	parts    Parts
	observer *observer
	executor *executor
	log      *slog.Logger

	maxQueued int // lower in tests
	bookmarks bookmarks

	lastCluster *clusterState // as the last pass saw it, even if that pass has failed
	countTook   time.Duration // by the last count
	wasPaused   bool          // a pause has kept the last pass from its jobs

	movesInterrupted bool // a repair has interrupted the last moves

	lastFinding atomic.Pointer[time.Time] // when a suspect last turned out to be damaged
	outdated    fresh.Signal              // a finding or a report has shown that the count is outdated

	// mu makes the fields below and the health in the report change together.
	mu             sync.Mutex
	countedCluster *clusterState // that the health was counted on; nil before the first count
	maxCountAge    time.Duration // after which that count is overdue
	progress       progress
}

// New returns a Repairer.
func New(cfg Config, parts Parts, log *slog.Logger) *Repairer {
	return &Repairer{
		cfg:       cfg,
		parts:     parts,
		observer:  newObserver(cfg, parts),
		executor:  newExecutor(cfg, parts, log),
		log:       log,
		maxQueued: maxQueued,
	}
}

// Run makes passes until ctx is done: every few minutes, and immediately after a change or a scan.
// The end of a pause or of a recovery also starts one.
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
		return wait // look again soon: a disk may get space
	}

	// A long count may mean a slow moment, and not a large store. So the wait at most doubles.
	limit := max(wait, healthySpacing*retryPause, 2*waited)
	return min(healthySpacing*wait, limit)
}

// regularSpacing returns the time between two counts while jobs are running and nothing else
// happens. The jobs need no further count, so a large store counts no more often than when idle.
func (r *Repairer) regularSpacing() time.Duration {
	shortest := countSpacing * r.countTook
	whenIdle := min(healthySpacing*shortest, r.cfg.MaxInterval)
	return max(shortest, whenIdle)
}

// awaitNextPass returns after wait, or earlier if a pass is due or ctx is done. scansBefore is how
// many scans had ended before the last pass, and passErr is the result of that pass.
func (r *Repairer) awaitNextPass(ctx context.Context, wait time.Duration, scansBefore int64, passErr error) {
	if passErr != nil {
		wait = max(retryPause, r.countTook) // nothing is repaired until a count succeeds
	}
	due := time.Now().Add(min(wait, r.cfg.MaxInterval))
	earliest := time.Now().Add(countSpacing * r.countTook) // degraded writes may never stop

	interval := min(time.Second, r.cfg.MaxInterval)
	task.Sleep(ctx, interval)

	for ctx.Err() == nil && time.Now().Before(due) {
		news := r.nextNews()
		isDoubted := passErr == nil && r.isDoubted(r.parts.State.Get().Counted)

		if r.parts.State.Get().Scans != scansBefore {
			return
		}
		if r.observer.hasChanged(ctx, r.lastCluster) || r.observer.hasWaitEnded(r.lastCluster) {
			return
		}
		if isDoubted && time.Now().After(earliest) {
			return
		}
		if passErr == nil && r.isCountOverdue() { // the clock has jumped, or the machine has slept
			return
		}
		if r.mayResume(ctx, passErr) {
			return
		}

		task.Sleep(ctx, interval)

		// In these cases, a pass may become due without any news.
		hasFault := passErr != nil || !r.lastCluster.allRespond() || r.lastCluster.unreadable.Any()
		mustPoll := hasFault || isDoubted || r.wasPaused
		if !mustPoll {
			news.await(ctx, min(time.Until(due), fresh.RestInterval))
		}
	}
}

// news has a channel for each kind of event that may make a pass due.
type news struct {
	dataServices <-chan struct{}
	apiServices  <-chan struct{}
	unreadable   <-chan struct{}
	state        <-chan struct{}
	outdated     <-chan struct{}
}

func (r *Repairer) nextNews() news {
	return news{
		dataServices: r.parts.DataServices.Changed(),
		apiServices:  r.parts.APIServices.Alerted(),
		unreadable:   r.parts.Notices.Unreadable(),
		state:        r.parts.State.Changed(),
		outdated:     r.outdated.Next(),
	}
}

// await returns after an event, after limit, or when ctx is done.
func (n news) await(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	select {
	case <-n.dataServices:
	case <-n.apiServices:
	case <-n.unreadable:
	case <-n.state:
	case <-n.outdated:
	case <-ctx.Done():
	}
}

// mayResume reports whether the last pass has stopped for an operator's pause that is over now, or
// for lost metadata that is recovered now.
func (r *Repairer) mayResume(ctx context.Context, passErr error) bool {
	if errors.Is(passErr, es.ErrLost) {
		err := r.parts.Metadata.Ready(ctx)
		return err == nil
	}
	if passErr != nil {
		return false
	}
	return r.wasPaused && r.parts.Commands.PauseLeft() == 0
}
