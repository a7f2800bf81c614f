package journal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/es"
)

// TestExamineOldIndex checks that a recovery replaces every outdated index, and no other. If the
// index may be newer than the journal, the operator must decide.
func TestExamineOldIndex(t *testing.T) {
	type facts struct {
		index   es.State
		counter es.Counter
		disks   map[string]int64
		isLost  bool
	}
	recoveredFrom := func(segment int64) func(*facts) {
		return func(f *facts) { f.counter.Recovered = &es.Recovered{Segment: segment} }
	}

	for name, tt := range map[string]struct {
		change             func(*facts)
		needed, mayBeNewer bool
		highest            int64 // the new epoch must pass it
	}{
		"current":           {func(*facts) {}, false, true, 20},
		"being raised":      {func(f *facts) { f.counter.Value = 21 }, false, true, 21},
		"one disk is wrong": {func(f *facts) { f.disks["a"] = 99 }, false, true, 20},
		"just recovered":    {recoveredFrom(3), false, true, 20},
		"of a later epoch":  {func(f *facts) { f.index.Epoch = 30 }, false, true, 30},
		"an old rehearsal":  {recoveredFrom(2), true, false, 20},
		"lost":              {func(f *facts) { f.isLost = true }, true, false, 20},
		"rolled back":       {func(f *facts) { f.counter.Value = 19 }, true, false, 20},
		"no counters":       {func(f *facts) { *f = facts{index: f.index} }, true, false, 5},
		"of another store":  {func(f *facts) { f.index.Store = "other" }, true, false, 20},
		"restored":          {func(f *facts) { f.index.Histories[0] = "x" }, true, true, 20},
		"lacks a write":     {func(f *facts) { f.index.Highest[0]-- }, true, true, 20},
	} {
		f := facts{index: state(5, "ba", 7, 0), disks: map[string]int64{"a": 20, "b": 20, "c": 20}}
		f.index.Store = "ours"
		f.counter.Value = 20
		tt.change(&f)

		r := Recovery{Store: "metadata/ours", old: f.index}
		r.examineOldIndex(*followingHead(), f.disks, f.counter, f.isLost)
		require.Equal(t, tt.needed, r.Needed, name)
		require.Equal(t, tt.mayBeNewer, r.hasNewestCounter, name)

		epoch := tt.highest + counterStep
		require.Equal(t, es.IndexMeta{Store: "ours", Format: 3, Epoch: epoch}, r.newMeta, name)
		require.Equal(t, &es.Recovered{Segment: 3, Epoch: epoch}, r.counter.Recovered, name)
		require.Equal(t, min(tt.highest, 20), r.counter.Value, name)
	}
}

// TestLossNeedsConsent checks which recoveries stop without --accept-loss, and which even with it.
func TestLossNeedsConsent(t *testing.T) {
	for name, tt := range map[string]struct {
		change        func(*Recovery)
		without, with bool // whether it goes on
	}{
		"nothing is missing":     {func(*Recovery) {}, true, true},
		"a segment is lost":      {func(r *Recovery) { r.Unreadable = []string{"lost"} }, false, true},
		"no checkpoint":          {func(r *Recovery) { r.Complete = time.Time{} }, false, true},
		"the index may be newer": {func(r *Recovery) { r.hasNewestCounter = true }, false, true},
		"no journal":             {func(r *Recovery) { r.newest = segment{} }, false, false},
	} {
		for acceptLoss, want := range map[bool]bool{false: tt.without, true: tt.with} {
			r := Recovery{newest: segment{Head: headOf(7)}, Complete: time.Now()}
			r.options = Options{AcceptLoss: acceptLoss, AcceptOlder: acceptLoss}
			tt.change(&r)

			goesOn := r.checkReplaceable(t.Context()) == nil && r.checkComplete() == nil
			require.Equal(t, want, goesOn, "%s, AcceptLoss %v", name, acceptLoss)
		}
	}
}

// TestForeignIndex checks that the documents of another store are neither merged nor accepted.
func TestForeignIndex(t *testing.T) {
	r := Recovery{newMeta: es.IndexMeta{Store: "ours"}}
	for store, want := range map[string]bool{"": false, "ours": false, "other": true} {
		r.old.Store = store
		require.Equal(t, want, r.oldIsOfOtherStore(), store)
	}

	for _, index := range []es.State{{}, {Name: "metadata", IndexMeta: es.IndexMeta{Store: "other"}}} {
		r.old = index
		require.ErrorContains(t, r.AcceptRollback(t.Context()), "no index of this store")

		toMerge, err := r.retireOldIndex(t.Context())
		require.NoError(t, err)
		require.Nil(t, toMerge)
	}
}

// TestForeignIndexMustBeEmpty checks that a wrong ES_SERVER does not destroy another store.
func TestForeignIndexMustBeEmpty(t *testing.T) {
	r := Recovery{metadata: newWriter(t).Metadata, newest: segment{Head: headOf(7)}}
	r.options.AcceptOlder = true
	_, err := r.loadOldIndex(t.Context())
	require.NoError(t, err)
	require.NoError(t, r.checkReplaceable(t.Context()))

	require.NoError(t, r.metadata.Create(t.Context(), es.Metadata{Name: "x", Version: 1}))
	require.ErrorContains(t, r.checkReplaceable(t.Context()), "another store")
}

// A gap that stays hides all later versions of its object.
func TestMayHaveGaps(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*Recovery)
		want   []es.Blob
	}{
		"complete":              {func(*Recovery) {}, blobsOf(3)},
		"a segment is lost":     {func(r *Recovery) { r.Unreadable = []string{"lost"} }, blobsOf(1, 2, 3)},
		"the writer was behind": {func(r *Recovery) { r.newest.Time = time.Now() }, blobsOf(1, 2, 3)},
	} {
		r := Recovery{newest: segment{Head: headOf(3)}}
		tt.change(&r)
		require.Equal(t, tt.want, r.mayHaveGaps(blobsOf(1, 2, 3)), name)
	}
}

// TestEndOfJournal checks when a recovery from segment 7 warns that it may have missed the end.
func TestEndOfJournal(t *testing.T) {
	r := Recovery{counter: es.Counter{Value: 20, Recovered: &es.Recovered{Segment: 7}}}
	var members []placement.Change
	for _, id := range []string{"4", "3", "2", "1", "0"} {
		members = append(members, placement.Change{ID: id, Address: "host" + id})
	}

	for name, tt := range map[string]struct {
		pointers map[string]Head
		counters map[string]int64
		isBehind bool
		silent   []string
	}{
		"two are down":     {pointersTo(7, 7, 7), map[string]int64{"0": 20, "1": 20}, false, nil},
		"a third is empty": {pointersTo(7, 7, 0), nil, false, []string{"host2", "host3", "host4"}},
		"one is ahead":     {pointersTo(8, 7, 7), map[string]int64{"0": 21, "1": 20}, false, nil},
		"a new segment":    {pointersTo(8, 8, 7), nil, true, nil},
		"a higher counter": {pointersTo(7, 7, 7), map[string]int64{"0": 21, "1": 21}, true, nil},
	} {
		require.Equal(t, tt.isBehind, r.isBehind(tt.pointers, tt.counters), name)
		require.Equal(t, tt.silent, silentMembers(members, tt.pointers), name)
	}
}
