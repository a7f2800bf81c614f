package es_test

import (
	"net/http"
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
