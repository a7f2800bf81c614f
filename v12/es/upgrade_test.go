package es_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

func (s *server) upgrader(t *testing.T) es.Indices {
	return clientWithLog(t, es.Config{URL: s.url, Index: s.index, Admin: true, Upgrades: true}, io.Discard).Indices()
}

// TestUpgrade checks that a client waits for the upgrade, which keeps the rest of the label.
func TestUpgrade(t *testing.T) {
	s := newServer(t)
	addVersion(t, s.client(t), whole("x", "h"))
	s.setMeta(t, `{"store":"s","epoch":7}`)

	waiting := s.client(t)
	require.Equal(t, es.ErrTooOld, waiting.Ready(t.Context()))

	for range 2 {
		require.NoError(t, s.upgrader(t).Upgrade(t.Context()))
	}

	state, err := waiting.Indices().State(t.Context())
	require.NoError(t, err)
	require.Equal(t, es.IndexMeta{Store: "s", Format: 3, Epoch: 7}, state.IndexMeta)
	require.EqualValues(t, 2, addVersion(t, waiting, whole("x", "h")))
	require.NoError(t, waiting.Uploads().Release(t.Context(), []es.Record{{Upload: "u"}}))

	s.setMeta(t, `{"store":"s","outdated":true}`)
	require.ErrorIs(t, s.upgrader(t).Upgrade(t.Context()), es.ErrOutdated)
}

// TestUpgradeStopsFirstRelease reads the label and writes a document as release 1.0 does.
func TestUpgradeStopsFirstRelease(t *testing.T) {
	s := newServer(t)
	s.client(t)
	s.setMeta(t, `{"store":"s"}`)
	require.NoError(t, s.upgrader(t).Upgrade(t.Context()))

	var indices map[string]struct {
		Mappings struct {
			Meta struct{ Store string } `json:"_meta"`
		}
	}
	require.ErrorContains(t, json.Unmarshal([]byte(s.send(t, http.MethodGet, "/@", "")), &indices), "cannot unmarshal")

	for _, index := range []string{s.index, s.index + "-uploads"} {
		document := s.url + "/" + index + "/_doc/x_1"
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, document, strings.NewReader("{}"))
		require.NoError(t, err)
		request.Header.Set("Content-Type", "application/json")

		response, err := http.DefaultClient.Do(request)
		require.NoError(t, err)
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		require.Contains(t, string(body), "pipeline with id [the-store-is-upgraded-to-release-2] does not exist")
	}
}

// TestIndexOfChapter7 upgrades the indices that chapter 7 has created. They must get the fields for removed blobs.
func TestIndexOfChapter7(t *testing.T) {
	indices := map[string]string{"@": strings.Replace(mappings, `, "format": 3`, "", 1), "@-uploads": `"mappings": {
		"_meta": {"store": "second"}, "dynamic": false, "properties": {
		"upload": {"type": "keyword"}, "number": {"type": "long"}, "time": {"type": "long"}, "blob": {"type": "keyword"}
	}}`}
	s := newServer(t)
	for index, fields := range indices {
		s.send(t, http.MethodPut, "/"+index, "{"+fields+"}")
	}
	s.createVersions(t, "x", "h", 3)
	require.NoError(t, s.upgrader(t).Upgrade(t.Context()))
	c := s.client(t)
	for index := range indices {
		require.Regexp(t, `"removedBlobs?":{"type":"keyword"}`, s.send(t, http.MethodGet, "/"+index, ""))
	}
	require.EqualValues(t, 4, addVersion(t, c, es.Metadata{Name: "x"}))
	require.Len(t, listVersions(t, c, "x"), 4)
	require.Equal(t, s.index+"/first", storeOf(t, c))
}

// TestIndexOfChapter5 checks that an index is refused if its versions do not list their blobs.
func TestIndexOfChapter5(t *testing.T) {
	s := newServer(t)
	s.send(t, http.MethodPut, "/@", "{"+strings.Replace(mappings, "blobs", "other", 1)+"}")
	s.requireRefused(t, "index @ belongs to chapter 5 or earlier")
}
