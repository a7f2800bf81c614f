package suite

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// RepairTests lists the tests of maintenance that need objects of every kind. guests join the storm.
func RepairTests(ways Ways, guests ...NewGuest) []Test {
	storm := func(t *testing.T, s *Store) { ways.storm(t, s, guests) }

	return []Test{
		{"ThreeDisksReplaced", maintaining(), ways.threeDisksReplaced, OwnStore | Simulated},
		{"OneOfSevenNeverReturns", maintaining(), ways.oneOfSevenNeverReturns, OwnStore | Simulated},
		{"LostPieces", maintaining(), ways.lostPieces, OwnStore | Simulated},
		{"IndexOfUploadsIsLost", maintaining(), ways.indexOfUploadsIsLost, OwnStore | Simulated},
		{"Storm", maintaining(), storm, Alone | OwnStore},
		{"StormWithStops", journaling(), ways.stormWithStops, Alone | OwnStore},
	}
}

// threeDisksReplaced replaces three disks while no client reads. If the report allows the next one too early, or if a
// repair skips a piece, objects are lost.
func (ways Ways) threeDisksReplaced(t *testing.T, s *Store) {
	s = s.Maintained(t)
	stored := ways.storeMany(t, s)
	for _, p := range s.Cluster.Data[:3] {
		s.ReplaceDisk(t, p)
	}
	if journaling().has(s.chapter) { // its segments must have survived too
		s.rebuildIndex(t)
	}
	require.NoError(t, s.GetAll(t, stored), "objects are lost, although the report allowed each change of a disk")
}

// oneOfSevenNeverReturns loses one of seven data services for good, and then replaces three disks. After DEAD_AGE the
// others must get the shards of the lost one.
func (ways Ways) oneOfSevenNeverReturns(t *testing.T, s *Store) {
	s = s.Another(t, func(cfg *cluster.Config) { s.addDataService(t, cfg, "DEAD_AGE=1s") })
	stored := ways.storeMany(t, s)
	s.Cluster.Data[6].Kill()
	require.NoError(t, os.RemoveAll(s.Cluster.Data[6].Root))
	s.RequireRedundant(t)
	for _, p := range s.Cluster.Data[:3] {
		s.ReplaceDisk(t, p)
	}
	require.NoError(t, s.GetAll(t, stored))
}

// storedWhileTwoWereDown checks that such objects later survive the loss of two other data services.
func storedWhileTwoWereDown(t *testing.T, s *Store) {
	s = s.Maintained(t)
	s.awaitFirstPasses(t)
	s.Cluster.Data[0].Kill()
	s.Cluster.Data[1].Kill()
	stored := s.putSmall(t, 24)
	s.stopAPIServices(t)
	require.NoError(t, s.Cluster.Resume(t.Context()))
	s.RequireRedundant(t)
	s.AwaitSix(t)
	s.Cluster.Data[2].Kill()
	s.Cluster.Data[3].Kill()
	Eventually(t, recoveryTimeout, func() error { return s.GetAll(t, stored) })
}

// repairMeetsCorruptShard checks that a repair neither copies the damage nor leaves it for the next scan.
func repairMeetsCorruptShard(t *testing.T, s *Store) {
	s = s.Maintained(t)
	s.awaitFirstPasses(t)
	body := NewBody(Stripe + 1000)
	_, files, contents := s.PutShards(t, body)
	s.stopAPIServices(t)
	flip(t, files[0], 1000)
	s.ReplaceDisk(t, s.OwnerOf(t, files[5]))
	require.NoError(t, s.checkShardFiles(body, contents))
}

// surplusCopyHasWrongSize damages the size in the header of one of two copies of a shard. The other
// copy is enough, so the store is redundant. The checks of the disks must agree, although the header
// suggests a blob with six shards.
func surplusCopyHasWrongSize(t *testing.T, s *Store) {
	s = s.Maintained(t)
	s.awaitFirstPasses(t)
	body := NewBody(1000)
	name, _, _ := s.PutShards(t, body)
	require.NoError(t, s.Cluster.Maintenance.Stop())

	files := s.contentFiles(t, body)
	spares := slices.DeleteFunc(slices.Clone(s.Cluster.Data), func(p *cluster.Process) bool {
		return slices.ContainsFunc(files, func(file string) bool { return s.OwnerOf(t, file) == p })
	})
	content, err := os.ReadFile(files[0])
	require.NoError(t, err)
	surplus := s.PathOf(spares[0].Root, filepath.Base(files[0]))
	require.NoError(t, os.MkdirAll(filepath.Dir(surplus), 0o755))
	require.NoError(t, os.WriteFile(surplus, content, 0o644))
	flip(t, s.contentFiles(t, body)[0], sizeOffset+1) // the copy that the checks meet first

	s.restartAll(t)
	s.RequireRedundant(t)
	s.AwaitSix(t)
	s.RequireObject(t, name, body)
}

// deadAge checks that the shards of a data service are not rebuilt while it may only be rebooting, and that a restart
// of maintenance neither ends nor extends that time. If the data service returns later, the surplus copies must go
// without a scan.
func deadAge(t *testing.T, s *Store) {
	s = s.Another(t, func(cfg *cluster.Config) { s.addDataService(t, cfg, "ORPHAN_AGE=6s") })
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms") // the pause between two passes
	s.awaitFirstPasses(t)
	body := NewBody(1000)
	_, files, contents := s.PutShards(t, body)
	s.stopAPIServices(t)
	before, down := s.shardsOnDisk(t), s.OwnerOf(t, files[0])
	down.Kill()
	first := s.awaitCounts(t, 2)
	require.NotNil(t, first.DownSince[down.Address])
	s.restartOnlyMaintenance(t)
	second := s.awaitCounts(t, 2)
	require.Equal(t, first.DownSince[down.Address], second.DownSince[down.Address])
	require.False(t, second.Redundant)
	require.Positive(t, second.OnFive)
	require.Equal(t, before, s.shardsOnDisk(t))

	s.restartOnlyMaintenance(t, "DEAD_AGE="+time.Since(*first.DownSince[down.Address]).String())
	s.RequireRedundant(t)
	require.Len(t, s.contentFiles(t, body), s.ShardCount(body)+1)
	require.NoError(t, down.Start())
	Eventually(t, MaintenanceTimeout, func() error { return s.checkNoSurplus(t) })
	require.EqualValues(t, 1, s.RequireRedundant(t).Scans)
	require.NoError(t, s.checkShardFiles(body, contents))
}

// fewestFirst checks the order and the rate of repairs, and what the report and the metrics say meanwhile.
func fewestFirst(t *testing.T, s *Store) {
	const onFive, onFour, workers = 3, 23, 18
	s = s.Maintained(t)
	s.awaitFirstPasses(t)
	resume := s.HoldEstimates(t)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	var bodies [][]byte
	repairs := map[*cluster.Process]int64{} // in which each data service takes part
	for i := range onFive + onFour {
		bodies = append(bodies, NewBody(Wide))
		_, files, _ := s.PutShards(t, bodies[i])
		busy := files[:5] // a repair reads the first four shards that it has
		require.NoError(t, os.Remove(files[0]))
		if i < onFour {
			busy = files[:]
			require.NoError(t, os.Remove(files[5]))
		}
		for _, file := range busy {
			repairs[s.OwnerOf(t, file)]++
		}
	}
	s.stopAPIServices(t)
	s.restartOnlyMaintenance(t, fmt.Sprint("REPAIR_RATE=", Stripe/4)) // one shard a second for each data service
	m := s.awaitReport(t, "a count", func(m Maintenance) bool { return m.OnFour > 0 })
	require.Equal(t, slices.Max(slices.Collect(maps.Values(repairs))), m.RepairSeconds)
	s.RequireGauges(t, fmt.Sprint("repair_seconds ", m.RepairSeconds))

	resume()
	m = s.awaitReport(t, "a repair", func(m Maintenance) bool { return m.OnFour > 0 && m.Repaired > 0 })
	require.False(t, m.Redundant)
	require.Equal(t, []int64{onFive, onFour, 0}, []int64{m.OnFive, m.OnFour, m.OnFewer})
	s.RequireGauges(t, "redundant 0", `degraded_contents{holders="five"} 3`, `degraded_contents{holders="four"} 23`)

	s.awaitReport(t, "three more repairs than workers", func(m Maintenance) bool { return m.Repaired >= 2*(workers+3) })
	require.GreaterOrEqual(t, time.Since(m.Counted), 2*time.Second, "three workers have not waited for the rate")

	s.restartOnlyMaintenance(t, "REPAIR_RATE=1000000000")
	s.RequireRedundant(t)
	s.RequireGauges(t, "redundant 1", "repair_seconds 0", `degraded_contents{holders="four"} 0`)

	log, err := os.ReadFile(s.Cluster.Maintenance.LogFile())
	require.NoError(t, err)
	var positions []int
	for _, body := range bodies {
		positions = append(positions, bytes.Index(log, []byte(hash.Of(body).Hex())))
	}
	slices.Sort(positions[:onFour])
	require.Less(t, positions[onFour-workers], slices.Min(positions[onFour:])) // the other workers may still be busy
}

// redundantDuringPuts stores an object in the middle of every listing, so that only some data services list it. If that
// counted as missing shards, a busy store would never be redundant. But shards on a data service that
// lists nothing must count as missing.
func redundantDuringPuts(t *testing.T, s *Store) {
	var set func(gate.Fault)
	s = s.Another(t, func(cfg *cluster.Config) { set = s.gateFirstDataService(t, cfg) })
	s.awaitFirstPasses(t)
	s.RestartMaintenance(t, "ORPHAN_AGE=100ms") // the pause between two passes
	s.RequireRedundant(t)
	var puts atomic.Int64
	set(func(r *http.Request, _ string) (int, string) {
		isList := r.Method == http.MethodGet && r.URL.Path == "/maintenance/"
		if isList && s.TryPut(r.Context(), s.API[0], NewName(), NewBody(1000)) == nil {
			if _, err := s.Do(r.Context(), http.MethodPost, s.IndexURL()+"/_refresh", nil); err == nil {
				puts.Add(1)
			}
		}
		return 0, ""
	})
	defer set(nil)
	for range 5 {
		m := s.awaitCounts(t, 1)
		require.Zero(t, m.OnFour+m.OnFewer, "%+v", m) // a PUT may really return before its sixth shard is stored
		require.Empty(t, m.Lost)
	}
	s.awaitReport(t, "redundancy", func(m Maintenance) bool { return m.Redundant && puts.Load() >= 5 })

	// A data service that is shutting down refuses requests, but still replies through the broker.
	set(func(*http.Request, string) (int, string) { return http.StatusServiceUnavailable, "" })
	m := s.awaitCounts(t, 2)
	require.False(t, m.Redundant)
	if planning().has(s.chapter) {
		require.Positive(t, m.OnFive)
	}
}

// repairAvoidsRefusal has a data service that sends heartbeats but accepts no shards. The spare one must get them.
func repairAvoidsRefusal(t *testing.T, s *Store) {
	var set func(gate.Fault)
	s = s.Another(t, func(cfg *cluster.Config) {
		s.addDataService(t, cfg)
		set = s.gateFirstDataService(t, cfg)
	})
	s.awaitFirstPasses(t)
	s.putSmall(t, 10)
	s.RequireApart(t)
	s.stopAPIServices(t)
	set(refuseShards)
	s.ReplaceDisk(t, s.Cluster.Data[0])
}

// refuseShards is the fault of a disk that has space, but cannot write.
func refuseShards(r *http.Request, _ string) (int, string) {
	if (r.Method == http.MethodPost || r.Method == http.MethodPut) && strings.Contains(r.URL.Path, ".") {
		return http.StatusInternalServerError, "input/output error"
	}
	return 0, ""
}

// gateFirstDataService puts a proxy in front of the first data service.
func (s *Store) gateFirstDataService(t *testing.T, cfg *cluster.Config) (set func(gate.Fault)) {
	address, set := s.Gates.HTTP(t, "http://"+cfg.DataServices[0])
	cfg.TLS, cfg.Advertise = nil, slices.Clone(cfg.DataServices) // the proxy must see the requests
	cfg.Advertise[0] = strings.TrimPrefix(address, "http://")
	return set
}

// allDisksAreEmpty checks that a store does not count as redundant just because it lists no shards at all.
func allDisksAreEmpty(t *testing.T, s *Store) {
	s = s.Maintained(t)
	s.awaitFirstPasses(t)
	s.putSmall(t, 1)
	s.stopAPIServices(t)
	s.AwaitJournal(t)
	s.takeAway(t, s.ObjectFiles(t, s.Cluster.Data...))
	s.takeAway(t, s.SegmentFiles(t, s.Cluster.Data...))
	s.restartOnlyMaintenance(t)
	require.False(t, s.awaitReport(t, "the loss", func(m Maintenance) bool { return len(m.Lost) > 0 }).Redundant)
}

// lostContentIsLeftAlone has content with one missing and two corrupt shards. Passes must not read it again and again,
// but must notice when it is no longer needed.
func lostContentIsLeftAlone(t *testing.T, s *Store) {
	var set func(gate.Fault)
	s = s.Another(t, func(cfg *cluster.Config) { set = s.gateFirstDataService(t, cfg) })
	s.awaitFirstPasses(t)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	name, files, _ := s.PutShards(t, NewBody(Stripe+1000))
	others := slices.DeleteFunc(files[:], func(file string) bool { return s.OwnerOf(t, file) == s.Cluster.Data[0] })
	flip(t, others[0], 1000)
	flip(t, others[1], 1000)
	require.NoError(t, os.Remove(others[2]))
	s.restartOnlyMaintenance(t, "ORPHAN_AGE=100ms", "KEEP_VERSIONS=1", fmt.Sprint("REPAIR_RATE=", Stripe/4))
	s.awaitReport(t, "the loss", func(m Maintenance) bool { return len(m.Lost) == 1 })

	var reads atomic.Int64
	set(func(r *http.Request, _ string) (int, string) {
		if strings.Contains(r.URL.Path, ".") && !IsOfJournal(r) { // the name of a shard
			reads.Add(1)
		}
		return 0, ""
	})
	defer set(nil)

	// Chapter 12 also rereads lost blobs by the clock, at growing intervals. That is not a pass.
	Eventually(t, MaintenanceTimeout, func() error {
		reads.Store(0)
		require.Len(t, s.awaitCounts(t, 3).Lost, 1)
		if n := reads.Load(); n > 0 {
			return fmt.Errorf("the lost blob was read %d times during three counts", n)
		}
		return nil
	})

	s.delete(t, name)
	s.awaitLost(t, nil)
}

// lostPieces takes away three shards of every blob, and later all six. The report must name the objects of each
// piece, until the shards are back or the objects are removed.
func (ways Ways) lostPieces(t *testing.T, s *Store) {
	s = s.Maintained(t, "KEEP_VERSIONS=1")
	s.awaitFirstPasses(t)
	names, owners := ways.storeDuplicates(t, s)
	var half, all []string
	halved := map[string][]string{}
	for content, files := range s.shardsOnDisk(t) {
		if owners[content] != nil {
			all = append(all, files...)
		}
		if owners[content] != nil && len(files) > 3 { // one of three copies would be enough
			half, halved[content] = append(half, files[:3]...), owners[content]
		}
	}
	putBack := s.takeAway(t, half)
	s.RestartMaintenance(t, "ORPHAN_AGE=500ms") // the pause between two passes
	require.False(t, s.awaitLost(t, halved).Redundant)
	s.RequireGauges(t, fmt.Sprint("lost_contents ", len(halved)))
	if planning().has(s.chapter) {
		s.RequireGauges(t, fmt.Sprint(`degraded_contents{holders="fewer"} `, len(halved)))
	}
	putBack()
	s.awaitLost(t, nil)

	s.takeAway(t, all)
	s.restartOnlyMaintenance(t)
	require.False(t, s.awaitLost(t, owners).Redundant)
	for _, name := range names {
		s.delete(t, name)
	}
	s.awaitLost(t, nil)
	s.RequireRedundant(t)
}

// storeDuplicates stores two equal, large objects in each way. owners has their sorted names for each blob, by hash in
// hex.
func (ways Ways) storeDuplicates(t *testing.T, s *Store) (names []string, owners map[string][]string) {
	t.Helper()
	owners = map[string][]string{}
	for _, store := range ways(t, s) {
		before, body := s.shardsOnDisk(t), newLargeBody()
		one, err := store(t.Context(), body)
		require.NoError(t, err)
		other, err := store(t.Context(), body)
		require.NoError(t, err)
		names = append(names, one, other)
		for content := range s.shardsOnDisk(t) {
			if before[content] == nil {
				owners[content] = []string{min(one, other), max(one, other)}
			}
		}
	}
	require.GreaterOrEqual(t, len(owners), 3, "a whole body and two pieces")
	s.RequireApart(t)
	return names, owners
}

// outside returns a path for a stored file that is on the same disk, but not in objects/.
func (s *Store) outside(t *testing.T, file string) string {
	return filepath.Join(s.OwnerOf(t, file).Root, filepath.Base(file))
}

// takeAway stops maintenance, which might rebuild the first shard, and moves shard files out of the store.
// putBack restarts the whole store, so that the data services find the files immediately.
func (s *Store) takeAway(t *testing.T, files []string) (putBack func()) {
	t.Helper()
	require.NoError(t, s.Cluster.Maintenance.Stop())
	for _, file := range files {
		require.NoError(t, os.Rename(file, s.outside(t, file)))
	}
	return func() {
		require.NoError(t, s.Cluster.Maintenance.Stop())
		for _, file := range files {
			require.NoError(t, os.Rename(s.outside(t, file), file))
		}
		s.restartAll(t)
	}
}

// awaitLost waits until exactly these blobs are lost. want has the sorted names of their objects, by hash in hex.
func (s *Store) awaitLost(t *testing.T, want map[string][]string) Maintenance {
	t.Helper()
	return s.AwaitMaintenance(t, func(m Maintenance) error {
		got := map[string][]string{}
		for _, l := range m.Lost {
			content, err := hash.Parse(l.Hash)
			require.NoError(t, err)
			var names []string
			for _, v := range l.Versions {
				names = append(names, v.Name)
			}
			got[content.Hex()] = slices.Sorted(slices.Values(names))
		}
		if !maps.EqualFunc(want, got, slices.Equal) {
			return fmt.Errorf("lost: %v, want %v", got, want)
		}
		return nil
	})
}

// storeMany stores up to 30 objects, among them a large one in each way, and waits until they have all their shards.
func (ways Ways) storeMany(t *testing.T, s *Store) map[string][]byte {
	t.Helper()
	s.awaitFirstPasses(t)
	list, stored := ways(t, s), map[string][]byte{}
	for i := range Size(6, 30) {
		body := NewBody(1000 * i)
		if i < len(list) {
			body = newLargeBody()
		}
		name, err := list[i%len(list)](t.Context(), body)
		require.NoError(t, err)
		stored[name] = body
	}
	s.RequireApart(t)
	return stored
}

// putSmall puts n small objects of different sizes, even if a data service has just been killed.
func (s *Store) putSmall(t *testing.T, n int) map[string][]byte {
	t.Helper()
	stored := map[string][]byte{}
	for i := range n {
		name, body := NewName(), NewBody(Wide-i%4*4096)
		Eventually(t, recoveryTimeout, func() error { return s.TryPut(t.Context(), s.API[0], name, body) })
		stored[name] = body
	}
	return stored
}

// addDataService adds a seventh data service and settings to a store.
func (s *Store) addDataService(t *testing.T, cfg *cluster.Config, settings ...string) {
	cfg.DataServices = slices.Concat(cfg.DataServices, s.NewAddresses(t, 1))
	cfg.DebugAddresses, cfg.Env = nil, append(cfg.Env, settings...)
}

// stopAPIServices leaves all repairs to maintenance.
func (s *Store) stopAPIServices(t *testing.T) {
	t.Helper()
	require.NoError(t, errors.Join(s.Cluster.API[0].Stop(), s.Cluster.API[1].Stop()))
}

// restartOnlyMaintenance restarts maintenance with more settings. Services that are down stay down.
func (s *Store) restartOnlyMaintenance(t *testing.T, settings ...string) {
	t.Helper()
	p := s.Cluster.Maintenance
	require.NoError(t, p.Stop())
	p.Env = append(p.Env, settings...)
	require.NoError(t, p.Start())
}

// ReplaceDisk gives a data service an empty disk. It returns as soon as the report allows the next one.
func (s *Store) ReplaceDisk(t *testing.T, p *cluster.Process) {
	t.Helper()
	require.NoError(t, p.Stop())
	require.NoError(t, os.RemoveAll(p.Root))
	require.NoError(t, p.Start())
	s.RequireRedundant(t)
}

// RequireRedundant waits until the report calls the store redundant. The disks must agree immediately.
func (s *Store) RequireRedundant(t *testing.T) Maintenance {
	t.Helper()
	m := s.awaitReport(t, "redundancy", func(m Maintenance) bool { return m.Redundant })
	require.NoError(t, s.checkApart(t), "the report says redundant, but the disks do not agree")
	require.Zero(t, m.OnFive+m.OnFour+m.OnFewer, "the report says redundant, but counts blobs that lack shards")
	require.Zero(t, m.RepairSeconds, "the report says redundant, but estimates a time for repairs")
	return m
}

// awaitFirstPasses waits until a new store is idle, so that its first scan cannot repair anything.
func (s *Store) awaitFirstPasses(t *testing.T) {
	t.Helper()
	s.awaitReport(t, "the first scan", func(m Maintenance) bool { return m.Scans > 0 && m.Passes > 0 && m.Redundant })
	s.AwaitSix(t)
}

// awaitCounts waits for the counts of n repair passes that start after the call.
func (s *Store) awaitCounts(t *testing.T, n int) (m Maintenance) {
	t.Helper()
	for range n {
		now := time.Now()
		m = s.awaitReport(t, "a repair pass", func(m Maintenance) bool { return m.Counted.After(now) })
	}
	return m
}

func (s *Store) awaitReport(t *testing.T, what string, shows func(m Maintenance) bool) Maintenance {
	t.Helper()
	return s.AwaitMaintenance(t, func(m Maintenance) error {
		if !shows(m) {
			return fmt.Errorf("maintenance should report %s, but does not. %s", what, m.Summary())
		}
		return nil
	})
}

// RequireGauges waits until the metrics of maintenance have these lines, after "gostore_maintenance_".
func (s *Store) RequireGauges(t *testing.T, lines ...string) {
	t.Helper()
	Eventually(t, MaintenanceTimeout, func() error {
		page := string(s.Send(t, http.MethodGet, s.Cluster.Maintenance.URL()+"/metrics", nil).Body)
		for _, line := range lines {
			name, want, _ := strings.Cut("gostore_maintenance_"+line, " ")
			_, rest, _ := strings.Cut(page, "\n"+name+" ")
			got, _, _ := strings.Cut(rest, "\n")
			if got != want {
				return fmt.Errorf("the metric %s is %q instead of %q", name, got, want)
			}
		}
		return nil
	})
}

// shardsOnDisk returns the paths of all shard files of objects, by hash in hex.
func (s *Store) shardsOnDisk(t *testing.T) map[string][]string {
	t.Helper()
	shards := map[string][]string{}
	for _, file := range s.ObjectFiles(t, s.Cluster.Data...) {
		shards[blobOf(file)] = append(shards[blobOf(file)], file)
	}
	return shards
}

// RequireApart waits until every blob of an object has all its shards, each on a disk of its own.
func (s *Store) RequireApart(t *testing.T) {
	t.Helper()
	Eventually(t, RepairTimeout, func() error { return s.checkApart(t) })
}

// checkApart returns a *blobError if a blob lacks a shard, or has its shards on too few disks.
func (s *Store) checkApart(t *testing.T) error {
	for _, files := range s.shardsOnDisk(t) {
		size, err := blobSize(files...)
		if err != nil {
			return &blobError{files: files, problem: "has no intact header: " + err.Error()}
		}
		numbers, disks := map[int]bool{}, map[string]bool{}
		for _, file := range files {
			if shard := int(file[len(file)-1] - '0'); !s.IsPadding(size, shard) {
				numbers[shard], disks[s.OwnerOf(t, file).Root] = true, true
			}
		}
		if n := s.shardCount(size); len(numbers) < n || len(disks) < n {
			problem := fmt.Sprintf("of %d bytes has %d shards on %d disks, instead of %d on %d",
				size, len(numbers), len(disks), n, n)
			return &blobError{files: files, problem: problem}
		}
	}
	return nil
}

// checkNoSurplus returns a *blobError if a shard has two copies, in the chapters that remove the second.
func (s *Store) checkNoSurplus(t *testing.T) error {
	if !planning().has(s.chapter) {
		return nil
	}

	for _, files := range s.shardsOnDisk(t) {
		size, err := blobSize(files...)
		if err != nil {
			return &blobError{files: files, problem: "has no intact header: " + err.Error()}
		}
		if len(files) > s.shardCount(size) {
			return &blobError{files: files, problem: "has surplus copies"}
		}
	}
	return nil
}

// blobError says what is wrong with the files of a blob.
type blobError struct {
	files   []string // at least one
	problem string
}

func (e *blobError) Error() string {
	return fmt.Sprintf("blob %.8s %s", blobOf(e.files[0]), e.problem)
}

// Offsets in the header of a shard file.
const (
	sizeOffset     = 12
	checksumOffset = headerSize - 4
)

// blobSize returns the size in the first intact header among the shard files of a blob. Up to chapter
// 10, a corrupt surplus copy stays, and may state any size.
func blobSize(files ...string) (int, error) {
	var errs []error
	for _, file := range files {
		header, err := readHeader(file)
		if err == nil {
			return int(binary.BigEndian.Uint64(header[sizeOffset:])), nil
		}
		errs = append(errs, err)
	}
	return 0, errors.Join(errs...)
}

// readHeader returns the header of a shard file, or an error if its checksum is wrong.
func readHeader(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close() // ignore the error: the file was only read

	header := make([]byte, headerSize)
	if _, err := io.ReadFull(f, header); err != nil {
		return nil, fmt.Errorf("read the header of %s: %w", file, err)
	}

	sum := crc32.Checksum(header[:checksumOffset], crc32.MakeTable(crc32.Castagnoli))
	if sum != binary.BigEndian.Uint32(header[checksumOffset:]) {
		return nil, fmt.Errorf("the header of %s is corrupt", file)
	}
	return header, nil
}
