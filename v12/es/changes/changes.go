// Package changes lets a job of maintenance look only at the objects that have changed since its
// last complete run. So the job costs what clients have written, not what the store holds.
//
// Changes only choose the names. The job still reads all versions of each, and decides from those.
// So a wrong choice can only postpone a removal, and a run over all names makes up for it.
package changes

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gostore/chapter12/es"
)

const (
	// maxAge is how often a job gets all names anyway. That finds what no write announces, such as
	// the end of a retention, or a damaged document that was deleted by hand. It is a week, less half
	// a day for the run to begin and end.
	maxAge = 7*24*time.Hour - 12*time.Hour
	// fewWrites is a number of writes that is cheap to follow in any store.
	fewWrites = 1000
)

// SweepID is the ID of the job that removes replaced versions.
const SweepID = "sweep"

// Job works on all versions of up to es.MaxNames objects, whose names are sorted. If names is nil,
// it stands for all objects, and the job must refresh the index before it searches.
type Job func(ctx context.Context, names []string) error

// Follower remembers how far one job has got. It is not safe for concurrent use, but several
// programs may run the same job.
type Follower struct {
	metadata *es.Client
	document *es.Document
	setting  int64
	log      *slog.Logger
}

// progress is the content of a Follower's document.
type progress struct {
	Cursor  es.Cursor `json:"cursor"`            // from before the last complete run
	Full    time.Time `json:"full"`              // when the last run over all names began
	Setting int64     `json:"setting,omitempty"` // with which the job has run
}

// NewFollower returns a Follower that keeps its progress in the maintenance index, under an ID.
// setting is a number on which the job's result depends. If it changes, the job gets all names.
func NewFollower(metadata *es.Client, id string, setting int64, log *slog.Logger) *Follower {
	return &Follower{metadata: metadata, document: metadata.MaintenanceDocument(id), setting: setting, log: log}
}

// Run calls job for the names that have changed, perhaps several times, or once for all names. It
// stops at the first error. The next run then gets the same names again.
func (f *Follower) Run(ctx context.Context, job Job) error {
	last, err := load(ctx, f.document)
	if err != nil {
		return err
	}

	// Read the cursor before the refresh. In the other order, a write in between would be too late
	// for this run, and too early for the next.
	index, err := f.metadata.Indices().State(ctx)
	if err != nil {
		return err
	}
	next := progress{Cursor: index.Cursor(), Full: last.Full, Setting: f.setting}

	needsAll, err := f.needsAllNames(ctx, last, index)
	if err != nil {
		return err
	}

	if needsAll {
		next.Full = time.Now()
		err = job(ctx, nil)
	} else {
		err = runForChanged(ctx, job, index, last.Cursor)
	}
	if err != nil {
		return err
	}

	// The job is done even if this fails. After a conflict, another program has completed a run too.
	err = f.document.Save(ctx, next)
	if err != nil && !errors.Is(err, es.ErrConflict) {
		f.log.Warn("cannot save the progress, so the next pass reads the same names again", "error", err)
	}
	return nil
}

// SweptUpTo returns a moment such that all versions that were replaced before it are removed. It
// returns the zero value before the first sweep.
func SweptUpTo(ctx context.Context, metadata *es.Client) (es.Cursor, error) {
	last, err := load(ctx, metadata.MaintenanceDocument(SweepID))
	return last.Cursor, err
}

// load returns the saved progress, or the zero value if it is missing or damaged.
func load(ctx context.Context, document *es.Document) (progress, error) {
	var source json.RawMessage
	if err := document.Load(ctx, &source); err != nil {
		return progress{}, err
	}

	var saved progress
	if json.Unmarshal(source, &saved) != nil {
		saved = progress{}
	}
	return saved, nil
}

// runForChanged calls job for the names that have changed since a cursor, a few at a time.
func runForChanged(ctx context.Context, job Job, index es.State, since es.Cursor) error {
	return index.EachChanged(ctx, since, func(changed []string) error {
		for names := range slices.Chunk(changed, es.MaxNames) {
			if err := job(ctx, names); err != nil {
				return err
			}
		}
		return nil
	})
}

// needsAllNames reports whether the changes since the last run are unknown, not enough, or more
// expensive than all names.
func (f *Follower) needsAllNames(ctx context.Context, last progress, index es.State) (bool, error) {
	writes, isKnown := index.WritesSince(last.Cursor)
	if !isKnown || last.Setting != f.setting {
		return true, nil
	}
	if time.Since(last.Full).Abs() >= maxAge { // the clock may have gone back
		return true, nil
	}
	if writes <= fewWrites {
		return false, nil
	}

	// A changed version is read twice: for its name, and then by the job.
	versions, err := f.metadata.CountVersions(ctx)
	if err != nil {
		return false, err
	}
	return 2*writes > versions, nil
}
