package repair

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRedundantStoreEstimatesNoRepair has a corrupt file at home, and an intact copy elsewhere. The
// file has to be rebuilt, but the blob survives any two failures.
func TestRedundantStoreEstimatesNoRepair(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.setContent(at(2, 6), intact)
		s.state.SetCorrupt(s.hash.Hex(), at(2, 2), true)

		_, err := s.repairer.countAndPublish(t.Context())
		require.NoError(t, err)

		report := s.repairer.Report(t.Context())
		require.True(t, report.Redundant)
		require.Zero(t, report.RepairSeconds)
		require.Positive(t, report.MoveSeconds)
	})
}

// TestSpreadingIsEstimatedAsRepair has two shards on one data service. MOVE_RATE does not slow down
// their copy, so the estimate must not use it.
func TestSpreadingIsEstimatedAsRepair(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.deleteFile(at(2, 2))
		s.setContent(at(2, 3), intact)

		_, err := s.repairer.countAndPublish(t.Context())
		require.NoError(t, err)

		report := s.repairer.Report(t.Context())
		require.EqualValues(t, 1, report.OnFive)
		require.Positive(t, report.RepairSeconds)
		require.Zero(t, report.MoveSeconds)
	})
}
