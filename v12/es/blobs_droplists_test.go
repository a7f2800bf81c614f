package es_test

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// keeping returns the argument of DropLists that keeps the lists with some blobs.
func keeping(contents ...string) func(hash.Hash) bool {
	hashes := hashesOf(contents...)
	return func(blobHash hash.Hash) bool { return slices.Contains(hashes, blobHash) }
}

// createTombstones creates old tombstones for the versions 1 to count of an object. Each lists the
// name as its blob, and a damaged entry, but claims to list so many pieces.
func (s *server) createTombstones(t *testing.T, name string, count, pieces int) {
	var bulk strings.Builder
	for number := 1; number <= count; number++ {
		fmt.Fprintf(&bulk, `{"create":{"_id":"%s_%d"}}`+"\n", name, number)
		fmt.Fprintf(&bulk, `{"version":%d,"removed":true,"removedAt":1,"removedPieces":%d,`, number, pieces)
		fmt.Fprintf(&bulk, `"removedBlobs":["9","%s:%d"]}`+"\n", blobOf(name).Hash.Hex(), len(name))
	}

	s.load(t, "@", bulk.String())
	s.send(t, http.MethodPost, "/@/_refresh", "")
}

// TestDropListsSearchesOnce has a page of tombstones that keep their lists, and then some with long
// lists. DropLists must get past the first without starting again, and read the others in batches.
func TestDropListsSearchesOnce(t *testing.T) {
	s := newServer(t)
	proxied, setFault := s.behindProxy(t)
	c := proxied.client(t)
	s.createTombstones(t, "kept", 250, 1)
	s.createTombstones(t, "long", 12, 32<<10)

	requests := map[string]*atomic.Int64{"_search": {}, "_refresh": {}, "_mget": {}}
	setFault(func(r *http.Request, _ string) (int, string) {
		if count := requests[path.Base(r.URL.Path)]; count != nil {
			count.Add(1)
		}
		return passOn, ""
	})
	require.NoError(t, c.References().DropLists(t.Context(), time.Now(), keeping("kept")))

	require.EqualValues(t, 1, requests["_search"].Load())
	require.Zero(t, requests["_refresh"].Load())
	require.InDelta(t, 5, requests["_mget"].Load(), 1) // it depends on the order in the index
	require.Equal(t, sizesOf("kept"), removed(t, c, "kept", "long"))
	require.WithinDuration(t, time.Now(), c.LastRemoval(), time.Hour)
}

// TestDropListsSkipsRecentTombstones has two pages of them, which must cost no request. The scroll
// must live long enough for a page of the longest lists, at 1 MB a second.
func TestDropListsSkipsRecentTombstones(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	c := s.client(t)
	s.createTombstones(t, "x", 251, 1)

	setFault(func(r *http.Request, _ string) (int, string) {
		assert.False(t, continuesScroll(r))
		assert.NotEqual(t, "_mget", path.Base(r.URL.Path))

		if opensScroll(r) {
			lifetime, err := time.ParseDuration(r.URL.Query().Get("scroll"))
			assert.NoError(t, err)
			assert.Greater(t, lifetime, 625*time.Second)
		}
		return passOn, ""
	})
	require.NoError(t, c.References().DropLists(t.Context(), time.UnixMilli(1), keeping()))
}

// TestDropListsLeavesChanges replaces a tombstone after DropLists has found it, or has read it.
func TestDropListsLeavesChanges(t *testing.T) {
	const version = `{"name":"x","version":1}`
	const recent = `{"version":1,"removed":true,"removedAt":9000,"removedBlobs":["9"]}`

	for _, test := range []struct{ before, doc string }{{"_mget", version}, {"_mget", recent}, {"_bulk", version}} {
		t.Run(test.before, func(t *testing.T) {
			s := newServer(t)
			proxied, setFault := s.behindProxy(t)
			c := proxied.client(t)
			s.createTombstones(t, "x", 1, 1)

			replace := sync.OnceFunc(func() { s.send(t, http.MethodPut, "/@/_doc/x_1", test.doc) })
			setFault(func(r *http.Request, _ string) (int, string) {
				if path.Base(r.URL.Path) == test.before {
					replace()
				}
				return passOn, ""
			})

			require.NoError(t, c.References().DropLists(t.Context(), time.UnixMilli(2), keeping()))
			require.Contains(t, s.send(t, http.MethodGet, "/@/_doc/x_1", ""), test.doc)
		})
	}
}

// TestTombstonesNeverExpire has tombstones from 1970 below a version. If they were deleted, a GET
// would miss that version. A PUT would get a lower number, and maintenance would then remove it.
func TestTombstonesNeverExpire(t *testing.T) {
	s := startStale(t)
	c := s.client(t)
	s.createTombstones(t, "x", 40, 1)
	require.EqualValues(t, 41, addVersion(t, c, es.Metadata{Name: "x"}))

	for range 2 {
		require.NoError(t, c.References().DropLists(t.Context(), time.Now(), keeping()))
		require.Empty(t, removed(t, c, "x"))
	}

	requireNewest(t, s.client(t), "x", 41, 41)
	require.EqualValues(t, 42, addVersion(t, s.client(t), es.Metadata{Name: "x"}))
	require.ErrorIs(t, c.Create(t.Context(), es.Metadata{Name: "x", Version: 1}), es.ErrExists)
}
