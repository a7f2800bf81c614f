package es_test

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter7/es"
	"gostore/tools/gate"
	"gostore/tools/stack"
)

// mappings describes an index of versions. Its store has the identity "first".
const mappings = `"mappings": {"_meta": {"store": "first"}, "dynamic": false, "properties": {
	"name": {"type": "keyword"}, "version": {"type": "long"}, "size": {"type": "long"}, "hash": {"type": "keyword"},
	"blobs": {"type": "keyword"}
}}`

// lostAdvice is a part of the error for a lost index.
const lostAdvice = `see "A lost index" in docs/reference/03-metadata.md`

// storeOf returns the identity of the client's store.
func storeOf(t *testing.T, client *es.Client) string {
	t.Helper()

	storeID, err := client.StoreID(t.Context())
	require.NoError(t, err)
	return storeID
}

// indices returns the descriptions of the test's indices, by name.
func (s *server) indices(t *testing.T) map[string]any {
	t.Helper()

	var indices map[string]any
	body := s.send(t, http.MethodGet, "/@*", "")
	require.NoError(t, json.Unmarshal([]byte(body), &indices))
	return indices
}

// restoreEmpty brings a deleted index back without documents. Like a snapshot, it takes no setting
// from the template.
func (s *server) restoreEmpty(t *testing.T) {
	t.Helper()
	s.send(t, http.MethodPut, "/@", `{"settings":{"default_pipeline":"_none"},`+mappings+"}")
}

// requireMissing checks that an index or a template does not exist.
func (s *server) requireMissing(t *testing.T, path string) {
	t.Helper()

	response, err := http.Get(s.url + s.expand(path))
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusNotFound, response.StatusCode, "%s exists", path)
}

// requireRefused checks that New fails, and leaves Elasticsearch unchanged. In wantError and in all
// paths, @ stands for the name of the index.
func (s *server) requireRefused(t *testing.T, wantError string) {
	t.Helper()
	before := s.send(t, http.MethodGet, "/@*", "")

	_, err := s.newClient()
	require.ErrorContains(t, err, s.expand(wantError))

	after := s.send(t, http.MethodGet, "/@*", "")
	require.JSONEq(t, before, after, "New has changed an index that it refuses")
	s.requireMissing(t, "/_index_template/@")
}

// TestManyStartAtOnce lets several clients find the index missing. They must all end up in the same
// store, and none may take the index for lost.
func TestManyStartAtOnce(t *testing.T) {
	s := newServer(t)
	proxy, setFault := s.behindProxy(t)

	// Keep New from creating the index, because it would hide the error of that attempt.
	setFault(refusing("", http.StatusServiceUnavailable, "not yet"))
	clients := make([]*es.Client, 8)
	for i := range clients {
		clients[i] = proxy.client(t)
	}

	setFault(holdingCreates(t, s.index, len(clients)))
	var starting sync.WaitGroup
	for _, client := range clients {
		starting.Go(func() {
			_, err := client.Add(t.Context(), es.Metadata{Name: "x"})
			assert.NoError(t, err)
		})
	}
	starting.Wait()

	var log strings.Builder
	laterClient := clientWithLog(t, es.Config{URL: s.url, Index: s.index}, &log)
	require.Empty(t, log.String(), "a client has logged a failure to prepare the index")
	require.Len(t, listVersions(t, laterClient, "x"), len(clients))

	storeID := storeOf(t, laterClient)
	require.Regexp(t, "^"+s.index+"/[A-Z2-7]{26}$", storeID)
	for _, client := range clients {
		require.Equal(t, storeID, storeOf(t, client), "two clients are in different stores")
	}
}

// holdingCreates holds back the requests that create an index until count of them have arrived.
func holdingCreates(t *testing.T, index string, count int) gate.Fault {
	held, release := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(release)

	var creates atomic.Int64
	return func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodPut && r.URL.Path == "/"+index {
			arrived := creates.Add(1)
			if arrived == int64(count) {
				release()
			}
			<-held.Done()
		}
		return passOn, ""
	}
}

// TestIndexIsDeleted checks that no empty index takes the place of a lost one, and that clients
// recover when it is restored.
func TestIndexIsDeleted(t *testing.T) {
	s := newServer(t)
	ctx := t.Context()
	s.send(t, http.MethodPut, "/@", "{"+mappings+"}")
	runningClient := s.client(t)
	addVersion(t, runningClient, es.Metadata{Name: "x"})

	for name := range s.indices(t) {
		s.send(t, http.MethodDelete, "/"+name, "")
	}
	clients := []*es.Client{runningClient, s.client(t)}
	for _, client := range clients {
		requireUnavailable(t, errorOf(client.Add(ctx, es.Metadata{Name: "new"})), lostAdvice)
		requireUnavailable(t, client.Create(ctx, es.Metadata{Name: "x", Version: 2}), lostAdvice)
		requireUnavailable(t, errorOf(client.Latest(ctx, "x")), lostAdvice)
		requireUnavailable(t, errorOf(client.Version(ctx, "x", 1)), lostAdvice)
		requireUnavailable(t, client.Each(ctx, "", nil), lostAdvice)
		requireUnavailable(t, client.Ready(ctx), lostAdvice)
	}
	require.Empty(t, s.indices(t), "an empty index has replaced the lost one")

	s.restoreEmpty(t)
	s.createVersions(t, "x", "", 1)
	for i, client := range clients {
		require.EqualValues(t, 2+i, addVersion(t, client, es.Metadata{Name: "x"}))
		require.Equal(t, s.index+"/first", storeOf(t, client))
	}
}

// TestEverythingIsDeleted deletes the index and its template. A running client still knows that the
// index has existed. A new one cannot know, and begins another store.
func TestEverythingIsDeleted(t *testing.T) {
	s := newServer(t)
	runningClient := s.client(t)
	oldStoreID := storeOf(t, runningClient)
	require.NoError(t, stack.DeleteIndices(s.url, s.index))

	_, err := runningClient.Add(t.Context(), es.Metadata{Name: "x"})
	requireUnavailable(t, err, lostAdvice)
	requireUnavailable(t, runningClient.Ready(t.Context()), lostAdvice)
	s.requireMissing(t, "/@")

	newClient := s.client(t)
	require.NotEqual(t, oldStoreID, storeOf(t, newClient))
}

// TestTemplateOfAnotherOwner checks that a template with a wider pattern does not override ours.
func TestTemplateOfAnotherOwner(t *testing.T) {
	s := newServer(t)
	s.send(t, http.MethodPut, "/_index_template/@-other", `{"index_patterns":["@*"],"priority":7}`)
	defer s.send(t, http.MethodDelete, "/_index_template/@-other", "")

	client := s.client(t)
	addVersion(t, client, es.Metadata{Name: "x"})
	s.send(t, http.MethodDelete, "/@", "")

	err := client.Create(t.Context(), es.Metadata{Name: "x", Version: 2})
	requireUnavailable(t, err, lostAdvice)
}

// TestAlias uses an alias of one index, as after an operator has split the index into more shards.
// The store must keep its identity.
func TestAlias(t *testing.T) {
	s := newServer(t)
	s.send(t, http.MethodPut, "/@-split", `{"aliases":{"@":{}},`+mappings+"}")
	s.createVersions(t, "x", "", 1)

	client := s.client(t)
	require.Equal(t, s.index+"/first", storeOf(t, client))
	require.EqualValues(t, 2, addVersion(t, client, es.Metadata{Name: "x"}))
	require.Len(t, listVersions(t, client, "x"), 2)
}

// TestUnusableIndex checks that a client refuses an index in which it would confuse versions.
func TestUnusableIndex(t *testing.T) {
	t.Run("guessed mapping", func(t *testing.T) {
		s := newServer(t)
		s.send(t, http.MethodPut, "/@/_doc/x_1", `{"name":"x","version":1}`)
		s.requireRefused(t, "index @ stores names as analysed text, not as keywords: set ES_INDEX to another name")
	})

	t.Run("alias of two", func(t *testing.T) {
		s := newServer(t)
		s.send(t, http.MethodPut, "/@-a", `{"aliases":{"@":{}},`+mappings+"}")
		s.send(t, http.MethodPut, "/@-b", `{"aliases":{"@":{}},`+mappings+"}")
		s.requireRefused(t, "@ is an alias of 2 indices: it must have exactly one")
	})
}
