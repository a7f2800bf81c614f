package es_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestCacheAfterRestore replaces the index with an older state. A client that trusted its cache would return versions
// that no longer exist, or leave a gap.
func TestCacheAfterRestore(t *testing.T) {
	s := newServer(t)
	reader, writer := s.client(t), s.client(t)
	restored := map[string]int64{"missing": 0, "fewer": 2, "rewritten": 5, "more": 9}
	for name := range restored {
		s.createVersions(t, name, "lost", 4)
		require.EqualValues(t, 5, addVersion(t, writer, es.Metadata{Name: name, Hash: "lost"}))
		require.NoError(t, errorOf(reader.Latest(t.Context(), name)))
	}
	s.send(t, http.MethodDelete, "/@", "")
	s.restoreEmpty(t)
	for name, last := range restored {
		if last > 0 {
			s.createVersions(t, name, "", int(last))
		}
		requireNewest(t, reader, name, last, last)
		require.Equal(t, last+1, addVersion(t, writer, es.Metadata{Name: name}))
	}
}

// TestCacheSavesSearches refuses all searches. A client needs none for a new name, or for one that it has used, however
// many versions others have added since.
func TestCacheSavesSearches(t *testing.T) {
	s, set := newServer(t).behindProxy(t)
	c, other := s.client(t), s.client(t)
	set(refusing(s.expand("POST /@/_search"), http.StatusTooManyRequests, "no searches"))
	last := addVersion(t, c, es.Metadata{Name: "x"})
	for more := range int64(9) {
		for _, m := range numbered("x", last+1, last+more) {
			require.NoError(t, other.Create(t.Context(), m))
		}
		last += more
		requireNewest(t, c, "x", last, last)
	}
}
