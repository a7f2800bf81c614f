package es_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestRebuild replaces an index the way a recovery does. The old documents must survive in a copy,
// and missing numbers must get tombstones.
func TestRebuild(t *testing.T) {
	const count = 1100 // more than one page of changes
	s := newServer(t)
	ctx := t.Context()
	client := s.client(t)
	indices := client.Indices()
	s.createVersions(t, "x", whole("x", "").Hash, count)
	large := inPieces("large", "a", "b")
	addVersion(t, client, large)

	state, err := indices.State(ctx)
	require.NoError(t, err)
	require.Equal(t, []int64{count}, state.Highest)
	require.Positive(t, state.GlobalCheckpoints[0])

	abandoned, err := indices.CreateStaging(ctx, state.IndexMeta, 1, state.Name)
	require.NoError(t, err)
	staging, err := indices.CreateStaging(ctx, state.IndexMeta, 1, state.Name)
	require.NoError(t, err)
	s.requireMissing(t, "/"+abandoned.Indices().Name())

	copyClient, err := indices.BlockWrites(ctx, state)
	require.NoError(t, err)

	// The new index gets only the last three versions of x, and the large object.
	changes, last, err := state.Changes(ctx, 0, count-4, count)
	require.NoError(t, err)
	require.EqualValues(t, count, last)
	require.NoError(t, staging.Indices().Apply(ctx, changes))

	// And version 4 of y, so three numbers are missing. Those of x are above the limit.
	onlyY := []es.Change{{ID: "y_4", Source: []byte(`{"name":"y","version":4}`)}}
	require.NoError(t, staging.Indices().Apply(ctx, onlyY))
	for _, want := range []int{3, 0} {
		filled, err := staging.Indices().FillGaps(ctx, slices.Concat(changes, onlyY), 10)
		require.NoError(t, err)
		require.Equal(t, want, filled)
	}

	require.NoError(t, indices.Publish(ctx, staging, state.Name))
	require.Len(t, listVersions(t, client, "x"), 3)
	require.Len(t, listVersions(t, copyClient, "x"), count)
	requireBlobs(t, client, large, large.Blobs...)
	require.Equal(t, sizesOf("", "a"), named(t, client, "", "a"))

	_, err = indices.CreateStaging(ctx, state.IndexMeta, 1, state.Name)
	require.ErrorContains(t, err, "another recovery has just published")
}
