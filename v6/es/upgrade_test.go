package es_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestIndexOfChapter8 checks that this chapter stays out of a store whose maintenance would delete
// what it adds. The field removedBlobs shows that chapter 8 has used the index.
func TestIndexOfChapter8(t *testing.T) {
	s := newServer(t)
	s.send(t, http.MethodPut, "/@", "{"+mappings+"}")
	s.send(t, http.MethodPut, "/@/_mapping", `{"properties":{"removedBlobs":{"type":"keyword"}}}`)

	s.requireRefused(t, "index @ belongs to chapter 8 or later")
}

// TestIndexOfChapter5 checks that the index gets the field blobs, and that a version without it is one blob.
func TestIndexOfChapter5(t *testing.T) {
	s := newServer(t)
	s.send(t, http.MethodPut, "/@", "{"+mappings+"}")
	s.createVersions(t, "x", whole("x", "").Hash, 1)
	c := s.client(t)
	require.Contains(t, s.send(t, http.MethodGet, "/@", ""), `"blobs":{"type":"keyword"}`)
	requireBlobs(t, c, listVersions(t, c, "x")[0], blobOf(""))
}
