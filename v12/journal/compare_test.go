package journal

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestCompareDocuments checks what each choice undoes if one document differs. The last segment is
// from the time 100, and it is not known which side has the newer settings.
func TestCompareDocuments(t *testing.T) {
	const (
		version   = `{"name":"x","version":1,"hash":"h","added":90}`
		later     = `{"name":"x","version":1,"hash":"h","added":110}`
		marker    = `{"name":"x","version":1,"added":90}`
		tombstone = `{"version":1,"added":90,"removed":true}`
		gap       = `{"version":1,"added":-1,"removed":true}`
		rules     = `{"Rules":[{"ID":"a"}]}`
		applied   = `{"Rules":[{"ID":"a"}],"Applied":"2020-01-01T00:00:00Z"}`
	)
	bucketsOf := func(fields string) string {
		return `{"buckets":{"b":{"ID":"1","Created":"1970-01-01T00:00:00Z",` + fields + `}}}`
	}
	private := bucketsOf(`"Public":false`)
	public := bucketsOf(`"Public":true`)
	retagged := bucketsOf(`"Retagged":"2020-01-01T00:00:00Z"`)
	created := bucketsOf(`"Created":"2020-01-01T00:00:00Z"`)

	for name, tt := range map[string]struct {
		id, journaled, indexed  string
		journalWins, indexStays string // the kind that it undoes, with "?" if that is not certain
	}{
		"the same version":           {"x_1", version, version, "", ""},
		"a lost version":             {"x_1", version, "", "", "versions"},
		"a gap in its place":         {"x_1", version, gap, "", "versions"},
		"its number is reused":       {"x_1", version, later, "", "versions"},
		"a lost marker":              {"x_1", marker, "", "", "deletions"},
		"a lost removal":             {"x_1", tombstone, version, "", "deletions"},
		"a later removal":            {"x_1", version, tombstone, "deletions", ""},
		"a later version":            {"x_1", "", later, "", ""},
		"only a tombstone is lost":   {"x_1", tombstone, "", "", ""},
		"other accounts":             {"accounts", `{"sealed":"a"}`, `{"sealed":"b"}`, "accounts?", "accounts?"},
		"lost accounts":              {"accounts", `{"sealed":"a"}`, "", "", "accounts"},
		"the first accounts":         {"accounts", "", `{"sealed":"a"}`, "accounts", ""},
		"other settings":             {"buckets", private, public, "buckets?", "buckets?"},
		"a note of the store itself": {"buckets", private, retagged, "", ""},
		"lost buckets":               {"buckets", private, "", "", "buckets"},
		"a later bucket":             {"buckets", "", created, "", ""},
		"a bucket that is left out":  {"buckets", "", private, "buckets", ""},
		"other rules":                {"lifecycle:b:1", rules, "{}", "rules?", "rules?"},
		"rules that were applied":    {"lifecycle:b:1", rules, applied, "", ""},
		"lost tags":                  {"tags:a:1", `{"tags":"a=1"}`, "", "", "tags"},
		"later tags":                 {"tags:a:1", "", `{"tags":"a=1"}`, "tags?", ""},
		"another map":                {"map", `{"changes":[]}`, "{}", "", ""},
	} {
		c := newComparer(t, documentOf(tt.id, tt.journaled), documentOf(tt.id, tt.indexed))
		require.NoError(t, c.compareIndices(t.Context()), name)

		require.Equal(t, tt.journalWins, kindsOf(c.result.JournalWins), name)
		require.Equal(t, tt.indexStays, kindsOf(c.result.IndexStays), name)
		require.Empty(t, c.doubts(nil), name)
	}
}

// An earlier recovery has gone on without the version, so the merge will leave it out.
func TestCompareLeftBehind(t *testing.T) {
	c := newComparer(t, nil, documentOf("x_1", `{"name":"x","version":1,"hash":"h","added":90}`))
	c.newest.Epoch = counterStep

	require.NoError(t, c.compareIndices(t.Context()))
	require.Equal(t, "versions", kindsOf(c.result.JournalWins))
	require.Zero(t, c.result.AddedAgain)
}

// A client has written to a bucket of the snapshot, which the journal has deleted.
func TestCompareMixedBucket(t *testing.T) {
	c := newComparer(t, documentOf("buckets", "{}"), slices.Concat(
		documentOf("buckets", `{"buckets":{"b":{"ID":"1","Created":"1970-01-01T00:00:00Z"}}}`),
		documentOf("b/x_1", `{"name":"b/x","version":1,"hash":"h","added":110}`),
		documentOf("b/y_1", `{"name":"b/y","version":1,"hash":"h","added":110}`),
	))

	require.NoError(t, c.compareIndices(t.Context()))
	require.Contains(t, c.result.JournalWins, Undone{Kind: Buckets, Count: 1, Names: []string{"b"}, Certain: true})
}

// TestCompareCountsAll has more than a page of documents, and must keep only some names.
func TestCompareCountsAll(t *testing.T) {
	const count = 1100
	var versions []es.Change
	for i := range count {
		source := fmt.Sprintf(`{"name":"%d","version":1,"hash":"h"}`, i)
		versions = append(versions, documentOf(fmt.Sprint(i, "_1"), source)...)
	}

	c := newComparer(t, versions, versions[:1])
	require.NoError(t, c.compareIndices(t.Context()))
	require.Equal(t, count-1, c.result.IndexStays[0].Count)
	require.Len(t, c.result.IndexStays[0].Names, maxExamples)
}

// What cannot be read may be anything, so no choice is known to be harmless.
func TestDoubtsPreventRecommendation(t *testing.T) {
	for name, change := range map[string]func(*comparer){
		"a lost segment":  func(c *comparer) { c.Unreadable = []string{"lost"} },
		"no checkpoint":   func(c *comparer) { c.Complete = time.Time{} },
		"silent disks":    func(c *comparer) { c.Silent = []string{"a", "b", "c"} },
		"a newer journal": func(c *comparer) { c.MovedOn = true },
		"a damaged document": func(c *comparer) {
			require.NoError(t, c.compareDocuments(t.Context(), pair{id: "x_1", indexed: []byte("{}")}))
		},
	} {
		c := &comparer{Recovery: &Recovery{Complete: time.Now()}}
		c.options.Log = slog.New(slog.DiscardHandler)
		require.Empty(t, c.doubts(nil), name)
		require.NotEmpty(t, c.doubts(es.ErrUnreachable), name)

		change(c)
		result := Comparison{Doubts: c.doubts(nil)}
		require.Empty(t, result.harmlessChoice(), name)
	}
}

// TestNewerWrite checks which side has the newer document. The journal has read each shard up to
// write 10, and the counter in the index has write 8.
func TestNewerWrite(t *testing.T) {
	for name, tt := range map[string]struct {
		journaled, indexed []string // histories; the document is in the first shard
		hasNewestCounter   bool
		seqNo              int64
		want               Side
	}{
		"a moved index":             {[]string{"a"}, []string{"x"}, true, 11, IndexSide},
		"an old snapshot":           {[]string{"a"}, []string{"x"}, false, 7, JournalSide},
		"written after the restore": {[]string{"a"}, []string{"x"}, false, 9, ""},
		"and beyond the cursor":     {[]string{"a"}, []string{"x"}, false, 11, ""},
		"beside a lost shard":       {[]string{"a", "b"}, []string{"a", "x"}, false, 11, IndexSide},
		"in a lost shard":           {[]string{"a", "b"}, []string{"x", "b"}, true, 11, ""},
		"early in a lost shard":     {[]string{"a", "b"}, []string{"x", "b"}, true, 7, ""},
		"from before a split":       {[]string{"a", "b"}, []string{"x"}, true, 11, ""},
	} {
		c := comparer{Recovery: &Recovery{Complete: time.Now(), hasNewestCounter: tt.hasNewestCounter}}
		c.counterSeqNo = 8
		c.newest.Histories = tt.journaled
		c.newest.Cursors = slices.Repeat([]int64{10}, len(tt.journaled))
		c.old.Histories = tt.indexed
		require.Equal(t, tt.want, c.newerWrite(0, tt.seqNo), name)

		c.Unreadable = []string{"a segment that may have the write"}
		require.NotEqual(t, JournalSide, c.newerWrite(0, tt.seqNo), name)

		c.newest.Epoch = counterStep
		require.Empty(t, c.newerWrite(0, tt.seqNo), "%s, from before a recovery", name)
	}
}

// If the lost shard has held the counter, the others may still have changes that the journal lacks.
func TestLostCounterMayHideNewerShards(t *testing.T) {
	r := Recovery{old: es.State{Name: "metadata", Histories: []string{"a", "x"}, Highest: []int64{10, 20}}}
	r.newest.Histories = []string{"a", "b"}
	r.newest.Cursors = []int64{10, 10}
	require.False(t, r.MayBeNewer())

	r.old.Highest[0]++
	require.True(t, r.MayBeNewer())
}

// newComparer returns a comparer of two indices with these documents.
func newComparer(t *testing.T, journaled, indexed []es.Change) *comparer {
	ctx := t.Context()
	metadata := newWriter(t).Metadata
	require.NoError(t, metadata.Indices().Apply(ctx, indexed))

	scratch, err := metadata.Indices().CreateScratch(ctx, 1)
	require.NoError(t, err)
	require.NoError(t, scratch.Indices().Apply(ctx, journaled))

	r := &Recovery{Complete: time.Now(), metadata: metadata, newest: segment{Head: headOf(7)}}
	r.options = Options{Progress: t.Logf, Log: slog.New(slog.DiscardHandler)}
	_, err = r.loadOldIndex(ctx)
	require.NoError(t, err)

	return &comparer{Recovery: r, index: metadata, scratch: scratch}
}

// documentOf returns a list with one document, or none if source is "".
func documentOf(id, source string) []es.Change {
	if source == "" {
		return nil
	}
	return []es.Change{{ID: id, Source: json.RawMessage(source)}}
}

func kindsOf(list []Undone) string {
	var kinds string
	for _, undone := range list {
		kinds += string(undone.Kind)
		if !undone.Certain {
			kinds += "?"
		}
	}
	return kinds
}
