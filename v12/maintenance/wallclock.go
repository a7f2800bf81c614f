package main

import (
	"context"
	"fmt"
	"time"
)

// Other processes note when an upload was used or a version was added, so only a wall clock can tell the age. If ours
// were a year ahead, everything would expire. So each pass first compares it with those of the data services.

const (
	// maxSkew is how much two clocks may differ and still agree.
	maxSkew = 15 * time.Minute
	// minAgreeing is how many data services must agree at least. Two may share this machine, and its clock.
	minAgreeing = 3
)

// wallClock tells the time only if most data services confirm it. It is not safe for concurrent use.
type wallClock struct {
	live func() ([]string, error)
	date func(ctx context.Context, address string) (time.Time, error)

	confirmed time.Time // by the latest check; zero if that has failed
}

// check compares the clock with those of the live data services.
func (w *wallClock) check(ctx context.Context) error {
	w.confirmed = time.Time{}
	addresses, err := w.live()
	if err != nil {
		return fmt.Errorf("cannot check the clock: %w", err)
	}
	now, agreeing := time.Now(), 0
	dates := askAll(addresses, func(address string) (time.Time, error) { return w.date(ctx, address) })
	for _, date := range dates {
		if date.Sub(now).Abs() <= maxSkew {
			agreeing++
		}
	}
	if needed := max(len(addresses)/2+1, minAgreeing); agreeing < needed {
		return fmt.Errorf("the clock says %s: %d data services agree and %d differ by more than %v, but %d must agree",
			now.UTC().Format(time.RFC3339), agreeing, len(dates)-agreeing, maxSkew, needed)
	}
	w.confirmed = now
	return nil
}

// now returns the time. It counts from the check with the monotonic clock, so a later jump has no effect. After a
// failed check it returns the zero time, at which nothing is old.
func (w *wallClock) now() time.Time {
	if w.confirmed.IsZero() {
		return time.Time{}
	}
	return w.confirmed.Add(time.Since(w.confirmed))
}

// checkClock checks the clock, and reports the result. The error wraps errRemain.
func (c *collector) checkClock(ctx context.Context) error {
	err := c.clock.check(ctx)
	if err == nil {
		c.state.update(func(r *report) { r.ExpiryPaused = "" })
		return nil
	}
	c.log.Warn("nothing expires by age", "error", err)
	c.state.update(func(r *report) { r.ExpiryPaused = err.Error() })
	return fmt.Errorf("%w: nothing expires by age: %w", errRemain, err)
}

// checkDownSince starts the waits for DEAD_AGE again if the clock is wrong, or was wrong when the report was saved.
// Call it once, after loading the report. From then on the waits use the monotonic clock.
func (c *collector) checkDownSince(ctx context.Context) {
	if wasRight := c.state.get().ExpiryPaused == ""; c.checkClock(ctx) == nil && wasRight {
		return
	}
	c.state.update(func(r *report) {
		known := map[string]*time.Time{}
		for address := range r.DownSince {
			known[address] = nil // noteUp sets the time
		}
		r.DownSince = known
	})
}
