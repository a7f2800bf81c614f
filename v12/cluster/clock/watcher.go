package clock

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gostore/chapter12/internal/fresh"
	"gostore/common/httpd"
)

const (
	// maxAge is how long a comparison counts.
	maxAge = 2 * time.Second
	// timeout is how long a comparison waits for the data services.
	timeout = 2 * time.Second
)

var errUnconfirmed = errors.New("too few data services confirm the time")

// Watcher compares this machine's clock with those of the data services, whenever the last
// comparison is too old. It is safe for concurrent use.
type Watcher struct {
	// Grace is how long a comparison waits for the other data services, once a majority has confirmed
	// our clock. Lower it before Run if requests wait for comparisons.
	Grace time.Duration

	dataServices DataServices
	date         DateFunc
	log          *slog.Logger

	check    *fresh.Check
	compared fresh.Signal
	latest   atomic.Pointer[result]
	answered atomic.Pointer[Comparison] // the latest one in which most data services have responded
}

// result is a comparison with its OwnOffset, so that requests need not compute that.
type result struct {
	Comparison
	ownOffset Offset
	isDecided bool // a majority has confirmed or contradicted our clock
}

// NewWatcher returns a watcher that has not compared the clocks yet. The methods that wait for a
// comparison need Run.
func NewWatcher(dataServices DataServices, date DateFunc, log *slog.Logger) *Watcher {
	w := &Watcher{Grace: timeout, dataServices: dataServices, date: date, log: log}
	w.check = fresh.NewCheck(w.compare, maxAge)
	w.latest.Store(&result{})
	return w
}

// Run makes the comparisons, until ctx is done.
func (w *Watcher) Run(ctx context.Context) {
	w.check.Run(ctx)
}

// Refresh brings Latest and Problem up to date.
func (w *Watcher) Refresh(ctx context.Context) {
	if w.isValid(w.latest.Load()) {
		w.check.Refresh(ctx, maxAge)
	} else {
		_ = w.check.Await(ctx, 0) // the result says more than the error
	}
}

// NoticeJump starts a comparison if our clock has jumped since the last one. It does not wait.
func (w *Watcher) NoticeJump() {
	if w.latest.Load().hasJumped() {
		w.check.Soon()
	}
}

// Compared returns a channel that is closed after the next comparison.
func (w *Watcher) Compared() <-chan struct{} {
	return w.compared.Next()
}

// Latest returns the latest comparison, or the zero value before the first. It never waits.
func (w *Watcher) Latest() Comparison {
	return w.latest.Load().Comparison
}

// OwnOffset returns how far our clock is ahead, or 0 unless it is known to be wrong. That costs
// a reading of the clock. It waits for a comparison only after a pause, or a jump.
func (w *Watcher) OwnOffset() Offset {
	return w.continued().ownOffset
}

// current returns the latest result, or a new one if that is older than age, or no longer valid.
func (w *Watcher) current(age time.Duration) *result {
	if !w.isValid(w.latest.Load()) {
		age = 0
	}

	_ = w.check.Await(context.Background(), age) // the result says more than the error
	return w.latest.Load()
}

// isValid reports whether a result still says what we can know, apart from its age.
func (w *Watcher) isValid(r *result) bool {
	if r.Began.IsZero() || r.hasJumped() { // the clocks of the data services may have jumped too
		return false
	}
	if r.isDecided {
		return true
	}

	live, _ := w.dataServices.Live() // just after a start, the list still grows
	return len(live) <= r.numAsked
}

// hasJumped reports whether our clock has jumped since the comparison.
func (r *result) hasJumped() bool {
	return gain(r.Began, time.Now()).Abs() > maxDelay
}

// gain returns how much more time has passed on the wall clock than on the monotonic clock, between
// two results of time.Now.
func gain(from, to time.Time) time.Duration {
	onWallClock := to.Round(0).Sub(from) // Round(0) strips the monotonic reading
	return onWallClock - to.Sub(from)
}

// continued is like current, for callers that ask for each request, or each of many versions.
func (w *Watcher) continued() *result {
	if !w.isValid(w.latest.Load()) {
		return w.current(maxAge)
	}

	w.check.Continue(context.Background(), maxAge)
	return w.latest.Load()
}

// Check returns a 503 for clients while our clock is known to be wrong. It waits like OwnOffset.
func (w *Watcher) Check() error {
	return Refusal(w.OwnOffset())
}

// Ready is like Check, for a health check. It accepts the comparison of an idle store.
func (w *Watcher) Ready() error {
	return Refusal(w.current(fresh.RestInterval).ownOffset)
}

// Problem is like Check, but never waits. It calls NoticeJump, so that an idle API service compares
// the clocks at its next heartbeat.
func (w *Watcher) Problem() error {
	w.NoticeJump()
	return Refusal(w.KnownOffset())
}

// KnownOffset is like OwnOffset, but never waits.
func (w *Watcher) KnownOffset() Offset {
	return w.latest.Load().ownOffset
}

// Refusal returns the 503 of an API service whose clock has this offset, or nil if that is 0.
func Refusal(ownOffset Offset) error {
	if ownOffset == 0 {
		return nil
	}
	return httpd.Unavailable("the clock of this API service is %v most data services, so it refuses writes: "+
		"use another API service, or correct the clock of its machine", ownOffset)
}

// compare replaces the latest result. It returns an error unless our clock is confirmed.
func (w *Watcher) compare(ctx context.Context) error {
	comparison := w.ask(ctx)
	if err := ctx.Err(); err != nil {
		return err // a canceled comparison says nothing about the clocks
	}

	if len(comparison.Offsets) >= comparison.Majority() {
		w.answered.Store(&comparison)
	}

	current := &result{Comparison: comparison, ownOffset: comparison.OwnOffset()}
	current.isDecided = comparison.IsConfirmed() || current.ownOffset != 0

	// Silence starts no refusal, and must not end one either. Otherwise a restart of one data service
	// would let versions with a wrong time in.
	previous := w.latest.Load()
	if !current.isDecided && comparison.shows(previous.ownOffset) {
		current.ownOffset = previous.ownOffset
	}

	w.latest.Store(current)
	w.logChange(previous, current)
	w.compared.Notify()

	if !comparison.IsConfirmed() {
		return errUnconfirmed
	}
	return nil
}

// ask makes a comparison, within timeout and Grace.
func (w *Watcher) ask(ctx context.Context) Comparison {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	giveUp := time.AfterFunc(timeout, cancel)
	defer giveUp.Stop()

	startGrace := sync.OnceFunc(func() { giveUp.Reset(w.Grace) })
	return compareUntil(ctx, w.dataServices, w.date, startGrace)
}

// logChange logs when our clock goes wrong, and when that ends.
func (w *Watcher) logChange(previous, current *result) {
	wasWrong := previous.ownOffset != 0
	isWrong := current.ownOffset != 0
	if isWrong && !wasWrong {
		w.log.Warn("most data services contradict the clock of this machine: correct it",
			"ahead", time.Duration(current.ownOffset).Round(time.Second))
	}
	if wasWrong && !isWrong {
		w.log.Info("the data services no longer contradict the clock of this machine")
	}
}
