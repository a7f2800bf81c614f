package es_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter8/es"
)

// TestUploadsAreDeleted loses the index of the uploads. Uploads must fail, but versions can still be added.
func TestUploadsAreDeleted(t *testing.T) {
	s, ctx := newServer(t), t.Context()
	running := s.client(t)
	require.NoError(t, running.Uploads().BeginUpload(ctx, es.Record{Upload: "u"}))
	s.send(t, http.MethodDelete, "/@-uploads", "")
	for _, c := range []*es.Client{running, s.client(t)} {
		requireUnavailable(t, c.Uploads().BeginUpload(ctx, es.Record{Upload: "new"}), lostAdvice)
		requireUnavailable(t, c.Uploads().AddRecord(ctx, es.Record{Upload: "u", Number: 1}), lostAdvice)
		requireUnavailable(t, errorOf(c.Uploads().Records(ctx, "u", 0)), lostAdvice)
		addVersion(t, c, es.Metadata{Name: "x"})
	}
	s.requireMissing(t, "/@-uploads")
}

// TestOnlyUploadsAreRestored checks that the index of the uploads proves that the store is not new.
func TestOnlyUploadsAreRestored(t *testing.T) {
	s := newServer(t)
	s.send(t, http.MethodPut, "/@-uploads", "")
	requireUnavailable(t, errorOf(s.client(t).Add(t.Context(), es.Metadata{Name: "x"})), lostAdvice)
	s.requireMissing(t, "/@")
}
