package objects

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter11/es"
	"gostore/common/hash"
)

// TestEmptyBodyWithOtherHash announces somebody else's hash for an empty body, while the memory for small objects is
// used up. If Put gets as far as the data services, it replaces the shards of the other object.
func TestEmptyBodyWithOtherHash(t *testing.T) {
	var h Service
	h.memory.used.Store(maxMemory + 1)
	_, err := h.Put(t.Context(), es.Metadata{Name: "empty"}, hash.Of([]byte("victim")), http.NoBody, nil)
	require.ErrorIs(t, err, hash.ErrMismatch)
}
