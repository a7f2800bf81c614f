package es_test

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// TestTableLimit checks that tables stay within their limit, and together have each blob.
func TestTableLimit(t *testing.T) {
	const numBlobs, maxBlobs = 1000, 300

	numFound := 0
	for scope := everything(); scope.From < scope.To; {
		table := es.NewReferenceTable(scope, maxBlobs)
		for i := range 2 * numBlobs {
			table.Add(es.InVersion, blobOf(strconv.Itoa(i%numBlobs)))
		}
		table.Sort()

		referenced, _ := table.Between(table.From, table.To)
		require.LessOrEqual(t, len(referenced), maxBlobs)
		numFound += len(referenced)
		scope.From = table.To
	}
	require.Equal(t, numBlobs, numFound)
}

// TestSharedBlobTakesNoSpace checks that many keys with the same content need only one table.
func TestSharedBlobTakesNoSpace(t *testing.T) {
	table := es.NewReferenceTable(everything(), 10)
	for range 1000 {
		table.Add(es.InVersion, blobOf("shared"))
	}
	require.Equal(t, everything().To, table.To)
}

// TestTableKeepsOnePartition checks that a pass makes progress, however low the limit is.
func TestTableKeepsOnePartition(t *testing.T) {
	table := es.NewReferenceTable(everything(), 10)
	for i := range byte(100) {
		table.Add(es.InVersion, es.Blob{Hash: hash.Hash{0, i}})
	}
	table.Sort()

	referenced, _ := table.Between(table.From, table.To)
	require.Len(t, referenced, 100)
}
