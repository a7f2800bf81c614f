package journal

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/es"
)

const (
	// maxBytes is how many bytes of changes make a segment full. A checkpoint may use half of them.
	maxBytes = 8 << 20
	// copyTime is how long a checkpoint may delay the changes of one segment.
	copyTime = 500 * time.Millisecond
)

// source is implemented by es.State.
type source interface {
	Changes(ctx context.Context, shard int, after, upTo int64) (page []es.Change, last int64, err error)
}

// next returns the empty segment after s. The two share their cursors.
func (s *segment) next(now time.Time) segment {
	next := segment{Format: format, Salt: rand.Text(), Head: s.Head, Earlier: s.all()}
	next.Number, next.Previous, next.Blob, next.Time = s.Number+1, s.Blob, es.Blob{}, now
	return next
}

// readChanges adds the documents after the cursors to s. isAll is false if s is full before the last one.
//
// Beyond settled, a write may become visible before one with a lower number. So the cursors stop there, and the next
// segment reads the rest again. But s needs the rest too, or it would lack a document that has just changed once more.
func (s *segment) readChanges(ctx context.Context, from source, settled []int64) (isAll bool, err error) {
	for shard, after := range s.Cursors {
		for {
			page, last, err := from.Changes(ctx, shard, after, 1<<62)
			if err != nil || s.bytes >= maxBytes {
				return false, err
			}
			if len(page) == 0 {
				break
			}
			s.add(page)
			after, s.Cursors[shard] = last, min(last, settled[shard])
		}
	}
	return true, nil
}

// copyOld adds the next documents of the checkpoint to s, until a deadline. isAll is true after the last one.
func (s *segment) copyOld(ctx context.Context, from source, deadline time.Time) (isAll bool, err error) {
	for shard, end := range s.Copy.Ends {
		for s.Copy.Cursors[shard] < end {
			if s.bytes >= maxBytes/2 || time.Now().After(deadline) {
				return false, nil
			}
			page, last, err := from.Changes(ctx, shard, s.Copy.Cursors[shard], end)
			if err != nil {
				return false, err
			}
			if s.add(page); len(page) == 0 {
				last = end
			}
			s.Copy.Cursors[shard] = last
		}
	}
	return true, nil
}

// fill reads the documents of s from an index that was refreshed after settled was known. It reports whether s is worth
// storing. While the disks have no space, a checkpoint waits, unless there is none.
func (s *segment) fill(ctx context.Context, from source, settled []int64, hasSpace bool) (hasNews bool, err error) {
	if s.needsCheckpoint(s.Earlier) {
		s.Copy = &Copy{len(s.Earlier), slices.Repeat([]int64{-1}, len(settled)), slices.Clone(s.Cursors)}
	}
	copies, hasAllOld := s.Copy != nil && (hasSpace || s.Checkpoint == 0), false
	if copies { // first: a document that the copy misses has just changed, and must be among the changes
		if hasAllOld, err = s.copyOld(ctx, from, time.Now().Add(copyTime)); err != nil {
			return false, err
		}
	}
	hasAllNew, err := s.readChanges(ctx, from, settled)
	if hasAllNew && hasAllOld {
		s.Earlier = s.Earlier[s.Copy.First:]
		s.Checkpoint, s.Copy = len(s.Earlier)+1, nil
	}
	if hasAllNew && s.Checkpoint > 0 {
		s.Complete = s.Time
	}
	return copies || slices.ContainsFunc(s.changes, isNews), err
}

// isNews is false for the documents that change because of a segment. Otherwise each segment would cause another.
func isNews(c es.Change) bool {
	isVersion := strings.Contains(c.ID, "_") // a client chooses the rest of its ID
	return isVersion || c.ID != counterID && !strings.HasPrefix(c.ID, unnamedPrefix)
}

func (s *segment) add(page []es.Change) {
	for _, c := range page {
		s.changes, s.bytes = append(s.changes, c), s.bytes+len(c.ID)+len(c.Source)
	}
}
