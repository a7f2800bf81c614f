package es_test

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/tools/stack"
)

// mappings describes an index of versions. Its store has the identity "first".
const mappings = `"mappings": {"_meta": {"store": "first"}, "dynamic": false, "properties": {
	"name": {"type": "keyword"}, "version": {"type": "long"}, "size": {"type": "long"}, "hash": {"type": "keyword"},
	"blobs": {"type": "keyword"}
}}`

const lost = `see "The metadata is lost" in docs/operations.md`

func storeOf(t *testing.T, c *es.Client) string {
	t.Helper()
	store, err := c.Store(t.Context())
	require.NoError(t, err)
	return store
}

// requireMissing checks that an index or a template does not exist.
func (s *server) requireMissing(t *testing.T, path string) {
	t.Helper()
	response, err := http.Get(s.url + s.expand(path))
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusNotFound, response.StatusCode, path)
}

// requireRefused checks that New fails, and leaves Elasticsearch unchanged.
func (s *server) requireRefused(t *testing.T, want string) {
	t.Helper()
	before := s.send(t, http.MethodGet, "/@*", "")
	require.ErrorContains(t, errorOf(s.newClient()), s.expand(want))
	require.JSONEq(t, before, s.send(t, http.MethodGet, "/@*", ""))
	s.requireMissing(t, "/_index_template/@")
}

// TestManyStartAtOnce lets several clients find the index missing. They must all end up in the same store, and none may
// take the index for lost.
func TestManyStartAtOnce(t *testing.T) {
	s := start(t)
	proxy, set := s.behindProxy(t)
	clients := make([]*es.Client, 8)
	set(refusing("", http.StatusServiceUnavailable, "not yet")) // New would hide the error of the first attempt
	for i := range clients {
		clients[i] = proxy.client(t)
	}
	var creating atomic.Int64
	everyone, release := context.WithTimeout(t.Context(), time.Minute)
	defer release()
	set(func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodPut && r.URL.Path == "/"+s.index {
			if creating.Add(1) == int64(len(clients)) {
				release()
			}
			<-everyone.Done()
		}
		return 0, ""
	})
	var starting sync.WaitGroup
	for _, c := range clients {
		starting.Go(func() { assert.NoError(t, errorOf(c.Add(t.Context(), es.Metadata{Name: "x"}))) })
	}
	starting.Wait()
	var log strings.Builder
	late := clientOf(t, es.Config{URL: s.url, Index: s.index}, &log)
	require.Empty(t, log.String(), "a failure to wait for the index is only logged")
	require.Len(t, all(t, late, "x"), len(clients))
	require.Regexp(t, "^"+s.index+"/[A-Z2-7]{26}$", storeOf(t, late))
	for _, c := range clients {
		require.Equal(t, storeOf(t, late), storeOf(t, c))
	}
}

// TestIndexIsDeleted checks that no empty index takes the place of a lost one, and that clients recover when it is
// restored.
func TestIndexIsDeleted(t *testing.T) {
	s, ctx := start(t), t.Context()
	s.send(t, http.MethodPut, "/@", "{"+mappings+"}")
	running := s.client(t)
	add(t, running, es.Metadata{Name: "x"})
	s.send(t, http.MethodDelete, "/@*", "")
	clients := []*es.Client{running, s.client(t)}
	for _, c := range clients {
		requireUnavailable(t, errorOf(c.Add(ctx, es.Metadata{Name: "new"})), lost)
		requireUnavailable(t, c.Create(ctx, es.Metadata{Name: "x", Version: 2}), lost)
		requireUnavailable(t, errorOf(c.Latest(ctx, "x")), lost)
		requireUnavailable(t, errorOf(c.Version(ctx, "x", 1)), lost)
		requireUnavailable(t, c.Each(ctx, "", nil), lost)
		requireUnavailable(t, c.Ready(ctx), lost)
	}
	require.JSONEq(t, "{}", s.send(t, http.MethodGet, "/@*", ""))

	s.send(t, http.MethodPut, "/@", "{"+mappings+"}")
	s.fill(t, "x", "", 1)
	for i, c := range clients {
		require.EqualValues(t, 2+i, add(t, c, es.Metadata{Name: "x"}))
		require.Equal(t, s.index+"/first", storeOf(t, c))
	}
}

// TestEverythingIsDeleted deletes the template too. A running client still knows that the index has existed. A new one
// cannot know, and begins another store.
func TestEverythingIsDeleted(t *testing.T) {
	s := start(t)
	c := s.client(t)
	store := storeOf(t, c)
	require.NoError(t, stack.DeleteIndices(s.url, s.index))
	requireUnavailable(t, errorOf(c.Add(t.Context(), es.Metadata{Name: "x"})), lost)
	requireUnavailable(t, c.Ready(t.Context()), lost)
	s.requireMissing(t, "/@")
	require.NotEqual(t, store, storeOf(t, s.client(t)))
}

// TestTemplateOfAnotherOwner checks that a template with a wider pattern does not override ours.
func TestTemplateOfAnotherOwner(t *testing.T) {
	s := start(t)
	s.send(t, http.MethodPut, "/_index_template/@-other", `{"index_patterns":["@*"],"priority":7}`)
	defer s.send(t, http.MethodDelete, "/_index_template/@-other", "")
	c := s.client(t)
	add(t, c, es.Metadata{Name: "x"})
	s.send(t, http.MethodDelete, "/@", "")
	requireUnavailable(t, c.Create(t.Context(), es.Metadata{Name: "x", Version: 2}), lost)
}

// TestAlias uses an alias of one index, which is what a split leaves. The store must keep its identity.
func TestAlias(t *testing.T) {
	s := start(t)
	s.send(t, http.MethodPut, "/@-split", `{"aliases":{"@":{}},`+mappings+"}")
	s.fill(t, "x", "", 1)
	c := s.client(t)
	require.Equal(t, s.index+"/first", storeOf(t, c))
	require.EqualValues(t, 2, add(t, c, es.Metadata{Name: "x"}))
	require.Len(t, all(t, c, "x"), 2)
}

func TestUnusableIndex(t *testing.T) {
	t.Run("guessed mapping", func(t *testing.T) {
		s := start(t)
		s.send(t, http.MethodPut, "/@/_doc/x_1", `{"name":"x","version":1,"writer":"w"}`)
		require.ErrorIs(t, s.client(t).Ready(t.Context()), es.ErrLost)
	})
	t.Run("names as text", func(t *testing.T) {
		s := start(t)
		s.send(t, http.MethodPut, "/@", `{"mappings":{"properties":{"name":{"type":"text"}}}}`)
		s.requireRefused(t, "index @ stores names as analysed text, not as keywords: set ES_INDEX to another name")
	})
	t.Run("alias of two", func(t *testing.T) {
		s := start(t)
		s.send(t, http.MethodPut, "/@-a", `{"aliases":{"@":{}},`+mappings+"}")
		s.send(t, http.MethodPut, "/@-b", `{"aliases":{"@":{}},`+mappings+"}")
		s.requireRefused(t, "@ is an alias of 2 indices: it must have exactly one")
	})
}
