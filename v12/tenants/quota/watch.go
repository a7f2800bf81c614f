package quota

import (
	"context"
	"errors"
	"time"
)

// MaxAge is how old the limits and the count may be before a write reads them again.
const MaxAge = time.Second

// Run reads the limits and the count whenever they are needed, until ctx is done. While it cannot
// read them, the last ones hold.
func (l *Ledger) Run(ctx context.Context) {
	l.check.Run(ctx)
}

// reload reads the limits and the count, and logs once if they are damaged.
func (l *Ledger) reload(ctx context.Context) error {
	next, err := l.update(ctx, l.lastPoll)
	if err == nil {
		l.lastPoll = next
	}

	// A count replaces the writes that ended before it began. Only frequent polls tell when that was.
	if l.hasUncountedWrites() {
		l.check.Within(MaxAge)
	}

	if errors.Is(err, ErrDamaged) && !errors.Is(l.check.Last(), ErrDamaged) {
		l.log.Error("cannot read the quotas, so the last known ones hold", "error", err)
	}
	return err
}

// refresh reads the limits and the count, unless they are young enough.
func (l *Ledger) refresh(ctx context.Context) error {
	if l.knowsLimits() {
		l.check.Refresh(ctx, MaxAge) // after an error, the last ones hold
		return context.Cause(ctx)
	}

	err := l.check.Await(ctx, 0)
	if l.knowsLimits() {
		return nil // a missing count stops no write
	}
	return err
}

func (l *Ledger) knowsLimits() bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.accounts != nil
}

// hasUncountedWrites reports whether a write is running, or not yet part of a count.
func (l *Ledger) hasUncountedWrites() bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, account := range l.accounts {
		if account.claimed > 0 || account.written.total > 0 {
			return true
		}
	}
	return false
}

// poll is one successful reading of the limits and the count.
type poll struct {
	began time.Time
	count Count
}

// update reads the limits, and the count if there are any. last is the poll before this one, or the
// zero value.
func (l *Ledger) update(ctx context.Context, last poll) (poll, error) {
	next := poll{began: time.Now()}

	limits, err := LoadLimits(ctx, l.metadata)
	if errors.Is(err, ErrDamaged) && !l.knowsLimits() {
		l.apply(Limits{}, Count{}, time.Time{}) // one damaged document must not stop all backups
	}
	if err != nil {
		return poll{}, err
	}

	if len(limits) > 0 {
		next.count, err = LoadCount(ctx, l.metadata)
	}

	// A new limit holds even if the count cannot be read.
	l.apply(limits, next.count, next.count.beganByOurClock(last, time.Now()))
	return next, err
}

// beganByOurClock returns when a count that has just been read began. The clock of maintenance may
// differ from ours by minutes. But the count has ended by now, and was not there at the last poll.
// So a wrong clock shifts the result by no more than the time between two polls.
//
// It returns the zero time if the count is not new.
func (c Count) beganByOurClock(last poll, now time.Time) time.Time {
	if c.Began.Equal(last.count.Began) {
		return time.Time{}
	}

	sinceEnd := now.Sub(c.Began.Add(c.Took))
	sinceEnd = max(sinceEnd, 0)
	sinceEnd = min(sinceEnd, now.Sub(last.began))
	return now.Add(-sinceEnd).Add(-c.Took)
}

// apply takes over the limits, and a count unless began is zero.
func (l *Ledger) apply(limits Limits, count Count, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()

	accounts := map[string]*account{}
	for bucket, limit := range limits {
		current := l.accounts[bucket]
		if current == nil {
			current = &account{}
		}
		current.limit = limit
		accounts[bucket] = current

		counted, isCounted := count.Bytes[bucket]
		if isCounted && began.After(current.countBegan) {
			current.counted = counted
			current.countBegan = began
			current.countRead = time.Now()
			current.written.forgetBefore(began)
		}
	}
	l.accounts = accounts
}
