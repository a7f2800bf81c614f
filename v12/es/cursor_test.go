package es_test

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/hash"
)

func indexState(t *testing.T, client *es.Client) es.State {
	state, err := client.Indices().State(t.Context())
	require.NoError(t, err)
	return state
}

// awaitCursor returns a cursor after all writes so far. The global checkpoint follows them a little
// later.
func awaitCursor(t *testing.T, client *es.Client) es.Cursor {
	for {
		state := indexState(t, client)
		if slices.Equal(state.GlobalCheckpoints, state.Highest) {
			return state.Cursor()
		}
	}
}

func changedSince(t *testing.T, client *es.Client, cursor es.Cursor) []string {
	var all []string
	err := indexState(t, client).EachChanged(t.Context(), cursor, func(names []string) error {
		all = append(all, names...)
		return nil
	})
	require.NoError(t, err)
	return all
}

// TestChangedNames checks that a removal names its object too, although a tombstone has no field
// "name", and its ID may have only a short form of it.
func TestChangedNames(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	removed := []string{"a_1_2", "long/" + strings.Repeat("x", 1000), "nul\x00"}
	for _, name := range append([]string{"unchanged"}, removed...) {
		addVersion(t, client, es.Metadata{Name: name})
	}

	cursor := awaitCursor(t, client)
	require.Empty(t, changedSince(t, client, cursor))

	for _, name := range removed {
		require.NoError(t, client.RemoveVersions(t.Context(), es.Metadata{Name: name, Version: 1}))
	}
	s.createVersions(t, "often", "", 600) // several pages
	addVersion(t, client, es.Metadata{Name: "the last"})
	require.NoError(t, client.Document("settings").Overwrite(t.Context(), map[string]int{"a": 1}))

	require.Equal(t, append(removed, "often", "the last"), changedSince(t, client, cursor))
}

func TestCursorOfAnotherIndex(t *testing.T) {
	state := es.State{Histories: []string{"a", "b"}, Highest: []int64{10, 20}}

	writes, ok := state.WritesSince(es.Cursor{Histories: state.Histories, Checkpoints: []int64{-1, 15}})
	require.True(t, ok)
	require.EqualValues(t, 16, writes)

	for reason, cursor := range map[string]es.Cursor{
		"unknown":   {},
		"split":     {Histories: []string{"a"}, Checkpoints: []int64{1}},
		"restored":  {Histories: []string{"a", "c"}, Checkpoints: []int64{1, 1}},
		"recovered": {Histories: state.Histories, Checkpoints: []int64{1, 1}, Epoch: 1},
		"gone back": {Histories: state.Histories, Checkpoints: []int64{1, 21}},
		"too short": {Histories: state.Histories, Checkpoints: []int64{1}},
		"negative":  {Histories: state.Histories, Checkpoints: []int64{1, -2}},
	} {
		_, ok := state.WritesSince(cursor)
		require.False(t, ok, reason)
	}
}

// TestRemovedSince checks that the collector hears of each way to give up a blob, and of no other
// write.
func TestRemovedSince(t *testing.T) {
	ctx := t.Context()
	client := newServer(t).client(t)
	references := client.References()
	require.NoError(t, references.Refresh(ctx))

	var cursors es.Cursors
	hasRemoved := func() bool {
		removed, _, err := references.RemovedSince(ctx, cursors)
		require.NoError(t, err)

		for again := true; again; { // until the global checkpoints have caught up
			_, cursors, err = references.RemovedSince(ctx, cursors)
			require.NoError(t, err)
			again, _, err = references.RemovedSince(ctx, cursors)
			require.NoError(t, err)
		}
		return removed
	}
	require.True(t, hasRemoved(), "unknown cursors")

	blob := es.Blob{Hash: hash.Of([]byte("x")), Size: 1}
	version := es.Metadata{Name: "x", Version: 1, Size: 1, Hash: blob.Hash.String()}
	record := es.Record{Upload: "id", Number: 1, Blob: blob}
	segments := client.Indices().Segments()

	require.NoError(t, client.Create(ctx, version))
	require.NoError(t, segments.Create(ctx, version))
	require.NoError(t, client.Uploads().AddRecord(ctx, record))
	require.False(t, hasRemoved(), "additions")

	require.NoError(t, client.RemoveVersions(ctx, version))
	require.True(t, hasRemoved(), "a version")

	require.NoError(t, segments.RemoveVersions(ctx, version))
	require.True(t, hasRemoved(), "a segment")

	require.NoError(t, client.Uploads().Release(ctx, []es.Record{record}))
	require.True(t, hasRemoved(), "a piece")
}

// TestNamesWithManyVersions checks that the pages of one name do not search the other names too.
// Elasticsearch would visit all their versions each time.
func TestNamesWithManyVersions(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)

	names := []string{"a", "b", "c", "d", "missing"}
	counts := map[string]int{"a": 1600, "b": 1, "c": 500, "d": 700}
	for name, count := range counts {
		s.createVersions(t, name, "", count)
	}
	s.createVersions(t, "ab", "", 1)
	require.NoError(t, client.RefreshVersions(t.Context()))

	var searchesOfAll atomic.Int64
	setFault(func(_ *http.Request, body string) (int, string) {
		if strings.Contains(body, `["a","b"`) {
			searchesOfAll.Add(1)
		}
		return passOn, ""
	})

	ascending := map[string]int{}
	err := client.EachOf(t.Context(), names, func(version es.Metadata) error {
		ascending[version.Name]++
		require.EqualValues(t, ascending[version.Name], version.Version)
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, counts, ascending)

	descending := map[string]int{}
	store := &buckets.Store{Metadata: client}
	for version, err := range store.AllVersionsOf(t.Context(), names) {
		require.NoError(t, err)
		require.EqualValues(t, counts[version.Name]-descending[version.Name], version.Version)
		descending[version.Name]++
	}
	require.Equal(t, counts, descending)

	require.EqualValues(t, 3, searchesOfAll.Load(), "only the first pages: one search, and two")
}
