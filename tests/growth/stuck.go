package growth

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// The tests in this file disturb moves. Each move must end, or the report must say why it cannot.

// shardsOn returns the files of an object that a data service has.
func shardsOn(s *suite.Store, p *cluster.Process, body []byte) (files []string) {
	for shard := range suite.Shards {
		file := s.ShardFile(p.Root, body, shard)
		if _, err := os.Stat(file); err == nil {
			files = append(files, file)
		}
	}
	return files
}

// awaitOneEach waits until each of the data services has exactly one shard of an object.
func awaitOneEach(t *testing.T, s *suite.Store, body []byte, on ...*cluster.Process) {
	t.Helper()
	suite.Eventually(t, moveTimeout, func() error {
		for _, p := range on {
			if files := shardsOn(s, p, body); len(files) != 1 {
				return fmt.Errorf("%s has %v, want one shard", p.Name, files)
			}
		}
		return nil
	})
}

// hasProblem reports whether an object is among the problems. Those of the journal come and go.
func hasProblem(r report, name string) bool {
	for _, problem := range r.Problems {
		if slices.Contains(problem.Objects, name) {
			return true
		}
	}
	return false
}

func requireReadable(t *testing.T, s *suite.Store, objects map[string][]byte) {
	t.Helper()
	suite.Eventually(t, suite.RepairTimeout, func() error { return s.GetAll(t, objects) })
}

// threeShardsInOneRack retires a disk of a small rack, from racks of 3, 2 and 2 disks. The report must say that it is
// still needed. If it is switched off anyway, the large rack gets three shards, and the report must not let it fail.
func threeShardsInOneRack(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.Env = append(cfg.Env, "WEIGHT=1")
		for i := range cfg.DataServices {
			cfg.DataEnv = append(cfg.DataEnv, []string{rack(i)})
		}
	})
	name, body := suite.NewName(), suite.NewBody(suite.Wide)
	s.PutSix(t, name, body)
	add(t, s, rack(0))
	stopProtecting(t, s)
	r := awaitHome(t, s, 7)
	require.True(t, r.DomainMayFail)
	require.Equal(t, suite.StopSafety{CanStop: true}, r.Domains["rack0"])
	s.RequireGauges(t, "domain_may_fail 1")

	data := s.Cluster.Data
	restartWith(t, data[1], "WEIGHT=0")
	r = await(t, s, "the retirement", func(r report) bool { return r.Redundant && hasProblem(r, name) })
	require.Equal(t, suite.StopSafety{CanStop: true}, r.DataServices[data[1].Address].StopSafety)
	s.RequireProblem(t, r.Problems, "still needed", data[1].Address, name)
	requireInRacks(t, s, map[string][]byte{name: body})

	require.NoError(t, data[1].Stop())
	awaitOneEach(t, s, body, data[0], data[3], data[6])
	r = await(t, s, "six data services", func(r report) bool { return len(r.DataServices) == 6 && r.MayFail == 2 })
	require.False(t, r.Redundant || r.AtHome || r.DomainMayFail, "%+v", r)
	require.Equal(t, map[string]suite.StopSafety{"rack0": {}, "rack1": {CanStop: true}, "rack2": {CanStop: true}}, r.Domains)
	s.RequireProblem(t, r.Problems, "other failure domains", "", name)
	s.RequireGauges(t, "redundant 0", "domain_may_fail 0", `can_remove{domain="rack0"} 0`)

	require.NoError(t, s.Cluster.Maintenance.Stop())
	data[2].Kill()
	data[5].Kill()
	requireReadable(t, s, map[string][]byte{name: body})
	restartWith(t, data[2])
	restartWith(t, data[5])
	for _, i := range []int{0, 3, 6} {
		data[i].Kill()
	}
	suite.RequireError(t, http.StatusServiceUnavailable, s.Get(t, name))
}

// interruptedMovesEnd arranges the files as a crash in the middle of a move leaves them: each shard is on the home of
// another one, or on the seventh disk, and some are at home too. All must get home without a rebuild.
func interruptedMovesEnd(t *testing.T, s *suite.Store) {
	s, objects := withObjects(t, s, 16)
	add(t, s)
	stopProtecting(t, s)
	repaired := awaitHome(t, s, 7).Repaired
	require.NoError(t, s.Cluster.Maintenance.Stop())
	before, copied := holders(t, s), 0 // copied has a bit for each shard that has reached its home
	for _, body := range objects {
		files := s.ShardFiles(body)
		old := s.Cluster.Data[slices.IndexFunc(s.Cluster.Data, func(p *cluster.Process) bool {
			return len(shardsOn(s, p, body)) == 0
		})]
		copied += 11
		for shard, file := range files {
			content, err := os.ReadFile(file)
			require.NoError(t, err)
			s.PlantShard(t, old, body, shard, content)
			if old = s.OwnerOf(t, file); copied>>shard&1 == 0 {
				require.NoError(t, os.Remove(file))
			}
		}
	}
	stopProtecting(t, s)
	r := awaitHome(t, s, 7)
	require.Equal(t, before, holders(t, s))
	require.Equal(t, repaired, r.Repaired, "shards were rebuilt instead of copied")
	require.Empty(t, r.Problems)
	requireReadable(t, s, objects)
}

// readOnlyDiskRetires retires a disk that cannot remove its files. The report must say so, and that the disk can be
// taken out anyway, once its shards are copied.
func readOnlyDiskRetires(t *testing.T, s *suite.Store) {
	s, objects := withObjects(t, s, 3)
	stopProtecting(t, s)
	p := s.Cluster.Data[0]
	suite.RestartReadOnly(t, p, "WEIGHT=0")
	r := await(t, s, "the retirement", func(r report) bool { return r.DataServices[p.Address].State == "retiring" })
	require.False(t, r.DataServices[p.Address].CanRemove, "its shards have no other place yet")

	seventh := add(t, s)
	r = await(t, s, "the copies", func(r report) bool {
		return r.DataServices[p.Address].CanRemove && r.Redundant && r.MoveSeconds == 0
	})
	for _, body := range objects {
		require.Len(t, shardsOn(s, seventh, body), 1)
		require.Len(t, shardsOn(s, p, body), 1)
	}
	require.Equal(t, "retiring", r.DataServices[p.Address].State)
	require.Contains(t, r.Blocked, p.Address)
	s.RequireProblem(t, r.Problems, "cannot delete", p.Address, slices.Collect(maps.Keys(objects))...)
	s.RequireGauges(t, fmt.Sprintf("can_remove{address=%q} 1", p.Address))
	require.NoError(t, s.Cluster.Maintenance.Stop())
	for _, p := range s.Cluster.Data[:3] {
		p.Kill()
	}
	requireReadable(t, s, objects)
}

// lostBlobOnRetiringDisk retires a disk with one of the last three shards of an object. The shard must move like any
// other, so that the disk becomes empty.
func lostBlobOnRetiringDisk(t *testing.T, s *suite.Store) {
	s, objects := withObjects(t, s, 1)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	body := suite.NewBody(suite.Wide)
	name, files, _ := s.PutShards(t, body)
	for _, file := range files[:3] {
		require.NoError(t, os.Remove(file))
	}
	p := s.OwnerOf(t, files[3])
	p.Env = append(p.Env, "WEIGHT=0")
	add(t, s)
	stopProtecting(t, s)
	r := await(t, s, "an empty disk", func(r report) bool { return r.DataServices[p.Address].State == "empty" })
	require.True(t, r.DataServices[p.Address].CanRemove)
	require.Len(t, r.Lost, 1)
	require.Equal(t, -1, r.MayFail)
	s.RequireProblem(t, r.Problems, "too few shards", "", name)
	require.Empty(t, shardsOn(s, p, body))
	left := s.ShardFiles(body)
	require.NotContains(t, left[3:], "", "a shard of the lost object is gone")
	p.Kill()
	requireReadable(t, s, objects)
}

// silentMembersAreNoLoss has three of six data services down for longer than DEAD_AGE. The map keeps them, because the
// network has probably failed. So the report must say that they are down, and not that a blob is lost.
func silentMembersAreNoLoss(t *testing.T, s *suite.Store) {
	s, _ = withObjects(t, s, 1)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	for _, p := range s.Cluster.Data[:3] {
		p.Kill()
	}
	restartWith(t, s.Cluster.Maintenance, "DEAD_AGE=1ms", "ORPHAN_AGE=200ms")
	s.AwaitMaintenance(t, func(m suite.Maintenance) error {
		if len(m.DownSince) != 3 || m.MayFail != -1 {
			return fmt.Errorf("waiting for DEAD_AGE: %+v", m)
		}
		return nil
	})
	s.AwaitPasses(t, 2)
	r := await(t, s, "a count", func(r report) bool { return len(r.Problems) > 0 })
	for _, p := range s.Cluster.Data[:3] {
		require.Contains(t, r.Blocked, p.Address+" is down")
	}
	s.RequireNeverLost(t)
}

// otherShardsMoveOn has three shards of an object on retiring disks. The home of the first is down, and that of the
// second is full. The third must move anyway, and the report must name both obstacles.
func otherShardsMoveOn(t *testing.T, s *suite.Store) {
	s = s.OnSmallDisks(t)
	body := suite.NewBody(suite.Wide)
	name, _, contents := s.PutShards(t, body)
	retiring := []*cluster.Process{add(t, s, "WEIGHT=0"), add(t, s, "WEIGHT=0"), add(t, s, "WEIGHT=0")}
	store, err := os.ReadFile(filepath.Join(s.Cluster.Data[0].Root, "store"))
	require.NoError(t, err)
	for _, p := range retiring { // a disk is bound to the store by its first shard, but these get none by request
		suite.Plant(t, filepath.Join(p.Root, "store"), store)
	}
	stopProtecting(t, s)
	awaitHome(t, s, 9)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	files := s.ShardFiles(body)
	for shard, p := range retiring {
		s.PlantShard(t, p, body, shard, contents[shard])
		require.NoError(t, os.Remove(files[shard]))
	}
	down, full := s.OwnerOf(t, files[0]), s.OwnerOf(t, files[1])
	free := suite.Fill(t, full)
	down.Kill()
	for _, p := range append(retiring, full, s.OwnerOf(t, files[2]), s.Cluster.Maintenance) {
		restartWith(t, p)
	}
	last := retiring[2].Address
	r := await(t, s, "one empty disk", func(r report) bool { return r.DataServices[last].State == "empty" })
	require.FileExists(t, files[2])
	if r.MayFail != 1 || len(s.SegmentFiles(t, down)) == 0 { // unlike the object, a segment may need that disk
		require.Equal(t, 2, r.MayFail)
	}
	for i, p := range retiring {
		require.Equal(t, suite.StopSafety{CanStop: true, CanRemove: i == 2}, r.DataServices[p.Address].StopSafety, "shard %d", i)
	}
	s.RequireProblem(t, r.Problems, "is down", down.Address, name)
	s.RequireProblem(t, r.Problems, "is full", full.Address, name)
	require.Contains(t, r.Blocked, down.Address)
	require.Contains(t, r.Blocked, full.Address)
	requireReadable(t, s, map[string][]byte{name: body})

	free()
	restartWith(t, down)
	awaitHome(t, s, 9)
	require.Equal(t, files, s.ShardFiles(body))
}

// corruptNewCopies corrupts three new copies of a moving blob, while all six old files are intact. The blob must never
// count as lost, and must arrive intact.
func corruptNewCopies(t *testing.T, s *suite.Store) {
	s, _ = withObjects(t, s, 0, "ORPHAN_AGE=1h")
	body := suite.NewBody(suite.Wide)
	name, old, contents := s.PutShards(t, body)
	require.NoError(t, s.Cluster.Maintenance.Stop()) // so that it sees all three at once
	added := []*cluster.Process{add(t, s, heavy), add(t, s, heavy), add(t, s, heavy)}
	s.RestartMaintenance(t, "ORPHAN_AGE=1s")
	awaitOneEach(t, s, body, added...)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	for _, p := range added {
		require.NoError(t, suite.Flip(shardsOn(s, p, body)[0], 100))
	}
	for _, file := range old {
		require.FileExists(t, file)
	}
	stopProtecting(t, s)
	r := awaitHome(t, s, 9)
	s.RequireNeverLost(t)
	require.Equal(t, 2, r.MayFail)
	require.Len(t, holders(t, s), suite.Shards)
	awaitOneEach(t, s, body, added...)
	s.RequireShards(t, body, contents)
	requireReadable(t, s, map[string][]byte{name: body})
}
