package es_test

import (
	"net/http"
	"path"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRemovalLearnsOfSplit splits the index behind a client's back. If the first removal after that
// did not refresh, a listing could miss the object. Before the split it must cost nothing extra.
func TestRemovalLearnsOfSplit(t *testing.T) {
	ctx := t.Context()
	s, setFault := newServer(t).behindProxy(t)
	byNumber := s.client(t)
	byWalk := s.client(t)
	for range 4 {
		addVersion(t, byNumber, whole("x", "content"))
	}

	// record returns the refreshes and the writes of a removal.
	record := func(remove func()) (endpoints []string) {
		seen := make(chan string, 100)
		setFault(func(r *http.Request, _ string) (int, string) {
			if r.Method == http.MethodPost {
				seen <- path.Base(r.URL.Path)
			}
			return passOn, ""
		})
		remove()
		setFault(nil)

		for len(seen) > 0 {
			endpoints = append(endpoints, <-seen)
		}
		return slices.DeleteFunc(endpoints, func(endpoint string) bool { return endpoint == "_mget" })
	}
	removeNumber := func(number int64) {
		version, err := byNumber.Version(ctx, "x", number)
		require.NoError(t, err)
		require.NoError(t, byNumber.RemoveVersions(ctx, version))
	}
	removeOlder := func() {
		for version, err := range byWalk.Before(ctx, "x", 4) {
			require.NoError(t, err)
			require.NoError(t, byWalk.RemoveVersions(ctx, version))
		}
	}

	require.Equal(t, []string{"_bulk"}, record(func() { removeNumber(1) }))

	s.send(t, http.MethodPut, "/@/_block/write", "")
	s.send(t, http.MethodPost, "/@/_split/@-4", `{"settings":{"index.number_of_shards":4,"index.blocks.write":null}}`)
	s.send(t, http.MethodPost, "/_aliases",
		`{"actions":[{"remove_index":{"index":"@"}},{"add":{"index":"@-4","alias":"@"}}]}`)

	require.Equal(t, []string{"_refresh", "_bulk"}, record(func() { removeNumber(2) }))
	require.Equal(t, []string{"_refresh", "_bulk"}, record(removeOlder))
}
