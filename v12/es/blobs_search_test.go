package es_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/tools/ci"
)

// putDocuments stores n documents. Their IDs begin with name.
func (s *server) putDocuments(t *testing.T, name string, n int, source func(i int) string) {
	var bulk strings.Builder
	for i := range n {
		fmt.Fprintf(&bulk, `{"index":{"_id":"%s%d_1"}}`+"\n%s\n", name, i, source(i))
	}
	s.load(t, "@", bulk.String())
}

// entryOf returns the entry for a blob, in JSON.
func entryOf(content string) string {
	return fmt.Sprintf(`"%s:%d"`, blobOf(content).Hash.Hex(), len(content))
}

// TestSharedBlobHidesNoOther stores one candidate again under many keys. If their hits hid the
// other one, the collector would remove the blob of an object.
func TestSharedBlobHidesNoOther(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	references := referencesOf(t, client)
	s.putDocuments(t, "copy", ci.Size(200, 20_000), func(int) string {
		return `{"blobs":[` + entryOf("shared") + `]}`
	})
	addVersion(t, client, whole("last", "single"))

	found, err := references.ReferencedNow(t.Context(), hashesOf("shared", "single", "orphan"))
	require.NoError(t, err)
	require.Equal(t, hashesOf("shared", "single"), hashesIn(found))
	require.Equal(t, sizesOf("shared", "single"), named(t, client, "shared", "single", "orphan"))
}

// TestHitsWithoutNames checks that a hit is an error if it does not say which blob it needs.
func TestHitsWithoutNames(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	references := referencesOf(t, s.client(t))

	setFault(func(*http.Request, string) (int, string) {
		return http.StatusOK, `{"_shards":{"total":1},"hits":{"hits":[{"_id":"x_1"}]}}`
	})
	requireUnavailable(t, errorOf(references.Referenced(t.Context(), hashesOf("a", "b"))), "partial")
}

// TestSearchesReadNoLists checks that a pass does not read a new object's list for each piece.
func TestSearchesReadNoLists(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	addVersion(t, client, inPieces("large", "a", "b"))
	s.createTombstones(t, "a", 1, 1)
	references := referencesOf(t, client)

	setFault(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/_mget") {
			return http.StatusForbidden, "{}"
		}
		return passOn, ""
	})
	require.NoError(t, errorOf(references.Referenced(t.Context(), hashesOf("a"))))
	require.NoError(t, errorOf(references.ReferencedNow(t.Context(), hashesOf("a"))))
	require.NoError(t, errorOf(references.Removed(t.Context(), hashesOf("a"))))
	require.Error(t, errorOf(references.ReferencedWithSizes(t.Context(), hashesOf("a"))))
}

// TestProxyHidesNoReference checks that a proxy's response never makes a blob look unused.
func TestProxyHidesNoReference(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	references := referencesOf(t, client)
	addVersion(t, client, whole("x", "needed"))

	for _, status := range []int{http.StatusOK, http.StatusNotFound} {
		setFault(func(r *http.Request, _ string) (int, string) {
			if strings.Contains(r.URL.Path, "/_search") {
				return status, "<html>a proxy</html>"
			}
			return passOn, ""
		})

		require.ErrorIs(t, errorOf(references.ReferencedNow(t.Context(), hashesOf("needed"))), es.ErrUnreachable)
		require.ErrorIs(t, errorOf(references.ReadTable(t.Context(), everything())), es.ErrUnreachable)
	}
}
