package clock

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/chansync"
	"gostore/chapter12/maintenance/task"
	"gostore/common/httpd"
)

const (
	// interval is the pause between two comparisons.
	interval = 2 * time.Second
	// timeout is how long a comparison waits for the data services.
	timeout = 2 * time.Second
)

// dataServices is implemented by members.Members.
type dataServices interface {
	Live() ([]string, error)
	Map() *placement.Map
}

// Watcher keeps comparing this machine's clock with those of the data services. It is safe for
// concurrent use.
type Watcher struct {
	Steady *Steady

	dataServices dataServices
	date         DateFunc
	log          *slog.Logger

	comparing chansync.Mutex // one comparison at a time
	latest    atomic.Pointer[result]
	answered  atomic.Pointer[Comparison] // the latest one in which most data services have responded
}

// result is a comparison with its OwnOffset, so that requests need not compute that.
type result struct {
	Comparison
	ownOffset Offset
	isDecided bool // a majority has confirmed or contradicted our clock
	numAsked  int
}

// NewWatcher returns a watcher that has not compared the clocks yet.
func NewWatcher(dataServices dataServices, date DateFunc, log *slog.Logger) *Watcher {
	return &Watcher{Steady: NewSteady(), dataServices: dataServices, date: date, log: log}
}

// Run compares the clocks every few seconds, until ctx is done.
func (w *Watcher) Run(ctx context.Context) {
	for ctx.Err() == nil {
		w.Refresh(ctx)
		task.Sleep(ctx, interval)
	}
}

// Refresh compares the clocks now.
func (w *Watcher) Refresh(ctx context.Context) {
	w.comparing.Lock()
	defer w.comparing.Unlock()
	w.compare(ctx)
}

// Latest returns the latest comparison, or the zero value before the first. It never waits.
func (w *Watcher) Latest() Comparison {
	latest := w.latest.Load()
	if latest == nil {
		return Comparison{}
	}
	return latest.Comparison
}

// OwnOffset returns how far our clock is ahead, or 0 unless it is known to be wrong. That costs
// a reading of the clock. Only if the latest comparison is outdated, it waits for a new one.
func (w *Watcher) OwnOffset() Offset {
	return w.current().ownOffset
}

// current returns the latest result, or a new one if that is outdated.
func (w *Watcher) current() *result {
	if latest := w.latest.Load(); w.isCurrent(latest) {
		return latest
	}

	w.comparing.Lock()
	defer w.comparing.Unlock()

	if !w.isCurrent(w.latest.Load()) { // another caller may have been faster
		w.compare(context.Background()) // all callers share the result, so none may cancel it
	}
	return w.latest.Load()
}

// isCurrent reports whether a result, which may be nil, still says what we can know.
func (w *Watcher) isCurrent(r *result) bool {
	if r == nil {
		return false
	}
	if gain(r.Began, time.Now()).Abs() > maxDelay {
		return false // our clock has jumped, and perhaps those of the data services too
	}
	if r.isDecided {
		return true
	}

	live, _ := w.dataServices.Live() // just after a start, the list still grows
	return len(live) <= r.numAsked
}

// Check returns a 503 for clients while our clock is known to be wrong. It waits like OwnOffset.
func (w *Watcher) Check() error {
	return Refusal(w.OwnOffset())
}

// Problem is like Check, but never waits. So it may notice a jump a few seconds later.
func (w *Watcher) Problem() error {
	return Refusal(w.knownOffset())
}

// knownOffset is like OwnOffset, but never waits.
func (w *Watcher) knownOffset() Offset {
	latest := w.latest.Load()
	if latest == nil {
		return 0
	}
	return latest.ownOffset
}

// Refusal returns the 503 of an API service whose clock has this offset, or nil if that is 0.
func Refusal(ownOffset Offset) error {
	if ownOffset == 0 {
		return nil
	}
	return httpd.Unavailable("the clock of this API service is %v most data services, so it refuses writes: "+
		"use another API service, or correct the clock of its machine", ownOffset)
}

// compare replaces the latest result. The caller must hold comparing.
func (w *Watcher) compare(ctx context.Context) {
	asking, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	addresses, _ := w.dataServices.Live() // an incomplete list will do
	comparison := Compare(asking, addresses, w.date)
	if ctx.Err() != nil {
		return // a canceled comparison says nothing about the clocks
	}

	// Members that are down count too, or silence could turn a minority into a majority.
	members := w.dataServices.Map().Members()
	comparison.Voters = max(comparison.Voters, len(members))

	if len(comparison.Offsets) >= comparison.Majority() {
		w.answered.Store(&comparison)
	}
	if comparison.IsConfirmed() {
		w.Steady.AcceptIfEarlier(comparison.Began)
	}

	current := &result{Comparison: comparison, ownOffset: comparison.OwnOffset(), numAsked: len(addresses)}
	current.isDecided = comparison.IsConfirmed() || current.ownOffset != 0

	// Silence starts no refusal, and must not end one either. Otherwise a restart of one data service
	// would let versions with a wrong time in.
	previous := w.latest.Load()
	if !current.isDecided && previous != nil && comparison.shows(previous.ownOffset) {
		current.ownOffset = previous.ownOffset
	}

	w.latest.Store(current)
	w.logChange(previous, current)
}

// logChange logs when our clock goes wrong, and when that ends. previous may be nil.
func (w *Watcher) logChange(previous, current *result) {
	wasWrong := previous != nil && previous.ownOffset != 0
	isWrong := current.ownOffset != 0
	if isWrong && !wasWrong {
		w.log.Warn("most data services contradict the clock of this machine: correct it",
			"ahead", time.Duration(current.ownOffset).Round(time.Second))
	}
	if wasWrong && !isWrong {
		w.log.Info("the data services no longer contradict the clock of this machine")
	}
}
