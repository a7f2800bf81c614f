package journal

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/format"
)

// A segment is one blob of the journal, with the documents that have changed. Its cursors say up to
// which write it has read each shard of the index. A checkpoint is a copy of the unchanged
// documents too, spread over one or more segments, which makes all earlier segments unnecessary.

const (
	// maxBytes is how many bytes of changes make a segment full. A checkpoint may use half of them.
	maxBytes = 8 << 20
	// copyTime is how long a checkpoint may delay the changes of one segment.
	copyTime = 500 * time.Millisecond
	// noLimit is higher than the number of any write.
	noLimit = 1 << 62
)

// source is an index. Each of its shards numbers its writes, starting at 0. es.State implements it.
type source interface {
	// Changes returns a page of the documents whose last write has a number above after and at most
	// upTo, and the highest of their numbers. The page is empty if there are none.
	Changes(ctx context.Context, shard int, after, upTo int64) (page []es.Change, last int64, err error)
}

// next returns the empty segment after s. The two share Cursors and Copy, so filling the new
// segment also moves the cursors of s.
func (s *segment) next(now time.Time) segment {
	head := s.Head
	head.Format = format.Current
	head.Number++
	head.Previous = s.Blob
	head.Blob = es.Blob{}
	head.Time = now

	return segment{Salt: rand.Text(), Head: head, Earlier: s.all()}
}

// readChanges adds the documents after the cursors to s. isAll is false if s is full before the
// last one.
//
// All writes up to settled[shard] are done. Beyond that, a write may become visible before one with
// a lower number. So the cursors stop there, and the next segment reads the rest again. But s needs
// the rest too, or it would lack a document that has just changed once more.
func (s *segment) readChanges(ctx context.Context, from source, settled []int64) (isAll bool, err error) {
	for shard, after := range s.Cursors {
		for {
			page, last, err := from.Changes(ctx, shard, after, noLimit)
			if err != nil {
				return false, err
			}
			if s.bytes >= maxBytes {
				return false, nil
			}
			if len(page) == 0 {
				break
			}

			s.add(page)
			after = last
			s.Cursors[shard] = min(last, settled[shard])
		}
	}
	return true, nil
}

// copyOld adds the next documents of the checkpoint to s, until a deadline. isAll is true after the
// last one.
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
			if len(page) == 0 {
				s.Copy.Cursors[shard] = end
				break
			}

			s.add(page)
			s.Copy.Cursors[shard] = last
		}
	}
	return true, nil
}

// fill adds the changed documents to s, and the next part of a checkpoint if one is due. It reports
// whether s is worth storing. Without mayCopy, the checkpoint waits.
//
// All writes up to settled[shard] must be done, and the index must have been refreshed since.
func (s *segment) fill(ctx context.Context, from source, settled []int64, mayCopy bool) (bool, error) {
	// The start of the first checkpoint is stored even if it must wait. Otherwise every round after a
	// recovery would set the cursors again, and skip the changes.
	beginsFirst := s.Checkpoint == 0 && s.Copy == nil

	if s.needsCheckpoint(s.Earlier) {
		s.Copy = &Copy{
			First:   len(s.Earlier),
			Cursors: slices.Repeat([]int64{-1}, len(settled)), // before the first write of each shard
			Ends:    slices.Clone(s.Cursors),
		}
	}

	// Copy first: a document that the copy misses has just changed, and must be among the changes.
	isCopying := s.Copy != nil && mayCopy
	s.hasCopies = isCopying
	hasAllOld := false
	if isCopying {
		var err error
		hasAllOld, err = s.copyOld(ctx, from, time.Now().Add(copyTime))
		if err != nil {
			return false, err
		}
	}

	hasAllNew, err := s.readChanges(ctx, from, settled)
	if err != nil {
		return false, err
	}

	if hasAllNew && hasAllOld {
		// The checkpoint ends with s, and replaces the segments before its first one.
		s.Earlier = s.Earlier[s.Copy.First:]
		s.Checkpoint = len(s.Earlier) + 1
		s.Copy = nil
	}
	if hasAllNew && s.Checkpoint > 0 {
		s.Complete = s.Time
	}

	s.hasAllNew = hasAllNew
	hasChanges := beginsFirst || isCopying || slices.ContainsFunc(s.changes, needsSegment)
	return hasChanges, nil
}

// needsSegment reports whether a change is a reason to write a segment. It is false for the
// documents that change because of a segment. Otherwise each segment would cause another.
func needsSegment(change es.Change) bool {
	if isVersion(change) {
		return true // a client chooses the name, so it may have any prefix
	}
	if strings.HasPrefix(change.ID, es.MarkerPrefix) {
		return false // the collector writes markers to remove old segments too
	}
	if strings.HasPrefix(change.ID, absorbedPrefix) {
		return false // the journal has it already: see explainAbsorbed
	}
	return change.ID != es.CounterID && !strings.HasPrefix(change.ID, unnamedPrefix)
}

// isVersion reports whether a change is that of a version or its tombstone. Only those have a "_"
// in their ID, which is NAME_NUMBER.
func isVersion(change es.Change) bool {
	return strings.Contains(change.ID, "_")
}

// add appends a page of documents to s, and counts their bytes.
func (s *segment) add(page []es.Change) {
	for _, change := range page {
		s.changes = append(s.changes, change)
		s.bytes += len(change.ID) + len(change.Source)
	}
}
