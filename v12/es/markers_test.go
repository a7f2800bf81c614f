package es_test

import (
	"fmt"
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

// beforeSearch calls do before it passes on the nth search.
func beforeSearch(n int64, do func()) gate.Fault {
	var searches atomic.Int64
	return func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/_search") && searches.Add(1) == n {
			do()
		}
		return passOn, ""
	}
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
		assert.Equal(t, sizesOf("version", "piece"), sizesIn(found))
	}
	setFault(beforeSearch(1, search))
	search()

	all := s.send(t, http.MethodPost, "/@/_search", "{}")
	require.Equal(t, 1, strings.Count(all, `"_id":"`+es.MarkerPrefix), "markers pile up")

	require.NoError(t, references.EachBlob(ctx, "0", "g", func(blob es.Blob) error {
		require.Contains(t, hashesOf("version", "piece"), blob.Hash)
		return nil
	}))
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
	pieces := make([]string, 10_100)
	for i := range pieces {
		pieces[i] = fmt.Sprint(i)
	}
	addVersion(t, client, inPieces("large", pieces...))

	found, err := references.ReferencedNow(t.Context(), hashesOf(pieces...))
	require.NoError(t, err)
	require.Len(t, found, len(pieces))

	setFault(beforeSearch(2, func() {
		s.send(t, http.MethodPut, "/@/_doc/marker:0", `{"blobs":["marker:OLD"]}`)
		s.send(t, http.MethodPost, "/@/_refresh", "")
	}))
	_, err = references.ReferencedNow(t.Context(), hashesOf(pieces...))
	require.ErrorIs(t, err, es.ErrStale)
}

// TestEachBlobNow checks that "admin ok-to-stop" misses neither the newest writes nor a stale response.
func TestEachBlobNow(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)
	references := referencesOf(t, client)
	addVersion(t, client, whole("x", "version"))
	addRecords(t, client, "upload", es.Record{Blob: blobOf("piece")})

	found := es.BlobSet{}
	add := func(blob es.Blob) error {
		found[blob.Hash] = es.Reference{Size: blob.Size}
		return nil
	}
	require.NoError(t, references.EachBlobNow(t.Context(), "0", "g", add))
	require.Equal(t, sizesOf("version", "piece"), sizesIn(found))

	const searchOfVersions = 3
	setFault(beforeSearch(searchOfVersions, func() {
		s.send(t, http.MethodPut, "/@/_doc/marker:0", `{"blobs":["marker:OLD"]}`)
		s.send(t, http.MethodPost, "/@/_refresh", "")
	}))
	require.ErrorIs(t, references.EachBlobNow(t.Context(), "0", "g", add), es.ErrStale)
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
