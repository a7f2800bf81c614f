// Package fresh checks a fact when something depends on it, not on a timer. A caller says how old
// the result may be. It gets the last one if that is young enough, and otherwise waits for a new
// one. So a busy store checks about once in that time, and an idle one once a minute.
//
// The age of a result counts from the start of its check, because a slow response is already old
// when it arrives.
package fresh

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// RestInterval is how often a fact is checked while nothing depends on it.
	RestInterval = time.Minute

	// slowFailure is how long a check must take to fail before we assume that it has timed out.
	slowFailure = time.Second
)

var (
	errNotChecked = errors.New("the first check has not ended yet")
	errStopped    = errors.New("the program is stopping")
)

// Check runs a function on demand, one call at a time. The function stores what it finds. Check is
// safe for concurrent use.
type Check struct {
	do         func(context.Context) error
	retryPause time.Duration

	wake    chan struct{} // tells Run that due has changed
	stopped chan struct{} // closed when Run has returned

	mu      sync.Mutex
	last    *round // has ended
	running *round // or nil
	next    *round // has not begun
	due     time.Time
}

// round is one call of the function.
type round struct {
	began time.Time
	ended time.Time
	done  chan struct{} // closed when err is set
	err   error
}

// NewCheck returns a check that calls do. After an error it calls do again after retryPause, so that
// the end of a fault is noticed. Nothing happens until Run is called.
func NewCheck(do func(context.Context) error, retryPause time.Duration) *Check {
	return &Check{
		do:         do,
		retryPause: retryPause,
		wake:       make(chan struct{}, 1),
		stopped:    make(chan struct{}),
		last:       &round{err: errNotChecked},
		next:       newRound(),
	}
}

// Await returns the result of a check that began at most maxAge ago. With 0, that check begins after
// the call. Concurrent callers share one check, which goes on even if their contexts end. If an
// older check times out meanwhile, Await returns that error.
func (c *Check) Await(ctx context.Context, maxAge time.Duration) error {
	r, hasEnded := c.choose(maxAge)
	if hasEnded {
		return r.err
	}

	select {
	case <-r.done:
		return r.err
	case <-c.stopped:
		return errStopped
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// choose returns the earliest round that is young enough, and makes sure that it runs.
func (c *Check) choose(maxAge time.Duration) (r *round, hasEnded bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.last.age() < maxAge {
		c.beginEarly(maxAge)
		return c.last, true
	}
	if c.running != nil && c.running.age() < maxAge {
		return c.running, false
	}

	c.schedule(0)
	return c.next, false
}

// beginEarly starts the next check before the last one is too old, so that a busy store never waits.
// The caller must hold mu.
func (c *Check) beginEarly(maxAge time.Duration) {
	if c.running == nil && c.last.age() > maxAge*3/4 {
		c.schedule(0)
	}
}

// Continue is for a caller that asks again and again, such as for each read of a body. It keeps the
// checks going, and waits like Refresh only if they have rested for maxAge. With Await, a check that
// takes longer than maxAge would delay every single call.
func (c *Check) Continue(ctx context.Context, maxAge time.Duration) {
	if c.hasRested(maxAge) {
		c.Refresh(ctx, maxAge)
	}
}

// hasRested reports whether no check was running for a time, just now or before the one that is.
// Otherwise it starts the next one if that is due.
func (c *Check) hasRested(pause time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	resumed := time.Now()
	if c.running != nil {
		resumed = c.running.began
	}
	if elapsed(c.last.ended, resumed) >= pause {
		return true
	}

	c.beginEarly(pause)
	return false
}

// Refresh is like Await, for a caller that can go on with older findings. It does not wait while the
// check fails: then the check is being repeated anyway, and may hang.
func (c *Check) Refresh(ctx context.Context, maxAge time.Duration) {
	if err := c.Last(); err == nil || errors.Is(err, errNotChecked) {
		_ = c.Await(ctx, maxAge) // the function has stored the result
	}
}

// Last returns the result of the last check, however old, or an error before the first.
func (c *Check) Last() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last.err
}

// Soon starts a check, now or after the one that is running. It does not wait.
func (c *Check) Soon() {
	c.Within(0)
}

// Within makes the next check begin after delay at the latest. It does not wait.
func (c *Check) Within(delay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.schedule(delay)
}

// schedule is Within for a caller that holds mu.
func (c *Check) schedule(delay time.Duration) {
	due := time.Now().Add(delay)
	if !due.Before(c.due) {
		return
	}
	c.due = due

	select {
	case c.wake <- struct{}{}:
	default: // Run has been told already
	}
}

// Run makes the first check immediately, and all others when they are due, until ctx is done. Call
// it only once.
func (c *Check) Run(ctx context.Context) {
	defer close(c.stopped)

	for ctx.Err() == nil {
		if pause := c.untilDue(); pause > 0 {
			Wait(ctx, c.wake, pause)
			continue
		}

		c.begin()
		c.end(c.do(ctx))
	}
}

func (c *Check) untilDue() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Until(c.due)
}

func (c *Check) begin() {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.running = c.next
	c.running.began = time.Now()
	c.next = newRound()
	c.due = c.running.began.Add(RestInterval)
}

func (c *Check) end(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.last = c.running
	c.running = nil
	c.last.finish(err)
	if err == nil {
		return
	}

	// Callers that came during a timeout must not wait for a second one.
	if c.last.age() > slowFailure {
		c.next.finish(err)
		c.next = newRound()
	}
	c.schedule(c.retryPause)
}

func newRound() *round {
	return &round{done: make(chan struct{})}
}

func (r *round) finish(err error) {
	r.ended = time.Now()
	r.err = err
	close(r.done)
}

func (r *round) age() time.Duration {
	return elapsed(r.began, time.Now())
}

// elapsed asks both clocks, because the monotonic one stops while the machine is suspended.
func elapsed(from, to time.Time) time.Duration {
	onWallClock := to.Round(0).Sub(from) // Round(0) strips the monotonic reading
	return max(to.Sub(from), onWallClock)
}
