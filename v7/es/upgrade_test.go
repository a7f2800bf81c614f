package es_test

import (
	"net/http"
	"strings"
	"testing"
)

// TestIndexOfChapter8 checks that this chapter stays out of a store whose maintenance would delete
// what it adds. The field removedBlobs shows that chapter 8 has used the index.
func TestIndexOfChapter8(t *testing.T) {
	s := newServer(t)
	s.send(t, http.MethodPut, "/@", "{"+mappings+"}")
	s.send(t, http.MethodPut, "/@/_mapping", `{"properties":{"removedBlobs":{"type":"keyword"}}}`)

	s.requireRefused(t, "index @ belongs to chapter 8 or later")
}

// TestIndexOfChapter5 checks that an index is refused if its versions do not list their blobs.
func TestIndexOfChapter5(t *testing.T) {
	s := newServer(t)
	s.send(t, http.MethodPut, "/@", "{"+strings.Replace(mappings, "blobs", "other", 1)+"}")
	s.requireRefused(t, "index @ belongs to chapter 5 or earlier")
}
