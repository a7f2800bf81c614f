package repair

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs/plan"
	"gostore/common/hash"
)

// TestEachCountReadsTable stores a degraded blob between two counts.
func TestEachCountReadsTable(t *testing.T) {
	withLargeStore(t, 2, func(t *testing.T, s *largeStore) {
		s.lose(s.hashes[0])
		s.deleted[s.hashes[0]] = true
		require.NoError(t, s.repairer.pass(t.Context()))
		require.True(t, s.state.Get().Redundant)

		clear(s.deleted)
		require.NoError(t, s.repairer.pass(t.Context()))
		require.False(t, s.state.Get().Redundant)
		require.Equal(t, []string{"refresh", "table", "refresh", "table"}, s.requestsTo("refresh", "table"))
	})
}

// TestRemovedBlobsAreNotLost lets the collector remove many blobs after ReadTable. Others are
// really lost, more than one search confirms.
func TestRemovedBlobsAreNotLost(t *testing.T) {
	const numLost = maxConfirmed + 1

	withLargeStore(t, 2*maxConfirmed, func(t *testing.T, s *largeStore) {
		s.afterTable[1] = func() {
			clear(s.held)
			for _, blobHash := range s.hashes[numLost:] {
				s.deleted[blobHash] = true
			}
		}

		require.NoError(t, s.repairer.pass(t.Context()))
		require.Equal(t, numLost, s.state.Get().Metrics().Lost)
		require.Equal(t, 2, s.numRequests("search"))
	})
}

// TestHalfRemovedBlobIsNotRepaired lets the collector take the first file after ReadTable.
func TestHalfRemovedBlobIsNotRepaired(t *testing.T) {
	withLargeStore(t, 1, func(t *testing.T, s *largeStore) {
		s.afterTable[1] = func() {
			s.deleted[s.hashes[0]] = true
			s.lose(s.hashes[0])
		}

		require.NoError(t, s.repairer.pass(t.Context()))
		require.True(t, s.state.Get().Redundant)
		require.Empty(t, s.rebuilt)
	})
}

func TestManyLostBlobsNeedFewRequests(t *testing.T) {
	withLargeStore(t, 2*maxConfirmed, func(t *testing.T, s *largeStore) {
		clear(s.held)

		require.NoError(t, s.repairer.pass(t.Context()))
		require.Equal(t, len(s.hashes), s.state.Get().Metrics().Lost)
		require.Equal(t, len(s.hashes)/maxConfirmed, s.numRequests("search"))
		require.Equal(t, maxLost, s.numRequests("referrers"))
		require.Equal(t, 7*maxLost, s.numRequests("locate"))
	})
}

func TestUnreachableBlobsNeedOneSearch(t *testing.T) {
	withLargeStore(t, 2*maxConfirmed, func(t *testing.T, s *largeStore) {
		clear(s.held)
		s.setFault("clock 2", errFault)

		require.NoError(t, s.repairer.pass(t.Context()))
		require.Empty(t, s.state.Get().Lost)
		require.Zero(t, s.state.Get().Metrics().Lost)
		require.Equal(t, 1, s.numRequests("search"))
	})
}

// TestIncompleteSearchFailsCount checks that a failed search does not hide a lost blob.
func TestIncompleteSearchFailsCount(t *testing.T) {
	for _, request := range []string{"table", "search"} {
		withLargeStore(t, 1, func(t *testing.T, s *largeStore) {
			clear(s.held)
			s.setFault(request, errFault)

			require.ErrorIs(t, s.repairer.RunOnce(t.Context()), errFault, request)
			require.Zero(t, s.state.Get().Counted, request)
		})
	}
}

// TestSlowCountIsNotOverdue waits until the next count would end during a restore.
func TestSlowCountIsNotOverdue(t *testing.T) {
	withLargeStore(t, 1, func(t *testing.T, s *largeStore) {
		s.readTakes = 20 * time.Minute
		require.NoError(t, s.repairer.RunOnce(t.Context()))

		time.Sleep(s.repairer.regularSpacing() + s.readTakes)
		require.False(t, s.repairer.Report(t.Context()).Stale)
	})
}

func TestSlowCountIsRetriedSoon(t *testing.T) {
	withLargeStore(t, 1, func(t *testing.T, s *largeStore) {
		s.readTakes = time.Minute
		require.NoError(t, s.repairer.RunOnce(t.Context()))
		s.setFault("table", errFault)
		s.start(t)

		time.Sleep(time.Second)
		require.NotEmpty(t, s.state.Get().CountStopped)
		s.setFault("table", nil)

		time.Sleep(3 * s.readTakes)
		require.Empty(t, s.state.Get().CountStopped)
	})
}

// TestDeadAgeStartsCount checks that a restore does not wait for the next regular count.
func TestDeadAgeStartsCount(t *testing.T) {
	withLargeStore(t, testQueued, func(t *testing.T, s *largeStore) {
		s.readTakes = time.Minute
		s.repairer.cfg.DeadAge = time.Minute
		s.repairer.observer.deadAge = time.Minute
		require.NoError(t, s.repairer.RunOnce(t.Context()))

		s.setFault("clock 2", errFault)
		s.start(t)

		time.Sleep(5 * time.Minute)
		require.True(t, s.state.Get().Redundant)
	})
}

func TestFailuresAreBounded(t *testing.T) {
	var remembered failures
	for i := range maxFailures + 1 {
		remembered.add(&job{hash: hash.Hash{1, byte(i), byte(i >> 8), byte(i >> 16)}})
	}
	require.Equal(t, maxFailures, len(remembered.byHash))

	remembered.add(&job{Blob: plan.Blob{Undecodable: true}})
	next := &job{}
	remembered.attachTo(next)
	require.True(t, next.Undecodable)
}
