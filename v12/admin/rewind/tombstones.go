package rewind

import (
	"context"
	"time"

	"gostore/chapter12/es"
)

// A removed version leaves a tombstone, which no list shows. It has the version's number, and the
// times at which the version was added and removed. So the tombstones after a key's old version say
// whether that was the newest one at the time.

// maxLookups is how many tombstones are in memory at a time. It must be at least batchSize.
const maxLookups = 10 * batchSize

// walk goes through the numbers after the old version of one key.
type walk struct {
	*History
	passed int64 // the highest number that is not in the way
}

// readTombstones finds out whether each old version was the newest at the time. Most keys need one
// lookup or none, but some have thousands of tombstones. So each round reads twice as far ahead.
func (r *Rewind) readTombstones(ctx context.Context, batch []History) error {
	var walks []*walk
	for i, history := range batch {
		w := &walk{History: &batch[i], passed: history.Old.Version}
		if history.problem == nil && !w.isAtLaterVersion() {
			walks = append(walks, w)
		}
	}

	for width := 1; len(walks) > 0; width *= 2 {
		width = min(width, maxLookups/len(walks))

		var err error
		walks, err = r.advance(ctx, walks, width)
		if err != nil {
			return err
		}
	}
	return nil
}

// advance reads the next width numbers of each walk, and returns the walks that must go on.
func (r *Rewind) advance(ctx context.Context, walks []*walk, width int) ([]*walk, error) {
	var predecessors []es.Metadata
	for _, w := range walks {
		for i := range int64(width) {
			predecessors = append(predecessors, es.Metadata{Name: w.Old.Name, Version: w.passed + i})
		}
	}

	successors, err := r.Store.Metadata.Successors(ctx, predecessors)
	if err != nil {
		return nil, err
	}

	var unfinished []*walk
	for i, w := range walks {
		if isDone := w.pass(successors[i*width:(i+1)*width], r.To); !isDone {
			unfinished = append(unfinished, w)
		}
	}
	return unfinished, nil
}

// pass skips the versions that were already gone at the time. Anything else ends the walk.
func (w *walk) pass(successors []es.Listed, to time.Time) (isDone bool) {
	for _, next := range successors {
		if !next.WasRemovedBy(to) {
			w.endAt(next, to)
			return true
		}

		w.passed++
		if w.isAtLaterVersion() {
			return true
		}
	}
	return false
}

// isAtLaterVersion reports whether the next number is that of a remaining version after the time.
func (w *walk) isAtLaterVersion() bool { return w.passed+1 == w.lowestLater }

// endAt notes what has ended the walk. Versions are added in the order of their numbers, so nothing
// after next matters.
func (w *walk) endAt(next es.Listed, to time.Time) {
	switch {
	case next.Err != nil:
		w.problem = next.Err
	case next.Removed:
		w.lacksVersion = !next.AddedAt().After(to) // also if its time is unknown
	case next.Version != 0:
		w.problem = errChanged // it is newer than the list
	case w.lowestLater != 0:
		w.lacksVersion = true // somebody has deleted its document
	}
}
