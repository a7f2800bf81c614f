package journal

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"gostore/chapter12/es"
)

// Each segment lists the earlier ones, and light use adds a tiny segment every two seconds. To keep
// the list short, a segment absorbs small predecessors: it repeats their changes, and takes their
// position in the list. The predecessors stay on the disks until there is a further segment,
// because a recovery needs them if the newest one is lost.
//
// Full segments stay in the list. By our estimate, a checkpoint of ten million small documents has
// 800. They add 60 KB to each new segment, and three times that before the next checkpoint ends.

const (
	// growth is how many times larger than a segment its replacement must be. So a change is
	// rewritten only a few times.
	growth = 16
	// maxAbsorbed is how many bytes a segment may absorb.
	maxAbsorbed = maxBytes / 2
	// maxAbsorbedIfFull replaces maxAbsorbed while segments use the disks' reserved space.
	maxAbsorbedIfFull = 256 << 10
	// maxReads is how many small segments are read concurrently.
	maxReads = 16
)

// readFunc reads a segment. It must be safe for concurrent use.
type readFunc func(context.Context, es.Blob) (segment, error)

// absorb replaces the last segments in s.Earlier by their changes, if that is due. Call it after
// fill. It never fails: a segment that it cannot read in time stays, with those before it.
func (s *segment) absorb(ctx context.Context, read readFunc, hasSpace bool) {
	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()

	limit := int64(maxAbsorbed)
	if !hasSpace {
		limit = maxAbsorbedIfFull
	}

	sizes := s.smallSizes(limit)
	count := numToAbsorb(sizes, int64(s.bytes), limit)
	readable := readBackwards(ctx, read, lastOf(s.Earlier, count))

	// Decide again. Otherwise every round would rewrite all that follows an unreadable segment.
	count = numToAbsorb(lastOf(sizes, len(readable)), int64(s.bytes), limit)

	var changes []es.Change
	for _, predecessor := range lastOf(readable, count) {
		changes = append(changes, predecessor.changes...)
	}
	changes = append(changes, s.changes...)

	s.changes = withoutOverwritten(changes)
	s.Absorbed = lastOf(s.Earlier, count)
	s.Earlier = s.Earlier[:len(s.Earlier)-count]
}

// smallSizes returns the sizes of the last segments in s.Earlier that s may absorb, oldest first.
// Together they have at most limit bytes, and each has less than half of that.
func (s *segment) smallSizes(limit int64) []int64 {
	// Checkpoint and Copy.First are positions in the list, so nothing before them may move.
	fixed := s.Checkpoint
	if s.Copy != nil {
		fixed = s.Copy.First
	}

	sizes := sizesWithoutLists(s.Earlier)
	var total int64
	for i, size := range slices.Backward(sizes) {
		total += size
		if i < fixed || size >= limit/2 || total > limit {
			return sizes[i+1:]
		}
	}
	return sizes
}

// numToAbsorb returns how many predecessors with these sizes a segment of ownSize bytes absorbs.
// It begins with the oldest one that would grow enough, or reach the limit.
func numToAbsorb(sizes []int64, ownSize, limit int64) int {
	total := sum(sizes) + ownSize
	for i, size := range sizes {
		if total >= min(growth*size, limit) {
			return len(sizes) - i
		}
		total -= size
	}
	return 0
}

// readBackwards reads segments, beginning with the newest. It returns those that follow the last
// unreadable one, oldest first.
func readBackwards(ctx context.Context, read readFunc, blobs []es.Blob) []segment {
	segments := make([]segment, len(blobs))
	errs := make([]error, len(blobs))

	var reads errgroup.Group
	reads.SetLimit(maxReads)
	for i, blob := range slices.Backward(blobs) {
		reads.Go(func() error {
			segments[i], errs[i] = read(ctx, blob)
			segments[i].Earlier = nil // it may need far more memory than the changes
			return nil
		})
	}
	_ = reads.Wait() // each segment has its own error

	for i, err := range slices.Backward(errs) {
		if err != nil {
			return segments[i+1:]
		}
	}
	return segments
}

// readAhead reads the small segments at the end of the journal now, and returns a function like
// read that has them in memory. The store goes on during a rehearsal, and might absorb and remove
// them before the replay gets there.
func (s *segment) readAhead(ctx context.Context, read readFunc) readFunc {
	next := s.next(s.Time)
	small := lastOf(next.Earlier, len(next.smallSizes(maxAbsorbed)))

	inMemory := map[es.Blob]segment{}
	for _, found := range readBackwards(ctx, read, small) {
		inMemory[found.Blob] = found
	}

	return func(ctx context.Context, blob es.Blob) (segment, error) {
		if found, ok := inMemory[blob]; ok {
			return found, nil
		}
		return read(ctx, blob)
	}
}

// withoutOverwritten returns the last change of each document, but all changes of versions: one
// that was deleted by hand can be brought back even if another has taken its number.
func withoutOverwritten(changes []es.Change) []es.Change {
	lastByID := map[string]int{}
	for i, change := range changes {
		lastByID[change.ID] = i
	}

	var kept []es.Change
	for i, change := range changes {
		if lastByID[change.ID] == i || isVersion(change) {
			kept = append(kept, change)
		}
	}
	return kept
}

// lastOf returns the last n elements of a list.
func lastOf[T any](list []T, n int) []T {
	return list[len(list)-n:]
}
