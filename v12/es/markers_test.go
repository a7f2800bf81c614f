package es_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/tools/gate"
)

// beforeSearch calls do before it passes on the nth search of the versions.
func beforeSearch(n int64, do func()) gate.Fault {
	var searches atomic.Int64
	return func(r *http.Request, _ string) (int, string) {
		if isSearchOfVersions(r) && searches.Add(1) == n {
			do()
		}
		return passOn, ""
	}
}

func isSearchOfVersions(r *http.Request) bool {
	index, isSearch := strings.CutSuffix(r.URL.Path, "/_search")
	return isSearch && !strings.HasSuffix(index, "-uploads") && !strings.HasSuffix(index, "-journal")
}

// everything is the scope of a count.
func everything() es.Scope {
	return es.Scope{From: "0", To: "g"}
}

// tableOf returns the contents of a table.
func tableOf(t *testing.T, references es.References, scope es.Scope) (referenced, removed es.BlobSet) {
	t.Helper()
	table, err := references.ReadTable(t.Context(), scope)
	require.NoError(t, err)
	return table.Between(table.From, table.To)
}

// referencesOf returns the References of a client, after it has opened all indices.
func referencesOf(t *testing.T, client *es.Client) es.References {
	require.NoError(t, client.References().Refresh(t.Context()))
	return client.References()
}

// TestReferencedNow lets another collector write its markers just before the search. Both must find
// the newest writes, and no marker may look like a blob, a version or a record.
func TestReferencedNow(t *testing.T) {
	ctx := t.Context()
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	references := referencesOf(t, client)
	addVersion(t, client, whole("x", "version"))
	addRecords(t, client, "upload", es.Record{Blob: blobOf("piece")})

	search := func() {
		found, err := references.ReferencedNow(ctx, hashesOf("version", "piece", "orphan"))
		assert.NoError(t, err)
		assert.Equal(t, hashesOf("version", "piece"), hashesIn(found))
	}
	setFault(beforeSearch(1, search))
	search()

	all := s.send(t, http.MethodPost, "/@/_search", "{}")
	require.Equal(t, 1, strings.Count(all, `"_id":"`+es.MarkerPrefix), "markers pile up")

	referenced, _ := tableOf(t, references, everything())
	require.Equal(t, sizesOf("version", "piece"), sizesIn(referenced))
	require.NoError(t, client.Each(ctx, "", func(version es.Metadata) error {
		require.Equal(t, "x", version.Name)
		return nil
	}))
	require.NoError(t, client.Uploads().EachRecord(ctx, func(records []es.Record) error {
		require.Len(t, records, 2)
		return nil
	}))
}

// TestEachPageMustBeFresh has a second page without the token. The first page proves nothing about
// it, because another node may have answered.
func TestEachPageMustBeFresh(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	references := referencesOf(t, client)
	addVersion(t, client, inPieces("large", "a", "b"))

	found, err := references.ReferencedNow(t.Context(), hashesOf("a", "b", "orphan"))
	require.NoError(t, err)
	require.Equal(t, hashesOf("a", "b"), hashesIn(found))

	setFault(beforeSearch(2, func() {
		s.send(t, http.MethodPut, "/@/_doc/marker:0", `{"blobs":["marker:OLD"]}`)
		s.send(t, http.MethodPost, "/@/_refresh", "")
	}))
	_, err = references.ReferencedNow(t.Context(), hashesOf("a", "b", "orphan"))
	require.ErrorIs(t, err, es.ErrStale)
}

// TestFreshTable checks that "admin ok-to-stop" misses neither the newest writes nor a stale
// response.
func TestFreshTable(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	references := referencesOf(t, client)
	addVersion(t, client, whole("x", "version"))
	addRecords(t, client, "upload", es.Record{Blob: blobOf("piece")})

	scope := everything()
	scope.Fresh = true
	found, _ := tableOf(t, references, scope)
	require.Equal(t, sizesOf("version", "piece"), sizesIn(found))

	for _, scroll := range []int64{1, 2, 3} { // each may reach another node
		setFault(beforeSearch(scroll, func() {
			s.send(t, http.MethodPut, "/@/_doc/marker:0", `{"blobs":["marker:OLD"]}`)
			s.send(t, http.MethodPost, "/@/_refresh", "")
		}))
		require.ErrorIs(t, errorOf(references.ReadTable(t.Context(), scope)), es.ErrStale)
	}
}

// TestSplitAfterMarkers splits the index just before the search. The response has the one marker
// that was written, which says nothing about the other shards.
func TestSplitAfterMarkers(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	references := referencesOf(t, s.client(t))

	setFault(beforeSearch(1, func() {
		s.send(t, http.MethodPut, "/@/_block/write", "")
		s.send(t, http.MethodPost, "/@/_split/@-4", `{"settings":{"index.number_of_shards":4,"index.blocks.write":null}}`)
		s.send(t, http.MethodPost, "/_aliases",
			`{"actions":[{"remove_index":{"index":"@"}},{"add":{"index":"@-4","alias":"@"}}]}`)
	}))
	_, err := references.ReferencedNow(t.Context(), hashesOf("orphan"))
	require.Error(t, err, "one marker vouches for four shards") // a slow split may time out instead

	require.EventuallyWithT(t, func(collect *assert.CollectT) {
		_, err := references.ReferencedNow(t.Context(), hashesOf("orphan"))
		assert.NoError(collect, err)
	}, time.Minute, 10*time.Millisecond)
}
