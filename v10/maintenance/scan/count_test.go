package scan

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/maintenance/status"
)

func TestBlobWithoutAnyShardIsLost(t *testing.T) {
	store := newFakeStore()
	blobHash := store.put("a")
	store.remove(blobHash, 0, 1, 2, 3, 4, 5)

	report := count(t, store.start(t))
	require.False(t, report.Redundant)
	want := status.Blob{Hash: blobHash.String(), Versions: []status.Version{{Name: "a", Version: 1}}}
	require.Equal(t, []status.Blob{want}, report.Lost)
}

func TestBlobIsNotLostWhileAShardMayExist(t *testing.T) {
	faults := map[string]func(*fakeStore){
		"down":              func(store *fakeStore) { store.stop("2") },
		"down after a list": func(store *fakeStore) { store.beforeBlob = func() { store.stop("2") } },
		"overloaded": func(store *fakeStore) {
			for _, disk := range store.disks {
				disk.readErr = errors.New("timed out")
			}
		},
	}
	for name, fault := range faults {
		store := newFakeStore()
		scanner := store.start(t)
		count(t, scanner)

		store.remove(store.put("a"), 0, 1)
		fault(store)

		report := count(t, scanner)
		require.False(t, report.Redundant, name)
		require.Empty(t, report.Lost, name)
	}
}

func TestBlobThatTheCollectorRemovesIsNotLost(t *testing.T) {
	store := newFakeStore()
	blobHash := store.put("a")
	store.remove(blobHash, 0, 1, 2)
	store.beforeBlob = func() { delete(store.objects, blobHash) }

	report := count(t, store.start(t))
	require.Empty(t, report.Lost)
	require.True(t, report.Redundant)
}

func TestFailedCountEndsTheLastPromise(t *testing.T) {
	store := newFakeStore()
	scanner := store.start(t)
	require.True(t, count(t, scanner).Redundant)

	store.searchErr = errors.New("no index")
	require.Error(t, scanner.Count(t.Context()))

	report := scanner.Report(t.Context())
	require.False(t, report.Redundant)
	require.Equal(t, "no index", report.CountStopped)
}
