package status

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/chansync"
	"gostore/chapter12/internal/fresh"
	"gostore/chapter12/internal/task"
)

// DocumentID is the ID of the saved report, in the index of maintenance.
const DocumentID = "report"

const saveInterval = 2 * time.Second

// State holds the report in memory and saves it in Elasticsearch, so that counters and scans
// continue after a restart. It is safe for concurrent use once Load has returned.
type State struct {
	log     *slog.Logger
	changed fresh.Signal

	saving   chansync.Mutex // one Save at a time
	document document

	mu      sync.Mutex
	report  Report
	unsaved bool // the report has changed since it was saved
}

// document is implemented by es.Document.
type document interface {
	Load(ctx context.Context, v any) error
	Save(ctx context.Context, v any) error
}

// NewState returns a state with an empty report, to be saved in document.
func NewState(document document, log *slog.Logger) *State {
	return &State{document: document, log: log}
}

// Get returns the current report. The caller must not modify its slices and maps.
func (s *State) Get() Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.report
}

// Update changes the report. change must replace slices and maps instead of modifying them, because
// callers of Get may still be reading the old ones.
func (s *State) Update(change func(r *Report)) {
	s.mu.Lock()
	defer s.mu.Unlock()

	change(&s.report)
	s.unsaved = true
	s.changed.Notify()
}

// Changed returns a channel that the next Update closes.
func (s *State) Changed() <-chan struct{} {
	return s.changed.Next()
}

// Load replaces the report by the saved one, if there is one. It keeps the health (how safe the
// blobs are), because only what this process has counted is known to be current.
func (s *State) Load(ctx context.Context) error {
	var saved *Report
	if err := s.document.Load(ctx, &saved); err != nil {
		return err
	}
	if saved == nil {
		return nil
	}

	// A wrong clock may have saved a time in the future. The next scan must not wait for it.
	saved.LastPass = notAfterNow(saved.LastPass)
	saved.OrphansCounted = notAfterNow(saved.OrphansCounted)
	saved.ScanBegan = notAfterNow(saved.ScanBegan)
	saved.ScanEnded = notAfterNow(saved.ScanEnded)
	for _, since := range saved.DownSince {
		if since != nil {
			*since = notAfterNow(*since)
		}
	}

	s.Update(func(r *Report) {
		saved.Health = r.Health
		saved.KeepVersions = r.KeepVersions // our own setting

		// Once this process has counted or found damage, its health rests on what it knows.
		if !r.Counted.IsZero() || len(r.Damaged) > 0 {
			saved.Corrupt = max(saved.Corrupt, r.Corrupt)
			saved.Damaged = r.Damaged
			saved.RolledBack = r.RolledBack
		}

		// Another program's pass says nothing about our collector.
		if r.Passes > 0 {
			saved.Stopped = r.Stopped
			saved.LastPass = r.LastPass
		}

		*r = *saved
	})
	return nil
}

// notAfterNow returns a saved time, or the present if that is earlier. The result has a reading of
// the monotonic clock, so that a later jump of the wall clock does not make it old.
func notAfterNow(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}

	now := time.Now()
	age := max(now.Sub(t), 0)
	return now.Add(-age)
}

// Run saves the report whenever it has changed, until ctx is done, and then once more.
func (s *State) Run(ctx context.Context) {
	for ctx.Err() == nil {
		changed := s.Changed()
		if !s.isUnsaved() {
			fresh.Wait(ctx, changed, fresh.RestInterval)
		}
		task.Sleep(ctx, saveInterval)

		if err := s.Save(context.WithoutCancel(ctx)); err != nil {
			s.log.Warn("cannot save the maintenance report", "error", err)
		}
	}
}

// Save writes the report if it has changed. If another maintenance program has written its own
// report, Save loads that one instead.
func (s *State) Save(ctx context.Context) error {
	s.saving.Lock()
	defer s.saving.Unlock()

	s.mu.Lock()
	report := s.report
	unsaved := s.unsaved
	s.unsaved = false
	s.mu.Unlock()

	if !unsaved {
		return nil
	}

	err := s.document.Save(ctx, report)
	if errors.Is(err, es.ErrConflict) {
		s.log.Warn("another maintenance program is running, or the report was restored")
		loadErr := s.Load(ctx)

		// ExpiryPaused is about our own clock. Update also causes another save, even if Load failed.
		s.Update(func(r *Report) { r.ExpiryPaused = report.ExpiryPaused })
		return loadErr
	}
	if err != nil {
		s.markUnsaved() // so that the next call tries again
		return err
	}
	return nil
}

func (s *State) isUnsaved() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unsaved
}

func (s *State) markUnsaved() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsaved = true
}
