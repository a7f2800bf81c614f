package gc

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/health/status"
	"gostore/chapter12/rs"
)

// newRoomyStore returns a store whose disks have just enough space, after its first walk.
func newRoomyStore(t *testing.T) (*store, *Collector) {
	s := newStore(30)
	s.freeBytes = 151 << 20
	c := s.collector()

	require.True(t, s.walks(t, c))
	return s, c
}

// walks makes a pass, and reports whether it has read the references.
func (s *store) walks(t *testing.T, c *Collector) bool {
	time.Sleep(orphanAge)
	before := s.asked["table"]

	err := c.RunOnce(t.Context())
	require.False(t, mustStop(err), "%v", err)
	return s.asked["table"] > before
}

func TestIdlePassSkipsWalk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newRoomyStore(t)
		s.add(5, ofVersion)

		require.False(t, s.walks(t, c))
		require.Zero(t, time.Since(c.state.Get().LastPass), "the pass does not count")
		require.Equal(t, time.Now().Add(-orphanAge), s.droppedBefore, "old tombstones keep their lists")

		require.False(t, s.walks(t, s.collector()), "a restart forgets the last walk")
	})
}

// TestReasonsToWalk checks that each reason causes one walk, and no more.
func TestReasonsToWalk(t *testing.T) {
	for name, cause := range map[string]func(*store, *Collector){
		"a removal":          func(s *store, _ *Collector) { s.add(1, expected) },
		"a day has passed":   func(*store, *Collector) { time.Sleep(maxRest) },
		"a damaged document": func(s *store, _ *Collector) { s.lastWalk = savedDocument(`{"ended": 7}`) },
		"a count finds orphans": func(_ *store, c *Collector) {
			time.Sleep(time.Second)
			c.state.Update(func(r *status.Report) { r.OrphansCounted = time.Now() })
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, c := newRoomyStore(t)
				cause(s, c)

				require.True(t, s.walks(t, c))
				require.Equal(t, 30*rs.Shards, s.count())
				require.False(t, s.walks(t, c))
			})
		})
	}
}

func TestWalksWhileShortOfSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newRoomyStore(t)

		s.freeBytes = 149 << 20
		require.True(t, s.walks(t, c))
		require.True(t, s.walks(t, c))
	})
}

// TestWalksWhileOrphansRemain checks that the collector goes on without a further removal.
func TestWalksWhileOrphansRemain(t *testing.T) {
	for name, obstacle := range map[string]doubt{
		"a PUT has a lease":   {inUse: true},
		"a disk is read-only": {readOnly: "3"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, c := newRoomyStore(t)
				s.add(1, expected)
				s.set(obstacle)
				require.True(t, s.walks(t, c))
				require.True(t, s.walks(t, c))

				s.set(doubt{})
				require.True(t, s.walks(t, c))
				require.Equal(t, 30*rs.Shards, s.count())
				require.False(t, s.walks(t, c))
			})
		})
	}
}

func TestWalksWhileDataServiceIsMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newRoomyStore(t)
		s.add(1, expected)
		c.state.NoteUp([]string{"away"}, time.Hour)

		require.True(t, s.walks(t, c))
		require.True(t, s.walks(t, c))
	})
}

// TestWalksUntilUnexpectedOrphanIsOld has the orphan of a failed PUT, which no removal announces.
func TestWalksUntilUnexpectedOrphanIsOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := newRoomyStore(t)
		s.add(1, unexpected)

		time.Sleep(maxRest)
		require.True(t, s.walks(t, c))
		require.Equal(t, 31*rs.Shards, s.count())

		require.True(t, s.walks(t, c))
		require.Equal(t, 30*rs.Shards, s.count())
	})
}
