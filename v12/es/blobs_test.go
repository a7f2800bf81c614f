package es_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// hashesOf returns the sorted hashes of some blobs.
func hashesOf(contents ...string) (sorted []hash.Hash) {
	for _, content := range contents {
		sorted = append(sorted, blobOf(content).Hash)
	}
	slices.SortFunc(sorted, func(a, b hash.Hash) int { return bytes.Compare(a[:], b[:]) })
	return sorted
}

func sizesOf(contents ...string) map[hash.Hash]int64 {
	sizes := map[hash.Hash]int64{}
	for _, content := range contents {
		sizes[blobOf(content).Hash] = int64(len(content))
	}
	return sizes
}

func named(t *testing.T, c *es.Client, contents ...string) map[hash.Hash]int64 {
	t.Helper()
	require.NoError(t, c.References().Refresh(t.Context()))
	found, err := c.References().ReferencedWithSizes(t.Context(), hashesOf(contents...))
	require.NoError(t, err)
	return sizesIn(found)
}

func hashesIn(found es.BlobSet) []hash.Hash {
	return slices.SortedFunc(maps.Keys(found), func(a, b hash.Hash) int { return bytes.Compare(a[:], b[:]) })
}

func sizesIn(found es.BlobSet) map[hash.Hash]int64 {
	sizes := map[hash.Hash]int64{}
	for blob, r := range found {
		sizes[blob] = r.Size
	}
	return sizes
}

// addRecords begins an upload whose ID is the object's name, and adds records from number 1 on.
func addRecords(t *testing.T, c *es.Client, name string, records ...es.Record) {
	t.Helper()
	require.NoError(t, c.Uploads().BeginUpload(t.Context(), es.Record{Upload: name, Object: &es.Metadata{Name: name}}))
	for i, r := range records {
		r.Upload, r.Number = name, int64(i)+1
		require.NoError(t, c.Uploads().AddRecord(t.Context(), r))
	}
}

// TestReferenced has more blobs than fit into one search, nearly all in one version.
func TestReferenced(t *testing.T) {
	c, pieces := newServer(t).client(t), make([]string, 1100)
	for i := range pieces {
		pieces[i] = fmt.Sprint(i)
	}
	addVersion(t, c, inPieces("large", pieces...))
	addVersion(t, c, whole("small", "small"))
	addRecords(t, c, "upload", es.Record{Blob: blobOf("piece")})
	want := append(pieces, "small", "piece")
	require.Equal(t, sizesOf(want...), named(t, c, append(want, "orphan")...))
	require.Equal(t, sizesOf("7", "77"), named(t, c, "7", "77", "orphan"))
	require.Empty(t, named(t, c))

	middle := blobOf("small").Hash.Hex()
	low, _ := tableOf(t, c.References(), es.Scope{From: "0", To: middle})
	high, _ := tableOf(t, c.References(), es.Scope{From: middle, To: "g"})
	each := slices.AppendSeq(slices.Collect(maps.Keys(low)), maps.Keys(high))
	slices.SortFunc(each, func(a, b hash.Hash) int { return bytes.Compare(a[:], b[:]) })
	require.True(t, slices.Equal(hashesOf(want...), each), "two ranges do not list each blob once")
}

// TestReferencedByDamagedDocuments checks that a damaged version still protects its content.
func TestReferencedByDamagedDocuments(t *testing.T) {
	s := newServer(t)
	c := s.client(t)
	s.send(t, http.MethodPut, "/@/_doc/wrong", `{"version":"1","blobs":"`+blobOf("g").Hash.Hex()+`:1"}`)
	s.send(t, http.MethodPut, "/@/_doc/y_1", `{"name":"y","version":1,"blobs":["9","`+blobOf("").Hash.Hex()+`:x"]}`)
	require.Equal(t, sizesOf("g", ""), named(t, c, "g", "", "a", "b"))

	referenced, _ := tableOf(t, c.References(), everything())
	require.Equal(t, sizesOf("g", ""), sizesIn(referenced))
}

// TestPartialNamed checks that content does not look like an orphan because a shard of the index has failed.
func TestPartialNamed(t *testing.T) {
	requireNoPartialResult(t, func(c *es.Client) error {
		if err := c.References().Refresh(t.Context()); err != nil {
			return err
		}
		return errorOf(c.References().Referenced(t.Context(), hashesOf("h")))
	})
}

// TestReferrers checks which objects the report names for lost content. More than a page of dead uploads share a piece
// with a live one, and must not hide it.
func TestReferrers(t *testing.T) {
	s, piece := newServer(t), es.Record{Blob: blobOf("a")}
	c := s.client(t)
	addVersion(t, c, whole("plain", "a"))
	addVersion(t, c, inPieces("large", "b", "a", "a"))
	addVersion(t, c, whole("other", "b"))
	addRecords(t, c, "finished", piece, es.Record{Object: &es.Metadata{Name: "large"}})
	addRecords(t, c, "running", piece, piece)
	var bulk strings.Builder // one request, because each waits for the disk
	for i := range 130 {
		for number, r := range []es.Record{{Object: &es.Metadata{Name: "dead"}}, piece, piece, {Ended: true}} {
			r.Upload, r.Number = fmt.Sprint("dead ", i), int64(number)
			fmt.Fprintf(&bulk, `{"create":{"_id":"%s_%d"}}`+"\n", r.Upload, number)
			require.NoError(t, json.NewEncoder(&bulk).Encode(r))
		}
	}
	require.Contains(t, s.send(t, http.MethodPost, "/@-uploads/_bulk", bulk.String()), `"errors":false`)
	require.NoError(t, c.References().Refresh(t.Context()))
	for n, want := range map[int]string{100: "large 1, plain 1, running 0, ", 1: "large 1, "} {
		versions, err := c.References().Referrers(t.Context(), piece.Blob.Hash, n)
		require.NoError(t, err)
		got := ""
		for _, m := range versions {
			got += fmt.Sprintf("%s %d, ", m.Name, m.Version)
		}
		require.Equal(t, want, got)
	}
}
