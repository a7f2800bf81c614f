package elastic

import "time"

// index is what the store keeps in memory about an index. Its documents are in tables.
type index struct {
	name string
	definition

	// store.mu guards these.
	visible int64     // the number of writes that searches see
	due     time.Time // of the next refresh; zero if none is due

	// cleanedFor is the last argument of removeStale. store.writing guards it.
	cleanedFor int64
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

// refreshInterval is the default of index.refresh_interval.
const refreshInterval = time.Second

// refresh lets searches see so many writes.
func (x *index) refresh(count int64) {
	x.visible = max(x.visible, count)
	x.due = time.Time{}
}

func (x *index) refreshIfDue(count int64, now time.Time) {
	if !x.due.IsZero() && !now.Before(x.due) {
		x.refresh(count)
	}
}

// scheduleRefresh follows a commit. No timer runs: the next request refreshes if that is due.
func (x *index) scheduleRefresh() {
	if x.due.IsZero() && !x.Manual {
		x.due = time.Now().Add(refreshInterval)
	}
}
