package repair

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
)

// TestRestoreTakesThreeWalks expects the count, the walk for the rest, and the count at the end.
func TestRestoreTakesThreeWalks(t *testing.T) {
	for _, multiple := range []int{2, 10, 40} {
		withLargeStore(t, multiple*testQueued, func(t *testing.T, s *largeStore) {
			s.lose(s.hashes...)

			require.NoError(t, s.repairer.RunOnce(t.Context()))
			require.True(t, s.state.Get().Redundant)
			require.Len(t, s.rebuilt, len(s.hashes))
			require.Equal(t, 3, s.numRequests("table"), "%d times the limit", multiple)
			require.Equal(t, 3*7, s.numRequests("list"))
			require.Equal(t, 7, s.numRequests("locate"))
		})
	}
}

// TestRebalanceTakesFiveWalks expects two for the copies, two for the removals, and one at the end.
func TestRebalanceTakesFiveWalks(t *testing.T) {
	for _, multiple := range []int{2, 4, 12} {
		withLargeStore(t, multiple*testQueued, func(t *testing.T, s *largeStore) {
			s.lose(s.hashes...)
			for _, blobHash := range s.hashes {
				s.store(blobHash, s.spareFor(blobHash))
			}

			require.NoError(t, s.repairer.RunOnce(t.Context()))
			require.True(t, s.state.Get().AtHome)
			require.Equal(t, 5, s.numRequests("table"), "%d times the limit", multiple)
		})
	}
}

func TestFewJobsNeedNoWalk(t *testing.T) {
	withLargeStore(t, 20, func(t *testing.T, s *largeStore) {
		s.lose(s.hashes[:testQueued]...)

		require.NoError(t, s.repairer.pass(t.Context()))
		require.Len(t, s.rebuilt, testQueued)
		require.Equal(t, 1, s.numRequests("table"))
	})
}

func TestLeastSafeBlobsComeFirst(t *testing.T) {
	withLargeStore(t, 100, func(t *testing.T, s *largeStore) {
		leastSafe := s.hashes[70:]
		s.lose(s.hashes...)
		s.lose(leastSafe...)
		s.readTakes = time.Minute

		require.NoError(t, s.repairer.RunOnce(t.Context()))
		require.Subset(t, s.rebuilt[:len(leastSafe)+testQueued], leastSafe)
		require.Equal(t, 4, s.numRequests("table"))
	})
}

func TestFailedJobsComeLast(t *testing.T) {
	withLargeStore(t, 80, func(t *testing.T, s *largeStore) {
		failing := s.hashes[10:50]
		s.lose(failing...)
		for _, blobHash := range failing {
			s.setFault("write "+blobHash.Hex(), errFault)
		}
		require.NoError(t, s.repairer.pass(t.Context()))

		clear(s.faults)
		s.rebuilt = nil
		s.lose(s.hashes[:10]...)
		s.lose(s.hashes[50:]...)

		require.NoError(t, s.repairer.pass(t.Context()))
		require.Subset(t, s.rebuilt[:40+testQueued], s.hashes[50:])
		require.Subset(t, s.rebuilt, failing)
	})
}

// TestWalkSeesChanges lets one blob become less safe after the count, and deletes another.
func TestWalkSeesChanges(t *testing.T) {
	withLargeStore(t, 20, func(t *testing.T, s *largeStore) {
		s.lose(s.hashes...)
		s.afterTable[1] = func() { s.deleted[s.hashes[19]] = true }
		s.afterTable[2] = func() { s.lose(s.hashes[18]) }

		require.NoError(t, s.repairer.pass(t.Context()))
		require.ElementsMatch(t, s.hashes[:19], s.rebuilt)
	})
}

// TestFailedWalkIsRetried checks also that the shards on a broken list do not count as missing.
func TestFailedWalkIsRetried(t *testing.T) {
	withLargeStore(t, 40, func(t *testing.T, s *largeStore) {
		s.lose(s.hashes[:20]...)
		s.afterTable[2] = func() { s.setFault("list 2", errFault) }
		s.afterTable[3] = func() { s.setFault("list 2", nil) }

		require.NoError(t, s.repairer.RunOnce(t.Context()))
		require.True(t, s.state.Get().Redundant)
		require.EqualValues(t, 20, s.state.Get().Repaired)
	})
}

// TestWalkWaitsForReaders checks that the delay of a removal begins with the walk, not the count.
func TestWalkWaitsForReaders(t *testing.T) {
	withLargeStore(t, testQueued+1, func(t *testing.T, s *largeStore) {
		for _, blobHash := range s.hashes {
			s.store(blobHash, s.spareFor(blobHash))
		}
		s.start(t)

		time.Sleep(2*s.readTakes + removalDelay - time.Millisecond)
		require.EqualValues(t, testQueued, s.state.Get().Surplus)

		time.Sleep(time.Second)
		require.EqualValues(t, testQueued+1, s.state.Get().Surplus)
	})
}

// TestLongRestoreIsWatched expects progress without a count, and a count after a second failure.
func TestLongRestoreIsWatched(t *testing.T) {
	withLargeStore(t, 200, func(t *testing.T, s *largeStore) {
		s.lose(s.hashes...)
		s.start(t)

		time.Sleep(40 * time.Second)
		counted := s.state.Get()
		report := s.repairer.Report(t.Context())
		require.Less(t, report.Moving, counted.Moving)
		require.Less(t, report.RepairSeconds, counted.RepairSeconds)

		s.setFault("clock 2", errFault)
		require.Zero(t, s.repairer.Report(t.Context()).MayFail)

		time.Sleep(40 * time.Second) // for the running jobs, and the count
		require.Positive(t, s.state.Get().OnFour)
	})
}

// TestWalkRepeatsNoJob lets the walk meet a more urgent job that is still running.
func TestWalkRepeatsNoJob(t *testing.T) {
	withLargeStore(t, 20, func(t *testing.T, s *largeStore) {
		s.lose(s.hashes...)
		s.lose(s.hashes[19])

		require.NoError(t, s.repairer.pass(t.Context()))
		require.ElementsMatch(t, s.hashes, s.rebuilt)
	})
}

// TestInterruptedWalkGoesOn does none of the jobs, as if they had failed and were forgotten.
func TestInterruptedWalkGoesOn(t *testing.T) {
	withLargeStore(t, 20, func(t *testing.T, s *largeStore) {
		s.lose(s.hashes...)

		takeJobs := func(limit int) []hash.Hash {
			builder, err := s.repairer.countAndPublish(t.Context())
			require.NoError(t, err)

			var taken []hash.Hash
			for job, err := range s.repairer.jobsIn(t.Context(), builder.cluster, builder.backlog.queues) {
				require.NoError(t, err)
				if len(taken) == limit {
					break
				}
				taken = append(taken, job.hash)
			}
			return taken
		}

		require.Equal(t, s.hashes[:12], takeJobs(12))
		require.Equal(t, slices.Concat(s.hashes[:testQueued], s.hashes[12:], s.hashes[testQueued:12]), takeJobs(100))
		require.Equal(t, s.hashes, takeJobs(100))
	})
}

// TestSlowWalkIsWatched lets a data service fail during a walk that never waits for a worker.
func TestSlowWalkIsWatched(t *testing.T) {
	withLargeStore(t, 20, func(t *testing.T, s *largeStore) {
		s.lose(s.hashes...)
		s.afterTable[1] = func() { s.readTakes *= 3 }
		s.afterTable[2] = func() { s.setFault("clock 2", errFault) }

		require.NoError(t, s.repairer.pass(t.Context()))
		require.Len(t, s.rebuilt, testQueued+1)
	})
}
