package repair

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/health/status"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// TestUnlistedShardIsRebuiltElsewhere has a file that a lookup still finds, but no list.
func TestUnlistedShardIsRebuiltElsewhere(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		require.NoError(t, s.repairer.RunOnce(t.Context()))
		s.unreadable.Store("2", true)
		stale := s.repairer.Report(t.Context())
		require.True(t, stale.Stale)
		require.Equal(t, 1, stale.MayFail)

		require.NoError(t, s.repairer.pass(t.Context()))
		before := s.repairer.Report(t.Context())
		require.False(t, before.Redundant)
		require.Equal(t, "up", before.DataServices["2"].State)
		require.Equal(t, []string{"01"}, before.DataServices["2"].Unreadable)
		require.False(t, before.DataServices["2"].CanRemove)

		require.NoError(t, s.repairer.RunOnce(t.Context()))
		after := s.repairer.Report(t.Context())
		require.Equal(t, []string{"write 6"}, s.requestsTo("write", "copy", "remove"))
		require.True(t, after.Redundant)
		require.True(t, after.DataServices["2"].CanRemove)
		require.Equal(t, "2: a directory cannot be read", after.Blocked)

		s.unreadable.Clear()
		require.True(t, s.repairer.Report(t.Context()).Stale)
		require.NoError(t, s.repairer.RunOnce(t.Context()))
		require.True(t, s.repairer.Report(t.Context()).AtHome)
	})
}

// TestUnlistedBlobIsNotLost checks that nothing suggests giving up the blob, or one of the disks.
func TestUnlistedBlobIsNotLost(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.deleteFile(at(0, 0))
		s.deleteFile(at(1, 1))
		s.unreadable.Store("2", true)
		s.files[at(3, 6)] = intact // so that the first step is a removal
		s.faults["remove 6"] = errFault

		require.NoError(t, s.repairer.RunOnce(t.Context()))
		report := s.repairer.Report(t.Context())
		require.Equal(t, -1, report.MayFail)
		require.Empty(t, report.Lost)
		require.Zero(t, report.Metrics().Lost)
		require.Zero(t, report.DataServices["2"].StopSafety)

		outage, err := s.repairer.NewOutage(t.Context(), "2")
		require.NoError(t, err)
		err = outage.Count(t.Context(), func(hash.Hash) {})
		require.ErrorContains(t, err, "a directory that cannot be read")
		require.NotContains(t, err.Error(), "remove")
	})
}

func TestUnlistedDamageIsRemembered(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.state.SetCorrupt(s.hash.Hex(), at(2, 2), true)
		s.unreadable.Store("2", true)

		require.NoError(t, s.repairer.RunOnce(t.Context()))
		require.Equal(t, []status.File{at(2, 2)}, s.state.Get().Damaged[s.hash.Hex()])
	})
}

func TestScanReturnsToUnreadablePartition(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.files[at(2, 2)] = corrupt
		s.unreadable.Store("2", true)

		go NewScrubber(ScrubConfig{Interval: 24 * time.Hour, Rate: testRate}, s.repairer).Run(t.Context())
		time.Sleep(5 * gapPause)
		require.True(t, s.state.Get().ScanGap.IsOpen())
		require.EqualValues(t, rs.Shards-1, s.state.Get().Shards, "the other shards are read again and again")

		s.unreadable.Clear()
		time.Sleep(gapPause)
		require.False(t, s.state.Get().ScanGap.IsOpen())
		require.EqualValues(t, 1, s.state.Get().Corrupt)
	})
}
