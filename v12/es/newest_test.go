package es_test

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/tools/ci"
)

// startStale returns a server whose searches see changes only after an explicit refresh.
func startStale(t *testing.T) *server {
	s := newServer(t)
	s.send(t, http.MethodPut, "/@", `{"settings":{"refresh_interval":"-1"},`+mappings+"}")
	return s
}

// requireNewest checks the results of Newest. Version 0 means that none is left.
func requireNewest(t *testing.T, c *es.Client, name string, version, last int64) {
	t.Helper()
	m, highest, err := c.Newest(t.Context(), name)
	if version == 0 {
		require.ErrorIs(t, err, es.ErrNotFound)
	} else {
		require.NoError(t, err)
		require.Equal(t, es.Metadata{Name: name, Version: version}, m)
	}
	require.Equal(t, last, highest)
}

// TestStaleSearchHit checks that Newest does not return a removed version that a search still finds.
func TestStaleSearchHit(t *testing.T) {
	s := startStale(t)
	c := s.client(t)
	s.createVersions(t, "x", "", 2)
	versions := listVersions(t, c, "x")
	require.NoError(t, c.RemoveVersions(t.Context(), versions[1]))
	requireNewest(t, c, "x", 1, 2)
	require.NoError(t, c.RemoveVersions(t.Context(), versions[0]))
	requireNewest(t, c, "x", 0, 2)
	require.Contains(t, s.send(t, http.MethodPost, "/@/_search", `{"query":{"term":{"name":"x"}}}`), `"x_2"`)
}

// TestNewestChecksAgain changes an object between the requests of Newest. At first it has the versions 1 and 2, and the
// tombstone 3. Without its second look, Newest would return a version that has never been the newest, or none.
func TestNewestChecksAgain(t *testing.T) {
	const downwards, secondLook = `_1"`, `_4"` // after Latest, only these requests have such an ID
	s := newServer(t)
	proxy, set := s.behindProxy(t)
	reader, writer := proxy.client(t), s.client(t)
	for name, test := range map[string]struct {
		before     string
		last       int64 // versions are added up to this one
		from, to   int64 // then these are removed
		wantNewest int64
	}{
		"one is replaced":    {downwards, 4, 2, 2, 4},
		"all are replaced":   {downwards, 4, 1, 2, 4},
		"one is removed":     {secondLook, 3, 2, 2, 1},
		"all are removed":    {secondLook, 3, 1, 2, 0},
		"one comes and goes": {secondLook, 4, 4, 4, 2},
	} {
		t.Run(name, func(t *testing.T) {
			s.createVersions(t, name, "", 3)
			require.NoError(t, writer.RemoveVersions(t.Context(), numbered(name, 3, 3)...))
			s.send(t, http.MethodPost, "/@/_refresh", "")
			set(func(_ *http.Request, body string) (int, string) {
				isOfLatest := strings.Contains(body, `_3"`)
				if strings.Contains(body, test.before) && !isOfLatest {
					set(nil)
					for _, m := range numbered(name, 4, test.last) {
						assert.NoError(t, writer.Create(t.Context(), m))
					}
					assert.NoError(t, writer.RemoveVersions(t.Context(), numbered(name, test.from, test.to)...))
				}
				return 0, ""
			})
			requireNewest(t, reader, name, test.wantNewest, test.last)
		})
	}
}

// TestManyTombstones puts many tombstones above a version that no search has seen yet. Newest must not read them all.
func TestManyTombstones(t *testing.T) {
	last := int64(ci.Size(1001, 10_001))
	s, set := startStale(t).behindProxy(t)
	c := s.client(t)
	s.createVersions(t, "x", "", 1)
	for tombstones := range slices.Chunk(numbered("x", 2, last), 500) {
		require.NoError(t, c.RemoveVersions(t.Context(), tombstones...))
	}
	var requests, ids atomic.Int64
	set(func(_ *http.Request, body string) (int, string) {
		requests.Add(1)
		ids.Add(int64(strings.Count(body, `"x_`)))
		return 0, ""
	})
	for _, remaining := range []int64{1, 0} {
		requests.Store(0)
		ids.Store(0)
		requireNewest(t, c, "x", remaining, last)
		require.Less(t, requests.Load(), int64(60), "Latest needs about 40 for 10,000 tombstones, and reading all 40 more")
		require.Less(t, ids.Load(), last*3/4, "Newest reads most of the tombstones")
		require.NoError(t, c.RemoveVersions(t.Context(), numbered("x", 1, 1)...))
	}
	require.EqualValues(t, last+1, addVersion(t, c, es.Metadata{Name: "x"}))
}

// TestBefore leaves versions at both edges of a page that has only tombstones. Before must skip none of them.
func TestBefore(t *testing.T) {
	s := startStale(t)
	c := s.client(t)
	s.createVersions(t, "x", "", 600)
	want := []int64{590, 589, 340, 89, 1}
	tombstones := slices.DeleteFunc(numbered("x", 1, 599), func(m es.Metadata) bool { return slices.Contains(want, m.Version) })
	require.NoError(t, c.RemoveVersions(t.Context(), tombstones...))
	var got []int64
	for m, err := range c.Before(t.Context(), "x", 600) {
		require.NoError(t, err)
		got = append(got, m.Version)
	}
	require.Equal(t, want, got)
}

// TestNewestReadsFew removes the newest of many versions. A GET must not read a whole page of the
// others, because each may have a long list of pieces.
func TestNewestReadsFew(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	s.createVersions(t, "x", "", 300)
	requireNewest(t, client, "x", 300, 300)
	require.NoError(t, client.RemoveVersions(t.Context(), numbered("x", 300, 300)...))

	var ids atomic.Int64
	setFault(func(_ *http.Request, body string) (int, string) {
		ids.Add(int64(strings.Count(body, `"x_`)))
		return passOn, ""
	})
	requireNewest(t, client, "x", 299, 300)
	require.Less(t, ids.Load(), int64(20))
}

// TestNewestFunc checks that NewestFunc skips both tombstones and the versions that do not match.
func TestNewestFunc(t *testing.T) {
	c := newServer(t).client(t)
	for _, hash := range []string{"a", "a", "a", "b"} {
		addVersion(t, c, es.Metadata{Name: "x", Hash: hash})
	}
	require.NoError(t, c.RemoveVersions(t.Context(), numbered("x", 3, 3)...))
	for _, test := range []struct {
		hash    string
		version int64
		err     error
	}{{"a", 2, nil}, {"b", 4, nil}, {"", 0, es.ErrNotFound}} {
		m, last, err := c.NewestFunc(t.Context(), "x", func(m es.Metadata) bool { return m.Hash == test.hash })
		require.ErrorIs(t, err, test.err)
		require.Equal(t, test.version, m.Version)
		require.EqualValues(t, 4, last)
	}
}
