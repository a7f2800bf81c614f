package gc

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/maintenance/inventory"
)

// groupStep is the distance between the hashes of two groups.
const groupStep = 1 << (64 - 8*groupBytes)

// requireWalks checks how often the collector has read the references and the disks.
func (s *store) requireWalks(t *testing.T, want int) {
	t.Helper()
	require.Equal(t, want, s.asked["table"], "tables")
	require.Equal(t, want*len(s.shards), s.asked["list"], "lists")
}

// numFirstSeen returns how many entries the document with the unexpected orphans has.
func (s *store) numFirstSeen(t *testing.T) int {
	var saved firstSeen
	require.NoError(t, s.firstSeen.Load(t.Context(), &saved))
	return len(saved.Current)
}

// forced returns a collector with MAINTENANCE_FORCE, and with room for only a few orphans.
func (s *store) forced() *Collector {
	c := s.collector()
	c.cfg.Force = 1_000_000
	c.batchOrphans = 10
	c.maxSingles = 20
	return c
}

// TestUnexpectedNeedFewWalks checks that any number of unexpected orphans age together, and go in
// the same pass.
func TestUnexpectedNeedFewWalks(t *testing.T) {
	for orphans, walks := range map[int]int{10: 1, 100: 2, 1000: 2} {
		synctest.Test(t, func(t *testing.T) {
			s := newOneDiskStore()
			s.step = groupStep / 8
			s.add(orphans, unexpected)
			for _, pause := range []time.Duration{orphanAge - time.Second, time.Second} {
				require.NoError(t, s.forced().RunOnce(t.Context()))
				require.Equal(t, orphans, s.count(), "an orphan is removed before it is old enough")
				require.LessOrEqual(t, s.numFirstSeen(t), 20+orphans/8)
				time.Sleep(pause)
			}
			s.requireWalks(t, 2)

			require.NoError(t, s.forced().RunOnce(t.Context()))
			require.Zero(t, s.count())
			s.requireWalks(t, 2+walks)
		})
	}
}

// TestNewOrphanInOldGroup loses a version before the first walk of a pass, or before the second.
// Its blob must not inherit the age of its neighbors.
func TestNewOrphanInOldGroup(t *testing.T) {
	for _, betweenWalks := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newOneDiskStore()
			s.step = groupStep / 8
			s.add(100, unexpected)
			s.add(1, ofVersion)
			lastGroup := slices.Clone(s.shards["0"][95:])
			require.NoError(t, s.forced().pass(t.Context()))

			time.Sleep(orphanAge)
			if betweenWalks {
				s.afterTable = func() { clear(s.referenced) }
			} else {
				clear(s.referenced)
			}
			require.NoError(t, s.forced().pass(t.Context()))
			require.Equal(t, lastGroup, s.shards["0"])
		})
	}
}

// TestGroupsCountTowardLimit checks that orphans without an entry of their own need
// MAINTENANCE_FORCE too.
func TestGroupsCountTowardLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newOneDiskStore()
		s.add(100, unexpected)
		c := s.forced()
		c.cfg.Force = 99

		for range 2 {
			require.ErrorContains(t, c.pass(t.Context()), "MAINTENANCE_FORCE=100 ")
			time.Sleep(orphanAge)
		}
		require.Equal(t, 100, s.count())
	})
}

// TestGroupSpansPages checks that the end of a page does not cut a group. Pages end elsewhere in
// each pass, so its parts would never get old.
func TestGroupSpansPages(t *testing.T) {
	s := newOneDiskStore()
	s.add(inventory.PageSize-50, ofVersion)
	s.add(100, unexpected)

	require.NoError(t, s.forced().pass(t.Context()))
	require.Equal(t, 1, s.numFirstSeen(t))
}

// TestBlobsAfterTable has clients that store and delete objects during a pass. Their blobs must
// not count as unexpected orphans, or a busy store would ask for MAINTENANCE_FORCE.
func TestBlobsAfterTable(t *testing.T) {
	s := newOneDiskStore()
	s.afterTable = func() {
		s.add(100, ofVersion)
		s.add(100, ofUpload)
		s.add(100, expected)
	}
	c := s.forced()
	c.cfg.Force = 0

	require.NoError(t, c.pass(t.Context()))
	require.Zero(t, s.numFirstSeen(t))
	require.NoError(t, c.pass(t.Context()))
	require.Equal(t, 200, s.count())
}

// TestLongPassAddsNoAge has an orphan that appears an hour into a pass. That hour must not count.
func TestLongPassAddsNoAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newOneDiskStore()
		s.afterTable = func() {
			time.Sleep(time.Hour)
			s.add(1, unexpected)
		}

		require.NoError(t, s.collector().pass(t.Context()))
		require.NoError(t, s.collector().pass(t.Context()))
		require.Equal(t, 1, s.count())
	})
}
