package speed

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/encoding"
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

// pad gives each shard of padding to a data service that has no shard yet, as earlier releases did.
func pad(t *testing.T, s *suite.Store, body []byte) (files []string) {
	t.Helper()
	s.RequireApart(t)
	holds := func(p *cluster.Process) bool {
		held, err := filepath.Glob(filepath.Join(p.Root, "objects", hash.Of(body).Hex()+".*"))
		return err != nil || len(held) > 0
	}
	free := slices.DeleteFunc(slices.Clone(s.Cluster.Data), holds)
	blobs := encoding.Uncompressed(t, s, body)
	for shard, content := range blobs {
		if s.IsPadding(len(body), shard) && len(free) > 0 {
			file := suite.ShardFile(free[0].Root, body, shard)
			got := s.Send(t, http.MethodPut, free[0].URL()+"/objects/"+filepath.Base(file), content)
			require.Less(t, got.Status, 300, "%s", got.Body)
			files, free = append(files, file), free[1:]
		}
	}
	return files
}

// withOldAndNew calls check with new objects. Then it adds padding to them, and calls check with those and more new
// ones. That takes two rounds, because a store has only one empty object.
func withOldAndNew(t *testing.T, s *suite.Store, check func(bodies map[string][]byte)) {
	s.AwaitSix(t)
	bodies := putTiny(t, s)
	check(bodies)
	for _, body := range bodies {
		pad(t, s, body)
	}
	maps.Copy(bodies, putTiny(t, s))
	check(bodies)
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
	pairs, meanwhile := pairsOf(suite.Shards), map[string][]byte{}
	withOldAndNew(t, s, func(bodies map[string][]byte) {
		some := pairs
		if !suite.IsLong() {
			some, pairs = pairs[:1], pairs[len(pairs)-1:]
		}
		for _, two := range some {
			s.RequireApart(t)
			s.Cluster.Data[two[0]].Kill()
			s.Cluster.Data[two[1]].Kill()
			require.NoError(t, errors.Join(s.GetAll(t, bodies), s.GetAll(t, meanwhile)), "without %v", two)
			meanwhile = putTiny(t, s)
			require.NoError(t, s.GetAll(t, meanwhile), "without %v", two)
			require.NoError(t, errors.Join(s.Cluster.Data[two[0]].Start(), s.Cluster.Data[two[1]].Start()))
			s.AwaitSix(t)
		}
	})
}

// tinyObjectsTwoCorrupt corrupts every pair of shards in the block, and in the long form also in the header and the
// table. The object must stay readable, and a PUT must repair it.
func tinyObjectsTwoCorrupt(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	withOldAndNew(t, s, func(bodies map[string][]byte) {
		for name, body := range bodies {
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
	})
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

// paddingIsNoCopy takes the copies of an old object away. With one left, a GET must restore two. With none, the report
// must call the object lost, although three shards are there.
func paddingIsNoCopy(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	s.AwaitSix(t)
	body := suite.NewBody(1000)
	name, files, blobs := s.PutShards(t, body)
	pad(t, s, body)
	require.NoError(t, errors.Join(os.Remove(files[0]), os.Remove(files[4])))
	s.RequireRepaired(t, name, body, blobs)

	files = s.ShardFiles(body)
	require.NoError(t, errors.Join(os.Remove(files[0]), os.Remove(files[4]), os.Remove(files[5])))
	suite.RequireError(t, http.StatusServiceUnavailable, s.Get(t, name))
	s.RestartMaintenance(t, "ORPHAN_AGE=100ms") // the pause between two passes
	s.AwaitMaintenance(t, func(m suite.Maintenance) error {
		if len(m.Lost) != 1 || m.OnFewer != 1 || m.Redundant {
			return fmt.Errorf("not lost: %+v", m)
		}
		return nil
	})
}

// paddingGoes checks that a scan removes padding, but only if the object is complete without it, and only if it really
// is padding.
func paddingGoes(t *testing.T, s *suite.Store) {
	s = s.Collected(t, "SCAN_INTERVAL=1s")
	s.AwaitSix(t)
	s.AwaitScans(t, 1) // from now on maintenance waits for a data service that is down
	require.NoError(t, s.Cluster.Maintenance.Stop())
	var staying []string
	for _, wrongSize := range []int{0, 1000} {
		body := suite.NewBody(suite.Wide)
		name, files, _ := s.PutShards(t, body)
		s.SetSize(t, name, body, wrongSize)
		staying = append(staying, files[:]...)
	}
	lacking := suite.NewBody(1000)
	_, files, _ := s.PutShards(t, lacking)
	down, waiting := s.OwnerOf(t, files[5]), pad(t, s, lacking)
	var going []string
	for !slices.ContainsFunc(going, func(file string) bool { return s.OwnerOf(t, file) == down }) {
		complete := suite.NewBody(1000)
		s.PutShards(t, complete)
		going = pad(t, s, complete) // the youngest files: when these may be removed, all may
	}
	down.Kill()
	require.NoError(t, s.Cluster.Maintenance.Start())
	awaitRemoval(t, slices.DeleteFunc(going, func(file string) bool { return s.OwnerOf(t, file) == down }))
	s.AwaitScans(t, 1)
	for _, file := range waiting {
		require.FileExists(t, file, "one copy of the object could not be checked")
	}
	require.NoError(t, down.Start())
	awaitRemoval(t, waiting)
	s.AwaitScans(t, 1)
	require.Equal(t, files, s.ShardFiles(lacking))
	for _, file := range staying {
		require.FileExists(t, file, "the metadata has a wrong size")
	}
}

func awaitRemoval(t *testing.T, files []string) {
	t.Helper()
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		for _, file := range files {
			if _, err := os.Stat(file); err == nil {
				return fmt.Errorf("%s is still there", file)
			}
		}
		return nil
	})
}
