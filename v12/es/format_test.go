package es_test

import (
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

func (s *server) setMeta(t *testing.T, meta string) {
	s.send(t, http.MethodPut, "/@/_mapping", `{"_meta":`+meta+`}`)
}

// TestLaterFormat checks that the format decides before anything else. The advice to recover would
// be wrong for an index that this release does not understand.
func TestLaterFormat(t *testing.T) {
	s := newServer(t)
	client := s.client(t)

	for _, meta := range []string{
		`{"store":"s","format":4}`,
		`{"store":"s","format":4,"outdated":true}`,
		`{"epoch":"of another type","format":1000}`,
		`{"store":"s","format":"2"}`,
		`{"store":"s","format":1.5}`,
	} {
		s.setMeta(t, meta)
		require.Equal(t, es.ErrTooNew, client.Ready(t.Context()), meta)
		require.Equal(t, es.ErrTooNew, errorOf(client.Indices().State(t.Context())), meta)
		require.Equal(t, es.ErrTooNew, errorOf(s.newClient()), meta)
	}

	for _, meta := range []string{`{"store":"s","format":3}`, `{"store":"s","format":3,"STORE":true}`} {
		s.setMeta(t, meta)
		require.NoError(t, client.Ready(t.Context()), meta)
	}
}

// TestNoWriteWithOtherFormat changes the format between the reads and the writes of a client.
func TestNoWriteWithOtherFormat(t *testing.T) {
	t.Run("later", func(t *testing.T) { requireNoWrite(t, `{"store":"s","format":4}`, es.ErrTooNew) })
	t.Run("earlier", func(t *testing.T) { requireNoWrite(t, `{"store":"s","format":2}`, es.ErrTooOld) })
}

func requireNoWrite(t *testing.T, meta string, want error) {
	s := newServer(t)
	ctx := t.Context()
	client := s.client(t)
	indices := client.Indices()

	version := whole("x", "h")
	version.Version = addVersion(t, client, version)
	staging, err := indices.CreateStaging(ctx, es.IndexMeta{Store: "s"}, 1, "")
	require.NoError(t, err)

	s.setMeta(t, meta)
	before := s.send(t, http.MethodGet, "/@*", "")
	stored := s.send(t, http.MethodGet, "/@/_doc/x_1", "")

	for name, err := range map[string]error{
		"remove":        client.RemoveVersions(ctx, version),
		"create":        client.Create(ctx, es.Metadata{Name: "y", Version: 1}),
		"overwrite":     client.Document("buckets").Overwrite(ctx, struct{}{}),
		"save":          client.MaintenanceDocument("active").Save(ctx, struct{}{}),
		"release":       client.Uploads().Release(ctx, []es.Record{{Upload: "u"}}),
		"label":         indices.SetMeta(ctx, es.IndexMeta{Store: "s"}),
		"unblock":       indices.UnblockWrites(ctx),
		"label staging": staging.Indices().SetMeta(ctx, es.IndexMeta{Store: "t"}),
		"publish":       indices.Publish(ctx, staging, s.index),
	} {
		require.ErrorIs(t, err, want, name)
	}
	require.JSONEq(t, before, s.send(t, http.MethodGet, "/@*", ""))
	require.JSONEq(t, stored, s.send(t, http.MethodGet, "/@/_doc/x_1", ""))

	s.setMeta(t, `{"store":"s","format":3}`)
	require.NoError(t, client.RemoveVersions(ctx, version))
}

// TestFormatAge checks that an earlier check counts only until the client knows better.
func TestFormatAge(t *testing.T) {
	s := newServer(t)
	client := clientWithLog(t, es.Config{URL: s.url, Index: s.index, FormatAge: time.Hour}, io.Discard)
	document := client.Document("any")

	s.setMeta(t, `{"store":"s","format":4}`)
	require.NoError(t, document.Overwrite(t.Context(), struct{}{}), "the write has cost another request")

	require.ErrorIs(t, client.Ready(t.Context()), es.ErrTooNew)
	require.ErrorIs(t, document.Overwrite(t.Context(), struct{}{}), es.ErrTooNew)
}
