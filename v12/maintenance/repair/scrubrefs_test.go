package repair

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/maintenance/inventory"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// agedReferences has tables that differ from what a search finds now.
type agedReferences struct {
	references
	then es.BlobSet
	now  es.BlobSet

	numTables   int
	numSearched int // hashes
	numMarked   int // calls that write markers
}

func (a *agedReferences) ReadTable(_ context.Context, scope es.Scope) (*es.ReferenceTable, error) {
	a.numTables++
	table := es.NewReferenceTable(scope, len(a.then))
	for blobHash := range a.then {
		table.Add(es.InVersion, es.Blob{Hash: blobHash, Size: blobSize})
	}
	table.Sort()
	return table, nil
}

func (a *agedReferences) ReferencedWithSizes(ctx context.Context, hashes []hash.Hash) (es.BlobSet, error) {
	return a.Referenced(ctx, hashes)
}

func (a *agedReferences) Referenced(_ context.Context, hashes []hash.Hash) (es.BlobSet, error) {
	a.numSearched += len(hashes)
	return a.now, nil
}

func (a *agedReferences) ReferencedNow(ctx context.Context, hashes []hash.Hash) (es.BlobSet, error) {
	a.numMarked++
	return a.Referenced(ctx, hashes)
}

// oneInEachPartition returns 256 blobs.
func oneInEachPartition() es.BlobSet {
	blobs := es.BlobSet{}
	for partition := range 256 {
		blobs[hash.Hash{byte(partition)}] = es.Reference{Size: blobSize}
	}
	return blobs
}

// TestScanReadsBlobsNewerThanItsTable checks that such a blob does not stay unread for a month.
func TestScanReadsBlobsNewerThanItsTable(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		scrubber := NewScrubber(ScrubConfig{Interval: time.Hour, Rate: testRate}, s.repairer)
		scrubber.references = &agedReferences{now: es.BlobSet{s.hash: {Size: blobSize}}}

		require.NoError(t, scrubber.RunOnce(t.Context()))
		require.EqualValues(t, rs.Shards, s.state.Get().Shards)
		require.Nil(t, scrubber.table, "it stays in memory until the next scan")
	})
}

// TestScanSharesTables checks that a page costs neither a table nor a search for its blobs.
func TestScanSharesTables(t *testing.T) {
	aged := &agedReferences{then: oneInEachPartition()}
	scrubber := &Scrubber{references: aged}

	for partition := range byte(255) {
		page := inventory.Page{
			From:  fmt.Sprintf("%02x", partition),
			To:    fmt.Sprintf("%02x", partition+1),
			Blobs: []inventory.Blob{{Hash: hash.Hash{partition}}},
		}
		referenced, err := scrubber.referencedIn(t.Context(), page)
		require.NoError(t, err)
		require.EqualValues(t, blobSize, referenced[hash.Hash{partition}].Size)
	}

	require.Equal(t, 16, aged.numTables)
	require.Zero(t, aged.numSearched)
}

// TestScanRenewsOutdatedTable has many blobs that the table lacks: orphans, or newer ones.
func TestScanRenewsOutdatedTable(t *testing.T) {
	page := inventory.Page{From: "00", To: "01"}
	newer := es.BlobSet{}
	for i := range maxNewer + 1 {
		blobHash := hash.Hash{0, byte(i / 256), byte(i)}
		page.Blobs = append(page.Blobs, inventory.Blob{Hash: blobHash})
		newer[blobHash] = es.Reference{Size: blobSize}
	}

	for wantTables, now := range map[int]es.BlobSet{1: nil, 2: newer} {
		aged := &agedReferences{now: now}
		scrubber := &Scrubber{references: aged}
		for range 2 {
			_, err := scrubber.referencedIn(t.Context(), page)
			require.NoError(t, err)
		}
		require.Equal(t, wantTables, aged.numTables)
	}
}
