package clock

import (
	"maps"
	"slices"
	"time"

	"gostore/common/httpd"
)

// A lock must neither end early nor begin in the past, even if this machine's clock is wrong by less
// than Tolerance. So it ends by a lower bound of the time, and begins by an upper bound. While the
// clocks agree to a few seconds, and the store has no Lag, both bounds are the time of our clock.

// resolution is how precisely a data service tells its time. It rounds down.
const resolution = time.Second

var errDisputed = httpd.Unavailable("the clocks of the store's machines disagree, so a new version cannot get " +
	"its retention: start the data services that are down, and correct the clocks")

// AtLeast returns a time that has certainly come, or the zero time unless most data services confirm
// our clock. It waits like Check.
func (w *Watcher) AtLeast() time.Time {
	comparison := w.continued().Comparison
	return comparison.AtLeast(time.Now())
}

// AtMost returns a time that has not passed yet. The error is a 503 if the clocks disagree, and no
// majority says that ours is right. It waits like Check.
func (w *Watcher) AtMost() (time.Time, error) {
	comparison := w.continued().Comparison
	now := time.Now()

	bound, err := comparison.AtMost(now)
	if err != nil {
		return time.Time{}, err
	}

	// In one round, only the data services that share our wrong clock may have responded.
	answered := w.answered.Load()
	if answered == nil {
		return bound, nil
	}
	earlierBound, err := answered.AtMost(now)
	if err != nil {
		return time.Time{}, err
	}
	return later(bound, earlierBound), nil
}

// AtLeast returns the time that our clock and most data services have reached, less their Lag, or
// the zero time if the comparison does not confirm our clock. now is a result of time.Now.
func (c Comparison) AtLeast(now time.Time) time.Time {
	if !c.IsConfirmed() {
		return time.Time{}
	}

	sorted := slices.Sorted(maps.Values(c.Offsets))
	reached := time.Duration(sorted[len(sorted)-c.Majority()])

	theirs := c.countTo(now).Add(min(reached+resolution, 0))
	return earlier(theirs, now.Round(0)).Add(-c.Lag())
}

// AtMost returns the time that neither our clock nor most data services have passed. now is a result
// of time.Now.
func (c Comparison) AtMost(now time.Time) (time.Time, error) {
	isContradicted := c.NumAgreeing() < len(c.Offsets)
	if isContradicted && !c.IsConfirmed() {
		return time.Time{}, errDisputed
	}
	if len(c.Offsets) == 0 {
		return now.Round(0), nil // nobody can tell
	}

	sorted := slices.Sorted(maps.Values(c.Offsets))
	count := min(c.Majority(), len(sorted))
	lead := time.Duration(sorted[count-1])

	theirs := c.countTo(now)
	if lead > timeout { // less may be only the delay of the response
		theirs = theirs.Add(lead + resolution)
	}
	return later(theirs, now.Round(0)), nil
}

// countTo returns what our wall clock would show now, if it had not jumped since the comparison.
func (c Comparison) countTo(now time.Time) time.Time {
	return c.Began.Round(0).Add(now.Sub(c.Began))
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
