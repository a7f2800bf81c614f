package es_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter6/es"
	"gostore/common/hash"
)

// blobOf returns the blob with this content.
func blobOf(content string) es.Blob {
	return es.Blob{Hash: hash.Of([]byte(content)), Size: int64(len(content))}
}

// whole returns the first version of an ordinary object.
func whole(name, content string) es.Metadata {
	return es.Metadata{Name: name, Version: 1, Size: int64(len(content)), Hash: blobOf(content).Hash.String()}
}

// inPieces returns the first version of an object with pieces.
func inPieces(name string, pieces ...string) es.Metadata {
	m := whole(name, strings.Join(pieces, ""))
	for _, content := range pieces {
		m.Pieces, m.Blobs = m.Pieces+1, append(m.Blobs, blobOf(content))
	}
	return m
}

func requireBlobs(t *testing.T, c *es.Client, m es.Metadata, want ...es.Blob) {
	t.Helper()
	got, err := c.Blobs(t.Context(), m)
	require.NoError(t, err)
	require.Equal(t, want, got)
}

// TestBlobs checks that every version lists its blobs, in order, and that only Blobs reads that list.
func TestBlobs(t *testing.T) {
	s := newServer(t)
	c, large := s.client(t), inPieces("large", "b", "aa", "b")
	addVersion(t, c, large)
	addVersion(t, c, whole("small", "b"))
	addVersion(t, c, es.Metadata{Name: "deleted"})
	require.Contains(t, s.send(t, http.MethodGet, "/@/_doc/small_1", ""), `"blobs":["`+blobOf("b").Hash.Hex()+`:1"]`)
	require.NotContains(t, s.send(t, http.MethodGet, "/@/_doc/deleted_1", ""), "blobs")
	versions := listVersions(t, c, "")
	requireBlobs(t, c, versions[0])
	requireBlobs(t, c, versions[1], large.Blobs...)
	requireBlobs(t, c, versions[2], blobOf("b"))

	s.send(t, http.MethodPut, "/@/_doc/large_1", `{"name":"large","version":1,"pieces":3,"blobs":["rubbish"]}`)
	require.Len(t, listVersions(t, c, "large"), 1)
	require.ErrorContains(t, errorOf(c.Blobs(t.Context(), large)), "large_1")
}

// TestHalfDamagedBlob checks that damage to one half of "HEX:SIZE" does not hide the other half.
func TestHalfDamagedBlob(t *testing.T) {
	want := blobOf("abc")

	var blob es.Blob
	require.Error(t, blob.UnmarshalText([]byte(want.Hash.Hex()+":x")))
	require.Equal(t, want.Hash, blob.Hash)

	require.Error(t, blob.UnmarshalText([]byte("x:3")))
	require.Equal(t, want.Size, blob.Size)
}
