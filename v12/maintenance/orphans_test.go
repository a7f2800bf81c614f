package main

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
)

// TestDoubtRemovesNothing has an orphan, but for four minutes some responses are wrong or missing. The collector must
// remove nothing, and the report must say why. Once the responses are right again, it must remove the orphan and
// nothing else.
func TestDoubtRemovesNothing(t *testing.T) {
	const blobs = 30
	failure := errors.New("failure")
	for name, test := range map[string]struct {
		doubt doubt
		want  string
	}{
		"data services are unknown":        {doubt{live: failure}, "failure"},
		"no data service tells the time":   {doubt{clocks: true}, "no data service"},
		"no data service lists its shards": {doubt{lists: true}, "no data service"},
		"versions may be invisible":        {doubt{refresh: failure}, "failure"},
		"a search fails":                   {doubt{named: failure}, "failure"},
		"a search for tombstones fails":    {doubt{removed: failure}, "failure"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStore(blobs)
				c := s.collector()
				go c.run(t.Context())
				synctest.Wait()
				require.Empty(t, c.state.get().Stopped)

				s.set(test.doubt)
				s.add(1, expected)
				time.Sleep(4 * time.Minute)
				synctest.Wait()
				require.Equal(t, rs.Shards*(blobs+1), s.count(), "shards are removed although %s", name)
				require.NotContains(t, s.asked, "remove")
				require.Contains(t, c.state.get().Stopped, test.want, "the pass does not return the error that stopped it")
				require.GreaterOrEqual(t, time.Since(c.state.get().LastPass), 4*time.Minute)

				s.set(doubt{})
				time.Sleep(retryPause)
				synctest.Wait()
				require.Equal(t, rs.Shards*blobs, s.count(), "the pass does not remove exactly the orphan")
				require.Empty(t, c.state.get().Stopped)
				require.Zero(t, time.Since(c.state.get().LastPass))
			})
		})
	}
}

// TestOrphansOfManyPages has more blobs than fit on a page. If a later search fails, the collector
// must keep the orphans that it found earlier. It must also keep those that data services protect. Then it must remove
// all of them.
func TestOrphansOfManyPages(t *testing.T) {
	const blobs = pageSize + 1000
	s := newStore(0)
	c := s.collector()
	for range 100 {
		s.add(blobs/100, ofVersion)
		s.add(1, expected)
	}
	s.set(doubt{secondSearch: errors.New("the second search fails")})
	require.ErrorContains(t, c.pass(t.Context()), "the second search", "the error of a search is not returned")
	require.Equal(t, rs.Shards*(blobs+100), s.count(), "orphans are removed although a search has failed")
	s.set(doubt{inUse: true})
	require.NoError(t, c.pass(t.Context()))
	require.Equal(t, rs.Shards*(blobs+100), s.count())
	s.set(doubt{})
	require.NoError(t, c.pass(t.Context()))
	require.Equal(t, rs.Shards*blobs, s.count())
	require.EqualValues(t, 100, c.state.get().OrphansRemoved)
	require.EqualValues(t, blobs+100, c.state.get().Blobs)
}

// TestCollectorKeepsUp has more orphans than fit into one pass. The collector must get to the end without a pause, and
// then pause, even if it could remove nothing. Live uploads must not cause extra passes.
func TestCollectorKeepsUp(t *testing.T) {
	const many = maxFound + 10
	for name, test := range map[string]struct {
		first          kind // of many blobs; one more orphan follows
		doubt          doubt
		removals, left int
	}{
		"orphans":           {first: expected, removals: many + 1},
		"live uploads":      {first: ofUpload, removals: 1, left: many},
		"all are refused":   {first: expected, doubt: doubt{inUse: true}, removals: many + 1, left: many + 1},
		"all removals fail": {first: expected, doubt: doubt{readOnly: "0"}, removals: many + 1, left: many + 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStore(0)
				s.shards = map[string][]string{"0": nil} // one data service keeps the test quick
				s.add(many, test.first)
				s.add(1, expected)
				s.set(test.doubt)
				c, passes := s.collector(), 0
				c.live = func() ([]string, error) {
					if passes++; passes > 2 {
						return nil, errors.New("a busy loop") // it would hang the test
					}
					return s.live()
				}
				go c.run(t.Context())
				synctest.Wait()
				require.Equal(t, test.left, s.count())
				require.Equal(t, test.removals, s.asked["remove"])
				time.Sleep(orphanAge - time.Second)
				synctest.Wait()
				require.Equal(t, 1+test.removals/maxFound, passes)
			})
		})
	}
}

// TestOneCannotRemove has a data service with a read-only disk. The other disks must not fill up because of it.
func TestOneCannotRemove(t *testing.T) {
	s := newStore(0)
	s.add(10, expected)
	s.set(doubt{readOnly: "2"})
	h := &history{store: s, versions: numbered("x", 1, 2)}
	c := h.keeping(1)
	require.ErrorIs(t, c.runOnce(t.Context()), errRemain)
	require.Equal(t, 10, s.count())
	require.Equal(t, numbered("x", 2), h.versions)
	require.Contains(t, c.state.get().Stopped, "read-only")

	s.set(doubt{})
	require.NoError(t, c.runOnce(t.Context()))
	require.Zero(t, s.count())
	require.EqualValues(t, 10, c.state.get().OrphansRemoved)
	require.EqualValues(t, 10*rs.Shards, c.state.get().BytesFreed)
}

// lateClocks notices if the collector asks for the time after it has refreshed the index.
type lateClocks struct {
	*store
	refreshed, late atomic.Bool
}

func (s *lateClocks) Refresh(ctx context.Context) error {
	s.refreshed.Store(true)
	return s.store.Refresh(ctx)
}

func (s *lateClocks) Clock(ctx context.Context, address string) (string, error) {
	s.late.Store(s.refreshed.Load())
	return s.store.Clock(ctx, address)
}

// TestClocksComeFirst checks the order of a pass. If it were frozen between the refresh and the clocks, it would miss
// new versions, and their leases would look old.
func TestClocksComeFirst(t *testing.T) {
	s := &lateClocks{store: newStore(1)}
	c := s.collector()
	c.dataClient, c.metadata = s, s
	require.NoError(t, c.pass(t.Context()))
	require.True(t, s.refreshed.Load(), "the pass does not refresh the index")
	require.False(t, s.late.Load(), "the pass asks for the time after the refresh")
}
