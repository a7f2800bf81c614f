package es_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestRaiseFormat checks that a new store can have locks, and that an upgraded one keeps the rest of
// its label when it gets the format.
func TestRaiseFormat(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	requireFormat := func(want int) {
		t.Helper()
		format, err := client.CurrentFormat(t.Context())
		require.NoError(t, err)
		require.Equal(t, want, format)
	}
	requireFormat(es.LockFormat)

	s.setMeta(t, `{"store":"s","epoch":7,"later":"kept"}`)
	requireFormat(es.FirstFormat)

	for _, format := range []int{es.LockFormat, es.LockFormat, es.FirstFormat} {
		require.NoError(t, client.Indices().RaiseFormat(t.Context(), format))
		requireFormat(es.LockFormat)
	}

	index := s.send(t, http.MethodGet, "/@", "")
	for _, field := range []string{`"store":"s"`, `"epoch":7`, `"later":"kept"`} {
		require.Contains(t, index, field)
	}

	s.setMeta(t, `{"store":"s","outdated":true}`)
	require.ErrorIs(t, client.Indices().RaiseFormat(t.Context(), es.LockFormat), es.ErrOutdated)
}

// TestFormatAfterRecovery checks that a recovery neither lets earlier releases back in, nor shuts them
// out of a store that they still share.
func TestFormatAfterRecovery(t *testing.T) {
	for name, tt := range map[string]struct {
		old           es.IndexMeta
		journal, want int
	}{
		"not enabled":              {es.IndexMeta{Store: "ours"}, 1, 0},
		"not enabled, and lost":    {es.IndexMeta{}, 1, 0},
		"enabled, and lost":        {es.IndexMeta{}, 2, 2},
		"a snapshot from before":   {es.IndexMeta{Store: "ours"}, 2, 2},
		"the journal lacks it":     {es.IndexMeta{Store: "ours", Format: 2}, 1, 2},
		"a new store in its place": {es.IndexMeta{Store: "other", Format: 2}, 1, 0},
	} {
		require.Equal(t, tt.want, tt.old.AfterRecovery("ours", 1, tt.journal).Format, name)
	}
}
