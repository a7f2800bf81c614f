package es_test

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// TestSnapshotLimit checks that snapshots stay within their limit, and together have each blob.
func TestSnapshotLimit(t *testing.T) {
	const numBlobs, maxBlobs = 1000, 300

	numFound := 0
	for scope := everything(); scope.From < scope.To; {
		snapshot := es.NewSnapshot(scope, maxBlobs)
		for i := range 2 * numBlobs {
			snapshot.Add(es.InVersion, blobOf(strconv.Itoa(i%numBlobs)))
		}
		snapshot.Sort()

		referenced, _ := snapshot.Between(snapshot.From, snapshot.To)
		require.LessOrEqual(t, len(referenced), maxBlobs)
		numFound += len(referenced)
		scope.From = snapshot.To
	}
	require.Equal(t, numBlobs, numFound)
}

// TestSharedBlobTakesNoSpace checks that many keys with the same content need only one snapshot.
func TestSharedBlobTakesNoSpace(t *testing.T) {
	snapshot := es.NewSnapshot(everything(), 10)
	for range 1000 {
		snapshot.Add(es.InVersion, blobOf("shared"))
	}
	require.Equal(t, everything().To, snapshot.To)
}

// TestSnapshotKeepsOnePartition checks that a pass makes progress, however low the limit is.
func TestSnapshotKeepsOnePartition(t *testing.T) {
	snapshot := es.NewSnapshot(everything(), 10)
	for i := range byte(100) {
		snapshot.Add(es.InVersion, es.Blob{Hash: hash.Hash{0, i}})
	}
	snapshot.Sort()

	referenced, _ := snapshot.Between(snapshot.From, snapshot.To)
	require.Len(t, referenced, 100)
}
