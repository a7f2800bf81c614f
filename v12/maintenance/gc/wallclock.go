package gc

import (
	"context"
	"fmt"
	"time"

	"gostore/chapter12/maintenance/status"
	"gostore/chapter12/maintenance/task"
)

// Other processes note when an upload was used or a version was added, so only a wall clock can
// tell the age. If ours were a year ahead, everything would expire. So each pass first compares our
// clock with those of the data services.

const (
	// maxSkew is how much two clocks may differ and still agree.
	maxSkew = 15 * time.Minute
	// minAgreeing is how many data services must agree at least. Two may share this machine, and
	// its clock.
	minAgreeing = 3
)

// WallClock tells the time only if most data services confirm it. It is not safe for concurrent
// use.
type WallClock struct {
	Live func() ([]string, error)                                     // returns the addresses of the data services
	Date func(ctx context.Context, address string) (time.Time, error) // asks one of them for its time

	checkedAt time.Time // when the latest check began; zero if it has failed
}

// Now returns the time. It counts from the latest check with the monotonic clock, so a later jump
// has no effect. After a failed check it returns the zero time, at which nothing is old.
func (w *WallClock) Now() time.Time {
	if w.checkedAt.IsZero() {
		return time.Time{}
	}
	return w.checkedAt.Add(time.Since(w.checkedAt))
}

// check returns an error unless most of the live data services agree with this machine's clock, and
// at least minAgreeing do. The result decides whether Now tells the time.
func (w *WallClock) check(ctx context.Context) error {
	w.checkedAt = time.Time{}

	addresses, err := w.Live()
	if err != nil {
		return fmt.Errorf("cannot check the clock: %w", err)
	}

	now := time.Now()
	dates := task.FanOut(addresses, func(address string) (time.Time, error) {
		return w.Date(ctx, address)
	})

	agreeing := 0
	for _, date := range dates {
		if date.Sub(now).Abs() <= maxSkew {
			agreeing++
		}
	}

	majority := len(addresses)/2 + 1
	needed := max(majority, minAgreeing)
	if agreeing < needed {
		return fmt.Errorf("the clock says %s: %d data services agree and %d differ by more than %v, but %d must agree",
			now.UTC().Format(time.RFC3339), agreeing, len(dates)-agreeing, maxSkew, needed)
	}

	w.checkedAt = now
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

// CheckDownSince forgets since when data services have been down, if the clock is wrong or was
// wrong when the report was saved. Then each is expected back for the full DEAD_AGE again.
// Call CheckDownSince once, after loading the report. From then on the waits use the monotonic
// clock.
func (c *Collector) CheckDownSince(ctx context.Context) {
	wasRight := c.state.Get().ExpiryPaused == ""
	err := c.checkClock(ctx)
	if wasRight && err == nil {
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
