package es_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/es"
)

type report struct{ Pass int }

// TestDocumentChangesOnlyFromWhatWasRead checks that no process overwrites a change that it has not seen.
func TestDocumentChangesOnlyFromWhatWasRead(t *testing.T) {
	c, ctx := newServer(t).client(t), t.Context()
	one, other := c.MaintenanceDocument("report"), c.MaintenanceDocument("report")
	var got report
	require.NoError(t, one.Load(ctx, &got))
	require.NoError(t, one.Save(ctx, report{1}))
	require.ErrorIs(t, other.Save(ctx, report{2}), es.ErrConflict)
	require.NoError(t, other.Load(ctx, &got))
	require.NoError(t, one.Save(ctx, report{3}))
	require.ErrorIs(t, other.Save(ctx, report{4}), es.ErrConflict)
	require.NoError(t, other.Load(ctx, &got))
	require.Equal(t, report{3}, got)
	require.NoError(t, other.Save(ctx, report{5}))
	require.NoError(t, c.MaintenanceDocument("another").Save(ctx, report{6}))
}

// TestReportIsDeleted checks that a lost report is not taken for a store that has never had maintenance.
func TestReportIsDeleted(t *testing.T) {
	s := newServer(t)
	running := s.client(t)
	require.NoError(t, running.MaintenanceDocument("report").Save(t.Context(), report{1}))
	s.send(t, http.MethodDelete, "/@-maintenance", "")
	for _, c := range []*es.Client{running, s.client(t)} {
		requireUnavailable(t, c.MaintenanceDocument("report").Load(t.Context(), &report{}), lostAdvice)
		requireUnavailable(t, c.MaintenanceDocument("report").Save(t.Context(), report{2}), lostAdvice)
	}
	s.requireMissing(t, "/@-maintenance")
}

// requireChanged checks that a document has changed, and that it has not after another Load.
func requireChanged(t *testing.T, document *es.Document) {
	t.Helper()
	changed, err := document.HasChanged(t.Context())
	require.NoError(t, err)
	require.True(t, changed)

	require.NoError(t, document.Load(t.Context(), &report{}))
	changed, err = document.HasChanged(t.Context())
	require.NoError(t, err)
	require.False(t, changed)
}

// overwrite saves value, whatever the document contains.
func overwrite(t *testing.T, document *es.Document, value report) {
	t.Helper()
	require.NoError(t, document.Load(t.Context(), &report{}))
	require.NoError(t, document.Save(t.Context(), value))
}

// TestHasChanged checks that a cache misses no change, even if a restored index has given the
// numbers of the cached write to another one.
func TestHasChanged(t *testing.T) {
	s := newServer(t)
	c := s.client(t)
	ctx := t.Context()
	s.send(t, http.MethodPut, "/@/_block/write", "")
	s.send(t, http.MethodPut, "/@/_clone/@-snapshot", "")

	cached := c.Document("settings")
	for pass := range 2 {
		s.send(t, http.MethodDelete, "/@", "")
		s.send(t, http.MethodPut, "/@-snapshot/_clone/@", "")
		s.send(t, http.MethodPut, "/@/_settings", `{"index.blocks.write":null}`)
		require.NoError(t, c.Ready(ctx))

		overwrite(t, c.Document("settings"), report{pass})
		requireChanged(t, cached)
	}

	s.send(t, http.MethodPost, "/@/_bulk", `{"delete":{"_id":"settings"}}`+"\n")
	requireChanged(t, cached)

	for pass := range 2 {
		overwrite(t, c.Document("settings"), report{pass})
		requireChanged(t, cached)
	}
}
