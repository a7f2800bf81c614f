package main

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"gostore/chapter12/es"
)

// state holds the report in memory and saves it in Elasticsearch, so that counts and scans continue after a
// restart. It is safe for concurrent use.
type state struct {
	document *es.Document
	log      *slog.Logger

	mu      sync.Mutex
	report  report
	changed bool // since it was saved
}

const saveInterval = 2 * time.Second

// get returns the current report.
func (j *state) get() report {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.report
}

// update changes the report. change must replace slices and maps, not modify them.
func (j *state) update(change func(r *report)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.report)
	j.changed = true
}

// load reads the saved report, if there is one.
func (j *state) load(ctx context.Context) error {
	var saved *report
	if err := j.document.Load(ctx, &saved); err != nil || saved == nil {
		return err
	}
	j.update(func(r *report) {
		saved.census = r.census // only our own count is known to be current
		if r.of != nil {
			saved.Damaged, saved.RolledBack = r.Damaged, r.RolledBack
		}
		*r = *saved
		for _, t := range []*time.Time{&r.LastPass, &r.ScanBegan, &r.ScanEnded} {
			if now := time.Now(); t.After(now) {
				*t = now // the clock was wrong; the next scan must not wait for that time
			}
		}
	})
	return nil
}

// run saves the report when it has changed, until ctx is done, and then once more.
func (j *state) run(ctx context.Context) {
	for ctx.Err() == nil {
		sleep(ctx, saveInterval)
		if err := j.save(context.WithoutCancel(ctx)); err != nil {
			j.log.Warn("cannot save the maintenance report", "error", err)
		}
	}
}

// save writes the report if it has changed. If another maintenance program has written its own report, save loads that
// one.
func (j *state) save(ctx context.Context) error {
	j.mu.Lock()
	current, changed := j.report, j.changed
	j.changed = false
	j.mu.Unlock()
	if !changed {
		return nil
	}
	err := j.document.Save(ctx, current)
	switch {
	case errors.Is(err, es.ErrConflict):
		j.log.Warn("another maintenance program is running, or the report was restored")
		defer j.update(func(r *report) { r.ExpiryPaused = current.ExpiryPaused }) // that is about our own clock
		return j.load(ctx)
	case err != nil:
		j.update(func(*report) {}) // try again
	}
	return err
}
