package objects

import (
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/hash"
	"gostore/common/metrics"
)

// TestEmptyBodyWithOtherHash announces somebody else's hash for an empty body, while the memory for small objects is
// used up. If Put gets as far as the data services, it replaces the shards of the other object.
func TestEmptyBodyWithOtherHash(t *testing.T) {
	var h Service
	h.memory.used.Store(maxMemory + 1)
	_, err := h.Put(t.Context(), es.Metadata{Name: "empty"}, hash.Of([]byte("victim")), http.NoBody, nil)
	require.ErrorIs(t, err, hash.ErrMismatch)
}

// TestShortSmallBody checks that Put refuses a small body that ends early. The rest of its buffer holds the bytes of an
// earlier object, and nothing checks the hash again.
func TestShortSmallBody(t *testing.T) {
	unreachable := es.Config{URL: "http://127.0.0.1:1", Index: "metadata"} // Put must not get that far
	versions, err := es.New(unreachable, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer versions.Close()
	m, blob := es.Metadata{Name: "short", Size: 5}, hash.Of([]byte("hello"))
	_, err = New(nil, versions, nil).Put(t.Context(), m, blob, strings.NewReader("hel"), nil)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
}
