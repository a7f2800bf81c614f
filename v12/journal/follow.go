package journal

import (
	"context"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/fresh"
)

// A round costs two dozen requests, even if it finds nothing. So the writer runs one only if the
// state of the index differs from that at the start of the last round. A round may itself write to
// the index. Then another one follows, which finds nothing.

// rounds returns the check that runs the rounds.
func (w *Writer) rounds() *fresh.Check {
	w.setUp.Do(func() { w.check = fresh.NewCheck(w.roundAndLog, interval) })
	return w.check
}

// Follow starts a round, unless the journal has all changes of an index in this state. asked is when
// the caller began to read the state. Follow does not wait.
func (w *Writer) Follow(index es.State, asked time.Time) {
	if !w.extendIfUnchanged(index, asked) {
		w.CheckSoon()
	}
}

// extendIfUnchanged reports whether the journal has all changes of an index. If so, the journal is
// complete up to asked.
func (w *Writer) extendIfUnchanged(index es.State, asked time.Time) bool {
	if !w.writing.TryLock() {
		return false // the round in progress may still fail
	}
	defer w.writing.Unlock()

	w.mu.Lock()
	defer w.mu.Unlock()

	if w.status.Err != nil || !w.status.isCurrent || !index.Equal(w.covered) {
		return false
	}
	if asked.After(w.status.Complete) {
		w.status.Complete = asked
	}
	return true
}

func (w *Writer) noteCovered(index es.State) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.covered = index
}

// CheckSoon starts a round, and does not wait for it.
func (w *Writer) CheckSoon() {
	w.rounds().Soon()
}

// Refresh brings Status up to date. Only a round looks at the disks.
func (w *Writer) Refresh(ctx context.Context) {
	w.rounds().Refresh(ctx, interval)
}

// IsWorking reports whether the last round of Run has succeeded.
func (w *Writer) IsWorking() bool {
	return w.rounds().Last() == nil
}
