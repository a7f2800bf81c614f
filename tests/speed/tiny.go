package speed

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// putTiny puts objects with 3, 4, 5 and 6 shards, even if data services have just been killed.
func putTiny(t *testing.T, s *suite.Store) map[string][]byte {
	t.Helper()
	bodies := map[string][]byte{}
	for _, size := range []int{0, 1, 4 << 10, 5 << 10, 10 << 10, 16 << 10} {
		name, body := suite.NewName(), suite.NewBody(size)
		suite.Eventually(t, suite.RepairTimeout, func() error { return s.TryPut(t.Context(), s.API[0], name, body) })
		bodies[name] = body
	}
	return bodies
}

// pairsOf returns all pairs of numbers below n.
func pairsOf(n int) (list [][2]int) {
	for second := range n {
		for first := range second {
			list = append(list, [2]int{first, second})
		}
	}
	return list
}

// tinyObjectsTwoDown kills two data services, in the long form every pair. All objects must be readable, also those
// that were put while another pair was down.
func tinyObjectsTwoDown(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	s.AwaitSix(t)
	bodies, meanwhile := putTiny(t, s), map[string][]byte{}
	pairs := pairsOf(suite.Shards)
	if !suite.IsLong() {
		pairs = [][2]int{pairs[0], pairs[len(pairs)-1]}
	}
	for _, two := range pairs {
		require.NoError(t, s.Cluster.Maintenance.Start()) // it spreads what was put while a pair was down
		require.NoError(t, s.Cluster.Maintenance.AwaitHealthy(t.Context()))
		s.RequireApart(t)
		require.NoError(t, s.Cluster.Maintenance.Stop())
		s.Cluster.Data[two[0]].Kill()
		s.Cluster.Data[two[1]].Kill()
		require.NoError(t, errors.Join(s.GetAll(t, bodies), s.GetAll(t, meanwhile)), "without %v", two)
		meanwhile = putTiny(t, s)
		require.NoError(t, s.GetAll(t, meanwhile), "without %v", two)
		require.NoError(t, errors.Join(s.Cluster.Data[two[0]].Start(), s.Cluster.Data[two[1]].Start()))
		s.AwaitSix(t)
	}
}

// tinyObjectsTwoCorrupt corrupts every pair of shards in the block, and in the long form also in the header and the
// table. The object must stay readable, and a PUT must repair it.
func tinyObjectsTwoCorrupt(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	s.AwaitSix(t)
	for name, body := range putTiny(t, s) {
		_, files, blobs := s.PutShards(t, body)
		offsets := []int{56}
		if suite.IsLong() {
			offsets = append(offsets, 0, 19, len(blobs[0])-1)
		}
		for _, two := range pairsOf(suite.Shards) {
			if s.IsPadding(len(body), two[0]) || s.IsPadding(len(body), two[1]) {
				continue
			}
			for _, at := range offsets {
				require.NoError(t, errors.Join(suite.Flip(files[two[0]], at), suite.Flip(files[two[1]], at)))
				require.NoError(t, s.TryGet(t.Context(), s.API[0], name, body), "byte %d of shards %v", at, two)
				s.Put(t, suite.NewName(), body)
				s.RequireShards(t, body, blobs)
			}
		}
	}
}

// tinyObjectsThreeDown leaves only the three data services that hold an object. It is still readable, but even a PUT of
// the same object must be refused.
func tinyObjectsThreeDown(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	s.AwaitSix(t)
	body := suite.NewBody(1000)
	name, files, _ := s.PutShards(t, body)
	for _, p := range s.Cluster.Data {
		if !slices.Contains([]*cluster.Process{s.OwnerOf(t, files[0]), s.OwnerOf(t, files[4]), s.OwnerOf(t, files[5])}, p) {
			p.Kill()
		}
	}
	suite.Eventually(t, suite.RepairTimeout, func() error { // until the API service misses their heartbeats
		got := s.Send(t, http.MethodPut, suite.ObjectURL(s.API[0], suite.NewName()), body)
		if got.Status == http.StatusOK {
			return errors.New("a PUT was acknowledged")
		}
		suite.RequireError(t, http.StatusServiceUnavailable, got)
		return nil
	})
	s.RequireObject(t, name, body)
}

// tinyObjectLosesCopies removes the copies of an object. With one left, a GET must restore two. With none, a scan
// must call the object lost.
func tinyObjectLosesCopies(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	s.AwaitSix(t)
	body := suite.NewBody(1000)
	name, files, blobs := s.PutShards(t, body)
	require.NoError(t, errors.Join(os.Remove(files[0]), os.Remove(files[4])))
	s.RequireRepaired(t, name, body, blobs)

	files = s.ShardFiles(body)
	require.NoError(t, errors.Join(os.Remove(files[0]), os.Remove(files[4]), os.Remove(files[5])))
	suite.RequireError(t, http.StatusServiceUnavailable, s.Get(t, name))
	s.RestartMaintenance(t, "SCAN_INTERVAL=1s")
	s.AwaitMaintenance(t, func(m suite.Maintenance) error {
		if len(m.Lost) != 1 {
			return fmt.Errorf("not lost: %+v", m)
		}
		return nil
	})
}

// wrongSizeRemovesNothing gives objects with six shards the size of a tiny one in the metadata. Three of their shards
// then look like padding. Maintenance must leave all six alone.
func wrongSizeRemovesNothing(t *testing.T, s *suite.Store) {
	s = s.Collected(t, "SCAN_INTERVAL=1s", "UPLOAD_AGE=1ms")
	s.AwaitSix(t)
	var staying []string
	for _, wrongSize := range []int{0, 1000} {
		body := suite.NewBody(suite.Wide)
		name, files, _ := s.PutShards(t, body)
		s.SetSize(t, name, body, wrongSize)
		staying = append(staying, files[:]...)
	}
	orphan := suite.NewBody(1000) // the youngest files: when these may be removed, all may
	name, _, _ := s.PutShards(t, orphan)
	s.SetSize(t, name, suite.NewBody(1000), 1000)
	s.RequireGone(t, orphan)
	s.AwaitScans(t, 1)
	for _, file := range staying {
		require.FileExists(t, file, "the metadata has a wrong size")
	}
}
