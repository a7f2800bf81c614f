package journal

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/chapter12/tenants/buckets"
)

// retained returns a lock that ends at the start of a year.
func retained(mode string, year int, hold string) lock.Lock {
	until := time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
	return lock.Lock{Retention: lock.NewRetention(mode, until), Hold: hold}
}

// twoVersions returns the documents of an object whose older version has a lock.
func twoVersions(name string, l lock.Lock) []es.Change {
	headers, _ := json.Marshal(l.Headers()) // never fails
	older := fmt.Sprintf(`{"name":%q,"version":1,"hash":"old","added":80,"headers":%s}`, name, headers)
	newer := fmt.Sprintf(`{"name":%q,"version":2,"hash":"new","added":90}`, name)
	return slices.Concat(documentOf(name+"_1", older), documentOf(name+"_2", newer))
}

// agreeingClocks returns a comparison that confirms our clock.
func agreeingClocks() *clock.Comparison {
	return &clock.Comparison{Began: time.Now(), Offsets: map[string]clock.Offset{"a": 0, "b": 0, "c": 0}, Voters: 3}
}

// TestMergeKeepsStricterLock gives an old version different locks on the two sides. It must keep its
// number, and must be listed if it gets another lock than the journal has.
func TestMergeKeepsStricterLock(t *testing.T) {
	var none lock.Lock
	held := lock.Lock{Hold: lock.On}
	released := lock.Lock{Hold: lock.Off}
	short := retained(lock.Governance, 2900, "")
	long := retained(lock.Governance, 2990, "")
	binding := retained(lock.Compliance, 2800, "")
	ended := retained(lock.Compliance, 2000, "")

	tests := map[string]struct{ journaled, indexed, want lock.Lock }{
		"the same":                  {long, long, long},
		"held in the journal":       {held, none, held},
		"held in the index":         {none, held, held},
		"released in the journal":   {released, held, held},
		"released in the index":     {held, released, held},
		"longer in the journal":     {long, short, long},
		"longer in the index":       {short, long, long},
		"COMPLIANCE in the journal": {binding, long, binding},
		"COMPLIANCE in the index":   {long, binding, binding},
		"COMPLIANCE that has ended": {ended, short, short},
		"a part from each":          {long, held, retained(lock.Governance, 2990, lock.On)},
	}

	var journaled, indexed []es.Change
	for name, tt := range tests {
		journaled = append(journaled, twoVersions(name, tt.journaled)...)
		indexed = append(indexed, twoVersions(name, tt.indexed)...)
	}
	c := newComparer(t, journaled, indexed)
	c.clocks = agreeingClocks()

	require.NoError(t, c.merge(t.Context(), c.index, c.scratch))
	require.Empty(t, c.Versions, "a version was added again")

	for name, tt := range tests {
		merged, err := c.scratch.Version(t.Context(), name, 1)
		require.NoError(t, err, name)
		require.Equal(t, tt.want, merged.Lock(), name)

		kept := KeptLock{name, 1, tt.want.Retention.Mode, tt.want.Retention.Until, tt.want.Hold}
		require.Equal(t, tt.want != tt.journaled, slices.Contains(c.Locks, kept), name)
	}
}

// TestMergeWithUncertainTime checks that our clock alone does not choose between the two modes. Either
// choice could end a lock.
func TestMergeWithUncertainTime(t *testing.T) {
	seemsEnded := retained(lock.Compliance, 2000, "")
	c := newComparer(t, twoVersions("x", seemsEnded), twoVersions("x", retained(lock.Governance, 2900, "")))
	c.clocks = &clock.Comparison{}

	require.ErrorContains(t, c.merge(t.Context(), c.index, c.scratch), "correct the clock")
	require.Empty(t, c.Locks)
}

// TestMergeOfRemovedLock checks that an old lock does not bring back a version. Its shards may be gone.
// But the comparison must not call that harmless, because the lock may be newer than the removal.
func TestMergeOfRemovedLock(t *testing.T) {
	tombstone := documentOf("x_1", `{"version":1,"added":80,"removed":true}`)
	c := newComparer(t, tombstone, twoVersions("x", lock.Lock{Hold: lock.On})[:1])

	require.NoError(t, c.compareIndices(t.Context()))
	require.Equal(t, "locks?", kindsOf(c.result.JournalWins))

	require.NoError(t, c.merge(t.Context(), c.index, c.scratch))
	require.Empty(t, c.Versions)
	require.Empty(t, c.Locks)
	require.Len(t, c.Losses, 1)
}

// TestLockRemovedInIndex has an index that has gone back to before a hold, so that a client could remove
// the version. Keeping that index must not be recommended, unless it is known to be newer.
func TestLockRemovedInIndex(t *testing.T) {
	held := twoVersions("x", lock.Lock{Hold: lock.On})[:1]
	tombstone := documentOf("x_1", `{"version":1,"added":80,"removed":true}`)

	for newer, want := range map[Side]Side{"": "", IndexSide: IndexSide} {
		c := newComparer(t, held, tombstone)
		makeNewer(t, c, newer)

		require.NoError(t, c.compareIndices(t.Context()))
		require.Equal(t, want, c.result.harmlessChoice())
	}
}

// TestManyKeptLocks checks that the list has a limit.
func TestManyKeptLocks(t *testing.T) {
	r := Recovery{options: Options{Log: slog.New(slog.DiscardHandler)}}
	for range maxLosses + 2 {
		r.noteLock(KeptLock{})
	}

	require.Len(t, r.Locks, maxLosses)
	require.Equal(t, 2, r.MoreLocks)
}

// TestBucketKeepsLock checks that no recovery disables object lock, or leaves it without versioning.
func TestBucketKeepsLock(t *testing.T) {
	plain := buckets.Bucket{ID: "id", Created: time.UnixMilli(100), Versioning: "Suspended"}
	locked := buckets.Bucket{ID: "id", Created: plain.Created, Versioning: "Enabled", ObjectLock: true}
	withDefault := locked
	withDefault.DefaultRetention = lock.Default{Mode: lock.Compliance, Days: 30}
	public := withDefault
	public.Public = true

	for name, tt := range map[string]struct {
		journaled, old, want buckets.Bucket
		isListed             bool
	}{
		"only in the journal": {withDefault, plain, withDefault, false},
		"only in the index":   {plain, public, withDefault, true},
		"in both":             {locked, withDefault, locked, false},
		"in neither":          {plain, plain, plain, false},
	} {
		r := Recovery{newest: segment{Head: headOf(7)}}
		merged := map[string]buckets.Bucket{"b": tt.journaled}
		r.mergeBucket(merged, "b", tt.old)

		require.Equal(t, tt.want, merged["b"], name)
		require.Equal(t, tt.isListed, len(r.LockedBuckets) > 0, name)
	}
}

// TestRecreatedBucketKeepsLock has a bucket that was deleted after the journal's end, and created again
// with object lock. Its locked versions go into the journal's bucket, which must protect later ones too.
func TestRecreatedBucketKeepsLock(t *testing.T) {
	r := Recovery{newest: segment{Head: headOf(7)}, Versions: []Readded{{Name: "b/x"}}}
	merged := map[string]buckets.Bucket{"b": {ID: "first", Created: time.UnixMilli(100)}}
	second := buckets.Bucket{ID: "second", Created: time.UnixMilli(200), Versioning: "Enabled", ObjectLock: true}

	r.mergeBucket(merged, "b", second)
	require.True(t, merged["b"].ObjectLock)
	require.Equal(t, "Enabled", merged["b"].Versioning)
}

// TestCompareLocks checks what each choice undoes of a lock. If that is wrong, the command may
// recommend a choice that ends one.
func TestCompareLocks(t *testing.T) {
	held := lock.Lock{Hold: lock.On}
	released := lock.Lock{Hold: lock.Off}

	for name, tt := range map[string]struct {
		journaled, indexed      lock.Lock
		newer                   Side
		journalWins, indexStays string // as in TestCompareDocuments
	}{
		"the same":                {held, held, "", "", ""},
		"held in the journal":     {held, released, JournalSide, "", "locks"},
		"released in the journal": {released, held, JournalSide, "releases", "locks"},
		"held in the index":       {released, held, IndexSide, "", ""},
		"released in the index":   {held, released, IndexSide, "releases", ""},
		"either may be newer":     {held, released, "", "releases?", "locks?"},
	} {
		c := newComparer(t, twoVersions("x", tt.journaled), twoVersions("x", tt.indexed))
		c.clocks = agreeingClocks()
		makeNewer(t, c, tt.newer)
		require.NoError(t, c.compareIndices(t.Context()), name)

		require.Equal(t, tt.journalWins, kindsOf(c.result.JournalWins), name)
		require.Equal(t, tt.indexStays, kindsOf(c.result.IndexStays), name)
		require.Zero(t, c.result.AddedAgain, name)
	}
}

// makeNewer lets one side have the newer documents. For "", that stays unknown.
func makeNewer(t *testing.T, c *comparer, side Side) {
	switch side {
	case IndexSide: // it was written after the journal's end
		c.newest.Histories = c.old.Histories
		c.newest.Cursors = []int64{-1}
		c.hasNewestCounter = true

	case JournalSide: // the index is a snapshot, and has not been written since its counter
		c.newest.Histories = []string{"before the restore"}
		c.newest.Cursors = []int64{1000}
		require.NoError(t, c.setCounter(t.Context(), c.index))
	}
}
