package elastic

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// index is a list of writes. It is guarded by store.mu.
type index struct {
	name string
	definition
	log     *log
	writes  []write
	last    map[string]int32 // the last write to each document, by id
	visible int              // number of writes that searches see
	due     time.Time        // time of the next refresh; zero if none is due

	all       sortedList[int32]             // by key
	hashes    map[int32][]string            // by write
	summaries map[int32]string              // by write
	entries   map[string]*sortedList[entry] // by field
	removals  []removal
}

// removal is the removedAt of a write.
type removal struct {
	at  int64
	seq int32
}

// definition is the part of an index that requests define or change.
type definition struct {
	Mapping mapping
	Aliases map[string]struct{}
	Blocked bool   // writes are refused
	Manual  bool   // refreshed only on request
	Shards  int    // 0 means 1
	History string // differs for each index that is created; empty in old logs

	// Pipeline is the setting default_pipeline, or "". No pipeline exists, so a write must turn it off.
	Pipeline string `json:",omitempty"`

	// Durability is the setting translog.durability as it was given, or "". Every write is synced anyway.
	Durability string `json:",omitempty"`

	// Unassigned means that no node has its shards, because allocation was off at its creation.
	Unassigned bool `json:",omitempty"`
}

// write is a write to an index. Its sequence number is its position.
type write struct {
	key
	id       string
	at       int64 // in the log
	size     uint32
	version  int32 // number of writes to the document, including this one
	replaced int32 // number of the write that replaced it, or never
	deletes  bool

	objectSize int64 // the field "size", or 0
}

const never = math.MaxInt32

// add adds a write from the log.
func (x *index) add(r record, at int64, size int) {
	now := time.Now()
	x.refreshIfDue(now)
	d, seq := x.Mapping.read(r.Source), int32(len(x.writes))
	w := write{key: d.key, id: r.ID, at: at, size: uint32(size), version: 1, replaced: never, deletes: r.Source == nil}
	w.objectSize = d.size
	if last, found := x.last[r.ID]; found {
		w.version = x.writes[last].version + 1
		x.writes[last].replaced = seq
	}
	if strings.HasPrefix(r.ID, w.name) {
		w.name = r.ID[:len(w.name)] // shares memory with the ID
	}
	if !w.deletes {
		x.addValues(d, seq)
	}
	x.last[r.ID] = seq
	x.writes = append(x.writes, w)
	if x.due.IsZero() && !x.Manual {
		x.due = now.Add(time.Second) // the default of index.refresh_interval
	}
}

// addValues lets searches find a write.
func (x *index) addValues(d indexed, seq int32) {
	x.all.add(seq)
	if len(d.hashes) > 0 {
		x.hashes[seq] = d.hashes
	}
	if len(d.summary) > 0 {
		x.summaries[seq] = d.summary[0]
	}
	if len(d.removedAt) > 0 {
		at, _ := strconv.ParseInt(d.removedAt[0], 10, 64) // it was accepted
		x.removals = append(x.removals, removal{at, seq})
	}
	for field, list := range d.entries {
		if x.entries[field] == nil {
			x.entries[field] = &sortedList[entry]{}
		}
		for _, text := range list {
			x.entries[field].add(entry{text, seq})
		}
	}
}

// current returns the last write to a document, if the document exists.
func (x *index) current(id string) (seq int32, exists bool) {
	seq, exists = x.last[id]
	return seq, exists && !x.writes[seq].deletes
}

func (x *index) refresh() { x.visible, x.due = len(x.writes), time.Time{} }

func (x *index) refreshIfDue(now time.Time) {
	if !x.due.IsZero() && !now.Before(x.due) {
		x.refresh()
	}
}

// sees reports whether a write is visible to searches: it was refreshed, and not replaced before the last refresh.
func (x *index) sees(seq int32) bool {
	w := &x.writes[seq]
	return int(seq) < x.visible && int(w.replaced) >= x.visible
}

func (x *index) byKey(a, b int32) int {
	v, w := &x.writes[a], &x.writes[b]
	return cmp.Or(strings.Compare(v.name, w.name), cmp.Compare(v.key.version, w.key.version), cmp.Compare(a, b))
}

// sortedList holds items that belong to writes. It sorts them only when a search needs them.
type sortedList[T any] struct {
	sorted []T // the items that the last search saw
	recent []T // the items of later writes, in the order of the writes
	asOf   int // index.visible at that search
}

func (l *sortedList[T]) add(item T) { l.recent = append(l.recent, item) }

func (l *sortedList[T]) clone() sortedList[T] {
	return sortedList[T]{slices.Clone(l.sorted), slices.Clone(l.recent), l.asOf}
}

// visible returns the items of visible writes, sorted. It frees those of replaced writes.
func (l *sortedList[T]) visible(x *index, seqOf func(T) int32, compare func(a, b T) int) []T {
	if l.asOf == x.visible {
		return l.sorted
	}
	n, _ := slices.BinarySearchFunc(l.recent, x.visible, func(item T, seq int) int { return int(seqOf(item)) - seq })
	fresh, old := l.recent[:n], len(l.sorted)
	slices.SortFunc(fresh, compare)
	l.sorted = append(l.sorted, fresh...)
	for ; n > 0; n-- { // merge from the end, so that each item moves once
		at, _ := slices.BinarySearchFunc(l.sorted[:old], fresh[n-1], compare)
		copy(l.sorted[at+n:], l.sorted[at:old])
		l.sorted[at+n-1], old = fresh[n-1], at
	}
	l.sorted = slices.DeleteFunc(l.sorted, func(item T) bool { return !x.sees(seqOf(item)) })
	l.recent, l.asOf = append([]T(nil), l.recent[len(fresh):]...), x.visible
	return l.sorted
}
