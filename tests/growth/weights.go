package growth

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// inflatedWeightsMoveNothing has a map that 1.x made of eight shared folders. Their true sizes must move no shard, and
// a disk of the same size that joins later must get its share.
func inflatedWeightsMoveNothing(t *testing.T, s *suite.Store) {
	const (
		disks   = 8
		diskGiB = 2
	)
	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.DataServices = s.NewAddresses(t, disks)
		cfg.Env = append(cfg.Env, "ORPHAN_AGE=6s", "WEIGHT="+strconv.Itoa(diskGiB*suite.SharedFolderFactor))
		for i := range disks {
			root := filepath.Join(cfg.Dir, strconv.Itoa(i+1))
			require.NoError(t, os.Symlink(suite.NewDisk(t, diskGiB<<10), root))
		}
	})
	awaitHome(t, s, disks)
	for range 30 {
		s.PutSix(t, suite.NewName(), suite.NewBody(suite.Wide))
	}
	settle(t, s, disks)
	before := holders(t, s)

	// The map must wait while only some disks report their true size.
	for half := range slices.Chunk(s.Cluster.Data, disks/2) {
		for _, p := range half {
			s.UseSharedFolder(t, p)
			restartWith(t, p, "WEIGHT=")
		}

		r := settle(t, s, disks)
		require.EqualValues(t, diskGiB, r.DataServices[half[0].Address].Weight)
		require.Equal(t, before, holders(t, s))
	}

	joined := add(t, s, "WEIGHT="+strconv.Itoa(diskGiB))
	settle(t, s, disks+1)
	require.Greater(t, len(s.ObjectFiles(t, joined)), 5, "its share is 20 shards")
}
