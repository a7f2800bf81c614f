// Package usage keeps the counts of the buckets with a quota up to date, and warns before one is full.
package usage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/fresh"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/maintenance/space"
	"gostore/chapter12/tenants/quota"
	"gostore/common/metrics"
)

const (
	// maxPause is the pause between two counts while clients write, unless passes follow each other
	// faster.
	maxPause = 10 * time.Second
	// restPause is the pause while nothing changes. The API services need a count that is not outdated.
	restPause = quota.MaxCountAge / 2
)

// Worker counts the buckets with a quota whenever the metadata has changed, and publishes the
// counts. Its Latest and Warnings may be called while it runs.
type Worker struct {
	metadata *es.Client
	counter  *quota.Counter
	pause    time.Duration
	log      *slog.Logger
	changed  fresh.Signal

	// Only Follow uses these two.
	versions es.State
	uploads  es.State

	mu      sync.Mutex
	limits  quota.Limits
	count   quota.Count // the last that was published, or an empty one
	lastErr error
}

// NewWorker returns a Worker. passInterval is that of the collector.
func NewWorker(metadata *es.Client, passInterval time.Duration, log *slog.Logger) *Worker {
	return &Worker{
		metadata: metadata,
		counter:  quota.NewCounter(metadata),
		pause:    min(maxPause, passInterval),
		log:      log,
		count:    quota.Count{Began: time.Now()}, // the first count gets its minute too
	}
}

// Run counts until ctx is done.
func (w *Worker) Run(ctx context.Context) {
	for ctx.Err() == nil {
		changed := w.changed.Next()
		err := w.RunOnce(ctx)

		w.mu.Lock()
		isNewFailure := err != nil && w.lastErr == nil
		w.lastErr = err
		w.mu.Unlock()

		if isNewFailure && ctx.Err() == nil {
			w.log.Warn("cannot count the buckets with a quota, so the last count holds", "error", err)
		}
		task.Sleep(ctx, w.pause)

		switch {
		case err != nil:
		case w.hasLimits():
			fresh.Wait(ctx, changed, restPause-w.pause)
		default:
			fresh.Wait(ctx, changed, fresh.RestInterval)
		}
	}
}

// Follow causes a count if the index of the versions is in another state than at the last call. If
// there are quotas, it also asks whether uploads have grown, and assumes so if it does not know by
// the deadline. Only one goroutine may call it.
func (w *Worker) Follow(ctx context.Context, versions es.State, deadline time.Time) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	var uploads es.State
	if w.hasLimits() {
		uploads, _ = w.metadata.Uploads().State(ctx) // the count reports errors
	}

	isUnknown := ctx.Err() != nil
	if isUnknown || !versions.Equal(w.versions) || !uploads.Equal(w.uploads) {
		w.changed.Notify()
	}
	w.versions = versions
	w.uploads = uploads
}

func (w *Worker) hasLimits() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.limits) > 0
}

// RunOnce counts the buckets with a quota, if there are any.
func (w *Worker) RunOnce(ctx context.Context) error {
	var count quota.Count

	// "gostore-admin quota set" publishes a count of its bucket, which ours must not replace. So count
	// again if a bucket has got a quota meanwhile.
	for {
		limits, err := w.loadLimits(ctx)
		if err != nil {
			return err
		}
		if len(limits) == 0 {
			w.remember(quota.Count{Began: time.Now()})
			return nil
		}
		if count.Covers(limits) {
			break
		}

		count, err = w.counter.Count(ctx, limits)
		if err != nil {
			return err
		}
	}

	if err := count.Publish(ctx, w.metadata); err != nil {
		return err
	}
	w.remember(count)
	return nil
}

// loadLimits returns the quotas, and keeps them for the report.
func (w *Worker) loadLimits(ctx context.Context) (quota.Limits, error) {
	limits, err := quota.LoadLimits(ctx, w.metadata)
	if err != nil {
		return nil, err
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	w.limits = limits
	return limits, nil
}

func (w *Worker) remember(count quota.Count) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.count = count
}

// Latest returns the limit and the use of each bucket that was counted.
func (w *Worker) Latest() map[string]metrics.Quota {
	w.mu.Lock()
	defer w.mu.Unlock()

	quotas := map[string]metrics.Quota{}
	for bucket, limit := range w.limits {
		if used, ok := w.count.Bytes[bucket]; ok {
			quotas[bucket] = metrics.Quota{Limit: limit, Used: used}
		}
	}
	return quotas
}

// Warnings returns a line for each bucket that is close to its quota, and one if there is no recent
// count.
func (w *Worker) Warnings() []string {
	var warnings []string

	quotas := w.Latest()
	for _, bucket := range slices.Sorted(maps.Keys(quotas)) {
		use := quotas[bucket]
		if use.Percent() < space.ShortPercent {
			continue
		}

		warnings = append(warnings, fmt.Sprintf(
			`bucket %s uses %s of its quota of %s (%d %%): see "A bucket reaches its quota" in docs/operations.md`,
			bucket, humanize.IBytes(uint64(use.Used)), humanize.IBytes(uint64(use.Limit)), use.Percent()))
	}

	if problem := w.describeProblem(); problem != "" {
		warnings = append(warnings, problem)
	}
	return warnings
}

// describeProblem says why the quotas rest on an old count, or returns "".
func (w *Worker) describeProblem() string {
	w.mu.Lock()
	defer w.mu.Unlock()

	if errors.Is(w.lastErr, quota.ErrDamaged) {
		return fmt.Sprintf(`the quotas may not hold: %v: see "A bucket reaches its quota" in docs/operations.md`,
			w.lastErr)
	}

	age := time.Since(w.count.Began)
	if len(w.limits) == 0 || age <= quota.MaxCountAge {
		return ""
	}

	reason := "counting takes that long"
	if w.lastErr != nil {
		reason = w.lastErr.Error()
	}
	return fmt.Sprintf("the buckets with a quota have not been counted for %v, so the last count holds: %s",
		age.Truncate(time.Second), reason)
}
