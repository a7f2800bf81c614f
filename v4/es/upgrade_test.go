package es_test

import (
	"net/http"
	"testing"
)

// TestIndexOfChapter8 checks that this chapter stays out of a store whose maintenance would delete what it adds.
func TestIndexOfChapter8(t *testing.T) {
	s := start(t)
	s.send(t, http.MethodPut, "/@", "{"+mappings+"}")
	s.send(t, http.MethodPut, "/@/_mapping", `{"properties":{"removedBlobs":{"type":"keyword"}}}`)
	s.requireRefused(t, "index @ belongs to chapter 8 or later")
}
