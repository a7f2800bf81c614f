package es_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestIndexOfChapter7 opens the indices that chapter 7 has created. They must get the fields for removed blobs.
func TestIndexOfChapter7(t *testing.T) {
	indices := map[string]string{"@": mappings, "@-uploads": `"mappings": {
		"_meta": {"store": "second"}, "dynamic": false, "properties": {
		"upload": {"type": "keyword"}, "number": {"type": "long"}, "time": {"type": "long"}, "blob": {"type": "keyword"}
	}}`}
	s := newServer(t)
	for index, fields := range indices {
		s.send(t, http.MethodPut, "/"+index, "{"+fields+"}")
	}
	s.createVersions(t, "x", "h", 3)
	c := s.client(t)
	for index := range indices {
		require.Regexp(t, `"removedBlobs?":{"type":"keyword"}`, s.send(t, http.MethodGet, "/"+index, ""))
	}
	require.EqualValues(t, 4, addVersion(t, c, es.Metadata{Name: "x"}))
	require.Len(t, listVersions(t, c, "x"), 4)
	require.Equal(t, s.index+"/first", storeOf(t, c))
}

// TestIndexOfChapter5 checks that an index is refused if its versions do not list their blobs.
func TestIndexOfChapter5(t *testing.T) {
	s := newServer(t)
	s.send(t, http.MethodPut, "/@", "{"+strings.Replace(mappings, "blobs", "other", 1)+"}")
	s.requireRefused(t, "index @ belongs to chapter 5 or earlier")
}
