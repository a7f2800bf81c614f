package elastic

import (
	"iter"
	"math"
	"slices"
	"time"

	"go.etcd.io/bbolt"
)

// snapshot is an index at one moment. Reading it delays no write.
//
// Its methods return no errors. They note the first one, which view returns in the end.
type snapshot struct {
	name string
	definition
	tables
	visible int64 // the number of writes that searches see
	origin  *index
	err     error
}

// view calls read with a snapshot of an index or an alias. read must not lock s.mu: its holder may
// wait for bbolt to grow the memory map, and that waits for read.
func (s *store) view(name string, read func(*snapshot) error) error {
	return s.condition.guard(func() error {
		x, tx, err := s.begin(name)
		if err != nil {
			return err
		}
		defer func() { _ = tx.Rollback() }() // never fails for an open transaction

		err = read(x)
		if x.err != nil {
			return x.err
		}
		return err
	})
}

// begin takes a snapshot. The caller must end the transaction.
func (s *store) begin(name string) (*snapshot, *bbolt.Tx, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	x, err := s.one(name)
	if err != nil {
		return nil, nil, err
	}
	tx, err := s.beginTx(false)
	if err != nil {
		return nil, nil, err
	}

	t := tablesOf(tx, x.name)
	x.refreshIfDue(t.count(), time.Now())
	return &snapshot{name: x.name, definition: x.definition, tables: t, visible: x.visible, origin: x}, tx, nil
}

// load returns a stored write, or the zero value after an error.
func (x *snapshot) load(seq int64) write {
	w, err := x.read(seq)
	if x.err == nil {
		x.err = err
	}
	return w
}

// sees reports whether a stored write is visible to searches: it was refreshed, and not replaced
// before the last refresh.
func (x *snapshot) sees(seq int64) bool {
	if seq >= x.visible {
		return false
	}
	replacedBy := x.stale.get(encodeNumber(seq))
	return replacedBy == nil || decodeNumber(replacedBy) >= x.visible
}

// documentsAfter yields the visible documents with a higher sequence number, in that order.
func (x *snapshot) documentsAfter(above int64) iter.Seq[write] {
	return func(yield func(write) bool) {
		for number := range x.writes.from(encodeNumber(above)) {
			seq := decodeNumber(number)
			if seq == above || !x.sees(seq) {
				continue
			}

			w := x.load(seq)
			if !w.deletes() && !yield(w) {
				return
			}
		}
	}
}

// between yields the places of the visible documents from a key onwards, and before the name to.
func (x *snapshot) between(from key, to string) iter.Seq[place] {
	start := place{key: from, seq: math.MaxInt64}

	return func(yield func(place) bool) {
		for encoded := range x.names.from(start.encode()) {
			p := decodePlace(encoded)
			if p.name >= to {
				return
			}
			if x.sees(p.seq) && !yield(p) {
				return
			}
		}
	}
}

// placesOf returns the places of some stored writes, sorted and without duplicates. It leaves out
// deletions.
func (x *snapshot) placesOf(numbers []int64) iter.Seq[place] {
	var places []place
	for _, seq := range numbers {
		if w := x.load(seq); !w.deletes() {
			places = append(places, w.place())
		}
	}

	slices.SortFunc(places, comparePlaces)
	return slices.Values(slices.Compact(places))
}
