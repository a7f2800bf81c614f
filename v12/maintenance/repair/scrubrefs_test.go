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

// agedReferences has snapshots that differ from what a search finds now.
type agedReferences struct {
	references
	then es.BlobSet
	now  es.BlobSet

	numSnapshots int
	numSearched  int // hashes
	numMarked    int // calls that write markers
}

func (a *agedReferences) Snapshot(_ context.Context, scope es.Scope) (*es.Snapshot, error) {
	a.numSnapshots++
	snapshot := es.NewSnapshot(scope, len(a.then))
	for blobHash := range a.then {
		snapshot.Add(es.InVersion, es.Blob{Hash: blobHash, Size: blobSize})
	}
	snapshot.Sort()
	return snapshot, nil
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

// TestScanReadsBlobsNewerThanItsSnapshot checks that such a blob does not stay unread for a month.
func TestScanReadsBlobsNewerThanItsSnapshot(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		scrubber := NewScrubber(ScrubConfig{Interval: time.Hour, Rate: testRate}, s.repairer)
		scrubber.references = &agedReferences{now: es.BlobSet{s.hash: {Size: blobSize}}}

		require.NoError(t, scrubber.RunOnce(t.Context()))
		require.EqualValues(t, rs.Shards, s.state.Get().Shards)
		require.Nil(t, scrubber.snapshot, "it stays in memory until the next scan")
	})
}

// TestScanSharesSnapshots checks that a page costs neither a snapshot nor a search for its blobs.
func TestScanSharesSnapshots(t *testing.T) {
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

	require.Equal(t, 16, aged.numSnapshots)
	require.Zero(t, aged.numSearched)
}

// TestScanRenewsOutdatedSnapshot has many blobs that the snapshot lacks: orphans, or newer ones.
func TestScanRenewsOutdatedSnapshot(t *testing.T) {
	page := inventory.Page{From: "00", To: "01"}
	newer := es.BlobSet{}
	for i := range maxNewer + 1 {
		blobHash := hash.Hash{0, byte(i / 256), byte(i)}
		page.Blobs = append(page.Blobs, inventory.Blob{Hash: blobHash})
		newer[blobHash] = es.Reference{Size: blobSize}
	}

	for wantSnapshots, now := range map[int]es.BlobSet{1: nil, 2: newer} {
		aged := &agedReferences{now: now}
		scrubber := &Scrubber{references: aged}
		for range 2 {
			_, err := scrubber.referencedIn(t.Context(), page)
			require.NoError(t, err)
		}
		require.Equal(t, wantSnapshots, aged.numSnapshots)
	}
}
