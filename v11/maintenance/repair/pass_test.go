package repair

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter11/maintenance/plan"
	"gostore/chapter11/maintenance/status"
)

func TestPassesRestoreRedundancy(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.deleteFile(at(2, 2))
		s.deleteFile(at(3, 3))

		require.NoError(t, s.repairer.pass(t.Context()))
		before := s.repairer.Report(t.Context())
		require.Zero(t, before.MayFail)
		require.EqualValues(t, 1, before.OnFour)
		require.False(t, before.DataServices["0"].CanStop)
		require.True(t, before.DataServices["2"].CanStop)
		want := []*status.Problem{{Reason: plan.NeedsRebuild, Blobs: 1, Objects: []string{"photo"}}}
		require.Equal(t, want, before.Problems)

		require.NoError(t, s.repairer.RunOnce(t.Context()))
		after := s.repairer.Report(t.Context())
		require.True(t, after.Redundant)
		require.True(t, after.AtHome)
		require.Empty(t, after.Problems)
	})
}

func TestRemovalWaitsForReaders(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.files[at(2, 6)] = intact
		go s.repairer.Run(t.Context())

		time.Sleep(removalDelay - time.Millisecond)
		require.Zero(t, s.state.Get().Surplus)

		time.Sleep(time.Second)
		require.EqualValues(t, 1, s.state.Get().Surplus)
	})
}

// TestSlowCountDelaysNoRepair fails if a moment of slowness makes a small store rest like a large one.
func TestSlowCountDelaysNoRepair(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.slowUntil = time.Now().Add(slowCount)
		go s.repairer.Run(t.Context())

		time.Sleep(time.Minute)
		s.deleteFile(at(2, 2))

		time.Sleep(2 * time.Minute)
		require.Equal(t, intact, s.content(at(2, 2)))
	})
}

func TestSlowCountsBecomeRare(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.slowUntil = time.Now().Add(time.Hour)
		go s.repairer.Run(t.Context())

		time.Sleep(time.Hour)
		synctest.Wait()
		require.Len(t, s.requestsTo("refresh"), 8) // after waits of 2, 4, 8, and then 10 minutes
	})
}

func TestOrphanIsNotRepaired(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.isOrphan = true
		s.deleteFile(at(2, 2))

		require.NoError(t, s.repairer.RunOnce(t.Context()))
		require.Empty(t, s.requestsTo("write"))
		require.EqualValues(t, 1, s.state.Get().DataServices["0"].Orphans)
	})
}

func TestBlobWithoutShardsIsLost(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		clear(s.files)

		require.NoError(t, s.repairer.RunOnce(t.Context()))
		want := status.Blob{Hash: s.hash.String(), Versions: []status.Version{{Name: "photo", Version: 1}}}
		require.Equal(t, []status.Blob{want}, s.state.Get().Lost)
	})
}

// TestUndecodableBlobIsNotReadAgain checks that a hopeless blob does not keep the disks busy.
func TestUndecodableBlobIsNotReadAgain(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.deleteFile(at(2, 2))
		s.files[at(0, 0)] = mismatched
		s.files[at(1, 1)] = mismatched

		for range 3 {
			require.NoError(t, s.repairer.pass(t.Context()))
		}
		require.Len(t, s.requestsTo("read"), 1)
		require.Len(t, s.state.Get().Lost, 1)
	})
}

// TestPassWaitsForDataService has a data service that fails in the middle of a pass.
func TestPassWaitsForDataService(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		require.NoError(t, s.repairer.RunOnce(t.Context()))
		s.faults["list 2"] = errFault

		require.NoError(t, s.repairer.RunOnce(t.Context()))
		require.Empty(t, s.requestsTo("write"))
		require.Equal(t, "down", s.state.Get().DataServices["2"].State)
		require.Equal(t, "2 is down; 2: a data service is down", s.state.Get().Blocked)
	})
}

// TestFailedCountPromisesNothing lets each request fail without which a count is incomplete.
func TestFailedCountPromisesNothing(t *testing.T) {
	for _, request := range []string{"live", "refresh", "search", "referrers"} {
		withStore(t, func(t *testing.T, s *fakeStore) {
			require.NoError(t, s.repairer.RunOnce(t.Context()))
			s.deleteFile(at(2, 2))
			s.faults[request] = errFault

			require.ErrorIs(t, s.repairer.RunOnce(t.Context()), errFault, request)
			report := s.repairer.Report(t.Context())
			require.Equal(t, errFault.Error(), report.CountStopped, request)
			require.False(t, report.Redundant, request)
		})
	}
}

// TestOldCountPromisesNothing lets three days go by without a count, as if a pass hung.
func TestOldCountPromisesNothing(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		require.NoError(t, s.repairer.RunOnce(t.Context()))
		time.Sleep(72 * time.Hour)

		report := s.repairer.Report(t.Context())
		require.Contains(t, report.CountStopped, "overdue")
		require.False(t, report.Redundant)
		require.False(t, report.Metrics().Redundant)
		require.Zero(t, report.DataServices["6"].StopSafety)

		require.NoError(t, s.repairer.RunOnce(t.Context()))
		require.True(t, s.repairer.Report(t.Context()).Redundant)
	})
}

// TestReportNoticesStop stops a data service after the count.
func TestReportNoticesStop(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		require.NoError(t, s.repairer.RunOnce(t.Context()))
		s.faults["clock 2"] = errFault

		report := s.repairer.Report(t.Context())
		require.Equal(t, 1, report.MayFail)
		require.False(t, report.DataServices["0"].CanStop)
		require.True(t, s.state.Get().DataServices["0"].CanStop, "Report has modified a map that others read")
	})
}
