package elastic

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"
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
	byTerm  map[term][]int32 // the writes with each value of hash and removedHash
	visible int              // number of writes that searches see
	due     time.Time        // time of the next refresh; zero if none is due
	sorted  []int32          // the writes that the last search saw, by key
}

// definition is the part of an index that requests define or change.
type definition struct {
	Mapping mapping
	Aliases map[string]struct{}
	Blocked bool // writes are refused
	Manual  bool // refreshed only on request
}

// write is a write to an index. Its sequence number is its position.
type write struct {
	key
	at       int64 // in the log
	size     uint32
	version  int32 // number of writes to the document, including this one
	replaced int32 // number of the write that replaced it, or never
	hasHash  bool
}

const never = math.MaxInt32

// add adds a write from the log.
func (x *index) add(r record, at int64, size int) {
	now := time.Now()
	x.refreshIfDue(now)
	k, terms, hasHash := x.Mapping.read(r.Source)
	w := write{key: k, at: at, size: uint32(size), version: 1, replaced: never, hasHash: hasHash}
	if last, found := x.last[r.ID]; found {
		w.version = x.writes[last].version + 1
		x.writes[last].replaced = int32(len(x.writes))
	}
	if strings.HasPrefix(r.ID, w.name) {
		w.name = r.ID[:len(w.name)] // shares memory with the ID
	}
	for _, t := range terms {
		x.byTerm[t] = append(x.byTerm[t], int32(len(x.writes)))
	}
	x.last[r.ID] = int32(len(x.writes))
	x.writes = append(x.writes, w)
	if x.due.IsZero() && !x.Manual {
		x.due = now.Add(time.Second) // the default of index.refresh_interval
	}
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

// sort returns all visible writes, sorted by key. It only has to insert those that are new since the last call.
func (x *index) sort() []int32 {
	done := len(x.sorted)
	for seq := done; seq < x.visible; seq++ {
		x.sorted = append(x.sorted, int32(seq))
	}
	if done < x.visible {
		slices.SortFunc(x.sorted[done:], x.byKey)
		slices.SortStableFunc(x.sorted, x.byKey) // fast, because most of it is in order
	}
	return x.sorted
}

func (x *index) byKey(a, b int32) int {
	v, w := &x.writes[a], &x.writes[b]
	return cmp.Or(strings.Compare(v.name, w.name), cmp.Compare(v.key.version, w.key.version), cmp.Compare(a, b))
}

// term is a digest of a field and its value. It takes less memory than the text, and is too long to collide by chance.
type term uint64

func termOf(field, value string) term {
	sum := sha256.Sum256([]byte(field + "=" + value))
	return term(binary.BigEndian.Uint64(sum[:]))
}
