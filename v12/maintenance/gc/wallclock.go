package gc

import (
	"context"
	"fmt"
	"time"

	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/health/status"
)

// Other processes note when an upload was used or a version was added, so only a wall clock can
// tell the age. If ours were a year ahead, everything would expire. So each pass first compares our
// clock with those of the data services. They may share our machine, and jump with our clock. So
// ages also leave out the time that they have not seen pass: see clock.Steady.

// WallClock tells the time only if most data services confirm it. It is not safe for concurrent
// use.
type WallClock struct {
	DataServices clock.DataServices
	Date         clock.DateFunc

	checkedAt time.Time // when the latest check began; zero if it has failed
	steadyAt  time.Time // the same moment, in the store's time
}

// Now returns the time that decides whether something is old. It counts from the latest check with
// the monotonic clock, so a later jump ahead has no effect. After a failed check it returns the
// zero time, at which nothing is old.
func (w *WallClock) Now() time.Time {
	if w.checkedAt.IsZero() {
		return time.Time{}
	}

	counted := w.steadyAt.Add(time.Since(w.checkedAt))
	if now := time.Now(); now.Before(counted) {
		return now // the clock has gone back, and new versions may have that time
	}
	return counted
}

// Stamp returns the time to store. That is the wall clock's, unless it has gone back since the
// latest check: with too early a time, things would expire too soon.
func (w *WallClock) Stamp() time.Time {
	now := time.Now()
	if w.checkedAt.IsZero() {
		return now
	}

	counted := w.checkedAt.Round(0).Add(now.Sub(w.checkedAt))
	if now.Before(counted) {
		return counted
	}
	return now
}

// check returns an error unless most data services agree with this machine's clock. The
// result decides whether Now tells the time.
func (w *WallClock) check(ctx context.Context) error {
	w.checkedAt = time.Time{}
	w.steadyAt = time.Time{}

	if _, err := w.DataServices.Live(); err != nil {
		return fmt.Errorf("cannot check the clock: %w", err)
	}

	comparison := clock.Compare(ctx, w.DataServices, w.Date)
	if !comparison.IsConfirmed() {
		agreeing := comparison.NumAgreeing()
		differing := len(comparison.Offsets) - agreeing
		return fmt.Errorf("the clock says %s: %d data services agree and %d differ by more than %v, but %d must agree",
			comparison.Began.UTC().Format(time.RFC3339), agreeing, differing, clock.Tolerance, comparison.Majority())
	}

	w.checkedAt = comparison.Began
	w.steadyAt = comparison.Began.Round(0).Add(-comparison.Lag())
	return nil
}

// checkClock checks the wall clock, and puts the result into the report. An error wraps
// errGarbageRemains, because the rest of the pass can go on, unless ctx is done.
func (c *Collector) checkClock(ctx context.Context) error {
	err := c.clock.check(ctx)
	if ctx.Err() != nil { // a canceled check says nothing about the clock
		return ctx.Err()
	}
	if err != nil {
		c.log.Warn("nothing expires by age", "error", err)
		c.state.Update(func(r *status.Report) { r.ExpiryPaused = err.Error() })
		return fmt.Errorf("%w: nothing expires by age: %w", errGarbageRemains, err)
	}

	c.state.Update(func(r *status.Report) { r.ExpiryPaused = "" })
	return nil
}

// CheckDownSince forgets since when data services have been down, if the clock is wrong, was wrong
// when the report was saved, or is ahead of the store's time. Then each is expected back for the
// full DEAD_AGE again. Call CheckDownSince once, after loading the report. From then on the waits
// use the monotonic clock.
func (c *Collector) CheckDownSince(ctx context.Context) {
	wasRight := c.state.Get().ExpiryPaused == ""
	err := c.checkClock(ctx)
	isBehind := c.clock.steadyAt.Before(c.clock.checkedAt)
	if wasRight && err == nil && !isBehind {
		return
	}

	c.state.Update(func(r *status.Report) {
		downSince := map[string]*time.Time{}
		for address := range r.DownSince {
			downSince[address] = nil // the next count sets the time, if it is still down
		}
		r.DownSince = downSince
	})
}
