package suite

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// The tests in this file compare the report of maintenance with the files on the disks, and with what clients can read.

// StopSafety says whether a data service or a failure domain may be switched off for now, and for good.
type StopSafety struct{ CanStop, CanRemove bool }

// Usage is what the report says about a data service.
type Usage struct {
	StopSafety
	State                   string
	Weight, Shards, Orphans int64
}

// Problem counts the blobs that are not as they should be, for one reason.
type Problem struct {
	Reason, Address string
	Blobs           int64
	Objects         []string
}

// RequireProblem checks that the report and the metrics count exactly these objects, three at most, under a reason that
// contains words. address is the data service that the problem is about, or "". Segments may have the problem too.
func (s *Store) RequireProblem(t *testing.T, problems []Problem, words, address string, objects ...string) {
	t.Helper()
	i := slices.IndexFunc(problems, func(p Problem) bool {
		return strings.Contains(p.Reason, words) && p.Address == address
	})
	require.NotEqual(t, -1, i, "no problem %q at %q in %+v", words, address, problems)
	p, names := problems[i], objects
	if slices.Contains(p.Objects, journalObject) {
		names = append([]string{journalObject}, objects...)
	}
	require.Subset(t, names, p.Objects)
	require.Len(t, slices.Compact(slices.Sorted(slices.Values(p.Objects))), min(len(names), 3))
	require.True(t, s.IsCount(t, p.Blobs, len(objects), 1), "%+v", p)
	Eventually(t, MaintenanceTimeout, func() error {
		page := string(s.Send(t, http.MethodGet, s.Cluster.Maintenance.URL()+"/metrics", nil).Body)
		_, value, _ := strings.Cut(page, fmt.Sprintf("\ngostore_maintenance_problem_contents{reason=%q} ", p.Reason))
		var n int64
		if _, err := fmt.Sscan(value, &n); err != nil || !s.IsCount(t, n, len(objects), 1) {
			return fmt.Errorf("want %d blobs under %q in:\n%s", len(objects), p.Reason, page)
		}
		return nil
	})
}

// RequireNeverLost checks that maintenance has not called any blob lost, even for a moment.
func (s *Store) RequireNeverLost(t *testing.T) {
	t.Helper()
	log, err := os.ReadFile(s.Cluster.Maintenance.LogFile())
	require.NoError(t, err)
	require.NotContains(t, string(log), " is lost")
}

// RestartReadOnly restarts a data service with more settings, on a disk that has become read-only.
func RestartReadOnly(t *testing.T, p *cluster.Process, settings ...string) {
	t.Helper()
	require.NoError(t, p.Stop())
	makeReadOnly(t, p.Root)
	p.Env = append(p.Env, settings...)
	require.NoError(t, p.Start())
}

// PlantShard writes a shard file of body directly to the disk of a data service, and returns its path.
func (s *Store) PlantShard(t *testing.T, p *cluster.Process, body []byte, shard int, content []byte) string {
	t.Helper()
	file := s.ShardFile(p.Root, body, shard)
	Plant(t, file, content)
	return file
}

// paused starts another store, and stops its maintenance after the first scan. So nothing repairs what a test damages,
// and the next scan is a month away.
func (s *Store) paused(t *testing.T) *Store {
	t.Helper()
	s = s.Maintained(t)
	s.awaitReport(t, "the first scan", func(m Maintenance) bool { return m.Scans > 0 && m.Passes > 0 && m.Redundant })
	require.NoError(t, s.Cluster.Maintenance.Stop())
	return s
}

// HurriedOrphanAge is the ORPHAN_AGE of a store after Hurry.
const HurriedOrphanAge = 200 * time.Millisecond

// Hurry restarts the data services and maintenance, so that passes are frequent and no file is
// protected. A PUT may fail from then on, because its lease is too short.
func (s *Store) Hurry(t *testing.T) {
	t.Helper()
	processes := append([]*cluster.Process{s.Cluster.Maintenance}, s.Cluster.Data...)
	s.restartWith(t, processes, "ORPHAN_AGE="+HurriedOrphanAge.String())
}

// damageIsRemembered corrupts a shard on a disk that cannot replace it. People replace disks when the report says
// redundant, so it must not say that until another disk has the shard, even if no scan finds the file again.
func damageIsRemembered(t *testing.T, s *Store) {
	s = s.paused(t)
	_, files, _ := s.PutShards(t, NewBody(Wide))
	flip(t, files[0], 100)
	readOnly := s.OwnerOf(t, files[0])
	RestartReadOnly(t, readOnly)

	s.restartOnlyMaintenance(t, "ORPHAN_AGE=200ms", "SCAN_INTERVAL=200ms")
	m := s.awaitReport(t, "the corrupt file", func(m Maintenance) bool { return m.Corrupt > 0 })
	require.False(t, m.Redundant, "the report says redundant, although a scan has found a corrupt file")
	require.False(t, s.awaitCounts(t, 2).Redundant, "the report says redundant: a count has forgotten the corrupt file")

	s.restartOnlyMaintenance(t, "SCAN_INTERVAL=1h")
	m = s.awaitCounts(t, 2)
	require.False(t, m.Redundant, "the report says redundant: a restart has forgotten the corrupt file")
	require.EqualValues(t, 1, m.Corrupt, "the report counts one corrupt file %d times", m.Corrupt)
	s.RequireGauges(t, "redundant 0")

	readOnly.Kill()
	seventh, err := s.Cluster.AddData(s.NewAddress(t))
	require.NoError(t, err)
	t.Cleanup(seventh.Kill) // before its port is released
	s.restartOnlyMaintenance(t, "DEAD_AGE=1ms")
	s.awaitReport(t, "redundancy", func(m Maintenance) bool { return m.Redundant })
	rebuilt := len(s.hashesIn(t, seventh))
	require.Equal(t, 1, rebuilt, "the report says redundant, but the new disk has %d shards instead of one", rebuilt)
}

// corruptOnReadOnlyDisk corrupts shards on a disk that can neither replace nor quarantine them. They must not count,
// even after a restart of maintenance, and must not be repaired again and again. A seventh disk restores redundancy.
func corruptOnReadOnlyDisk(t *testing.T, s *Store) {
	s = s.paused(t)
	readOnly, other, objects := s.Cluster.Data[0], s.Cluster.Data[1], map[string][]byte{}
	for range 3 {
		body := NewBody(Wide)
		name, files, _ := s.PutShards(t, body)
		objects[name] = body
		flip(t, s.fileOn(t, readOnly, files), 100)
	}
	RestartReadOnly(t, readOnly)
	s.restartOnlyMaintenance(t, "ORPHAN_AGE=200ms", "SCAN_INTERVAL=200ms")
	s.awaitReport(t, "the corrupt files", func(m Maintenance) bool { return m.Corrupt >= 3 })
	requireTruth := func() {
		m := s.awaitCounts(t, 2)
		require.False(t, m.Redundant)
		require.Equal(t, 1, m.MayFail)
		require.EqualValues(t, 3, m.Corrupt)
		require.LessOrEqual(t, m.Repaired, int64(3))
		isUseless := len(s.SegmentFiles(t, readOnly)) == 0 // those are intact
		require.Equal(t, StopSafety{CanStop: true, CanRemove: isUseless}, m.DataServices[readOnly.Address].StopSafety)
		require.Equal(t, StopSafety{CanStop: true}, m.DataServices[other.Address].StopSafety)
		s.RequireProblem(t, m.Problems, "cannot delete", readOnly.Address, slices.Collect(maps.Keys(objects))...)
		s.RequireGauges(t, "redundant 0", "may_fail 1", fmt.Sprintf("can_remove{address=%q} 0", other.Address))
	}
	s.AwaitScans(t, 1)
	requireTruth()
	s.restartOnlyMaintenance(t, "SCAN_INTERVAL=1h") // no scan finds the files again
	requireTruth()

	seventh, err := s.Cluster.AddData(s.NewAddress(t))
	require.NoError(t, err)
	t.Cleanup(seventh.Kill) // before its port is released
	require.Equal(t, 2, s.awaitReport(t, "redundancy", func(m Maintenance) bool { return m.Redundant }).MayFail)
	require.Len(t, s.hashesIn(t, seventh), len(objects))
	require.NoError(t, s.Cluster.Maintenance.Stop())
	other.Kill()
	s.Cluster.Data[2].Kill()
	Eventually(t, recoveryTimeout, func() error { return s.GetAll(t, objects) })
}

// refusalIsReported takes a shard from one of six data services, which then refuses to store it again. The report must
// not promise redundancy until it works again. With a plan, it must also name that data service.
// In the end another data service goes down, which the report must show immediately.
func refusalIsReported(t *testing.T, s *Store) {
	var set func(gate.Fault)
	var address string
	s = s.Another(t, func(cfg *cluster.Config) {
		set = s.gateFirstDataService(t, cfg)
		address = cfg.Advertise[0]
	})
	s.awaitFirstPasses(t)
	body := NewBody(Wide)
	name, files, contents := s.PutShards(t, body)
	s.AwaitJournal(t) // or a segment would be refused too
	require.NoError(t, s.Cluster.Maintenance.Stop())
	s.stopAPIServices(t)
	require.NoError(t, os.Remove(s.fileOn(t, s.Cluster.Data[0], files)))
	set(refuseShards)
	s.restartOnlyMaintenance(t, "ORPHAN_AGE=200ms")
	if planning().has(s.chapter) {
		m := s.awaitReport(t, "the refusal", func(m Maintenance) bool {
			return m.Repaired > 0 && len(m.Problems) == 1 && m.Problems[0].Address != ""
		})
		require.False(t, m.Redundant)
		s.RequireProblem(t, m.Problems, "has failed", address, name)
	}
	require.False(t, s.awaitCounts(t, 2).Redundant, "the report says redundant, although a shard is still missing")
	set(nil)
	s.RequireRedundant(t)
	require.NoError(t, s.checkShardFiles(body, contents))

	s.Cluster.Data[1].Kill()
	m, err := s.Maintenance(t.Context())
	require.NoError(t, err)
	require.False(t, m.Redundant, "the report says redundant, although a data service has gone down since the count")
	require.False(t, s.awaitCounts(t, 1).Redundant, "a count says redundant, although a data service is down")
}

// fileOn returns the first of the files that a data service has.
func (s *Store) fileOn(t *testing.T, p *cluster.Process, files [Shards]string) string {
	return files[slices.IndexFunc(files[:], func(file string) bool { return s.OwnerOf(t, file) == p })]
}

// corruptionEndsPromises lets a scan find a corrupt file. From that moment the latest count is wrong, so the report
// must allow nothing, even before the next one.
func corruptionEndsPromises(t *testing.T, s *Store) {
	s = s.paused(t)
	_, files, _ := s.PutShards(t, NewBody(Wide))
	s.restartOnlyMaintenance(t, "SCAN_INTERVAL=300ms")
	s.RequireRedundant(t)
	flip(t, files[0], 100)
	m := s.awaitReport(t, "the corrupt file", func(m Maintenance) bool { return m.Corrupt > 0 })
	if m.Repaired == 0 {
		require.False(t, m.Redundant)
		require.Less(t, m.MayFail, 2)
	}
}

// corruptionIsALoss has a blob with one missing and two corrupt shards. Only the repair finds out that it is lost. The
// report must name it, and its files must stay.
func corruptionIsALoss(t *testing.T, s *Store) {
	s = s.paused(t)
	body := NewBody(Wide)
	name, files, _ := s.PutShards(t, body)
	require.NoError(t, os.Remove(files[0]))
	flip(t, files[1], 100)
	flip(t, files[2], 100)

	s.restartOnlyMaintenance(t, "ORPHAN_AGE=200ms")
	s.awaitLost(t, map[string][]string{hash.Of(body).Hex(): {name}})
	require.False(t, s.awaitCounts(t, 2).Redundant)
	require.ElementsMatch(t, files[1:], s.contentFiles(t, body))
}

// lossNeedsNoScan removes all shards of one object. The next pass must report it, although no data service lists it.
func lossNeedsNoScan(t *testing.T, s *Store) {
	s = s.paused(t)
	intact, body := NewBody(Wide), NewBody(Wide)
	kept, _, _ := s.PutShards(t, intact)
	name, files, _ := s.PutShards(t, body)
	for _, file := range files {
		require.NoError(t, os.Remove(file))
	}
	s.restartOnlyMaintenance(t, "ORPHAN_AGE=200ms")
	m := s.awaitLost(t, map[string][]string{hash.Of(body).Hex(): {name}})
	require.EqualValues(t, 1, m.Scans)
	s.requireOneLoss(t, m, name)
	RequireError(t, http.StatusServiceUnavailable, s.Get(t, name))
	s.RequireObject(t, kept, intact)
}

// requireOneLoss checks what the report and the metrics say about a store that has lost one object.
func (s *Store) requireOneLoss(t *testing.T, m Maintenance, name string) {
	t.Helper()
	require.False(t, m.Redundant, "the report says redundant, although a blob is lost")
	s.RequireGauges(t, "redundant 0", "lost_contents 1")

	if planning().has(s.chapter) {
		require.Equal(t, -1, m.MayFail)
		s.RequireProblem(t, m.Problems, "too few shards", "", name)
		s.RequireGauges(t, "may_fail -1")
	}
}

// repairFindsIntactCopy leaves four intact shards, two of them on one disk. A locate prefers the corrupt copy that has
// a disk of its own, but the repair must not give up there.
func repairFindsIntactCopy(t *testing.T, s *Store) {
	s = s.paused(t)
	body := NewBody(Wide)
	name, files, contents := s.PutShards(t, body)
	s.PlantShard(t, s.OwnerOf(t, files[1]), body, 0, contents[0])
	flip(t, files[0], 100)
	require.NoError(t, os.Remove(files[4]))
	require.NoError(t, os.Remove(files[5]))

	s.Hurry(t)
	s.RequireRedundant(t)
	s.RequireNeverLost(t)
	Eventually(t, recoveryTimeout, func() error { return s.TryGet(t.Context(), s.API[0], name, body) })
}

// corruptCopiesAreNoLoss adds a corrupt copy of every shard, on the disk of another one. Whichever copies maintenance
// tries first, it must not call a blob lost, and must end with six intact files.
func corruptCopiesAreNoLoss(t *testing.T, s *Store) {
	s = s.paused(t)
	objects, intact := map[string][]byte{}, map[string][Shards][]byte{}
	for _, distance := range []int{1, 3, 5} {
		body := NewBody(Wide)
		name, files, contents := s.PutShards(t, body)
		objects[name], intact[name] = body, contents
		for shard, content := range contents {
			flip(t, s.PlantShard(t, s.OwnerOf(t, files[(shard+distance)%Shards]), body, shard, content), 100)
		}
	}
	s.Hurry(t)
	m := s.awaitReport(t, "all repairs", func(m Maintenance) bool { return m.Redundant && len(m.Problems) == 0 })
	require.Equal(t, 2, m.MayFail)
	s.RequireNeverLost(t)
	require.NoError(t, s.checkApart(t))
	require.NoError(t, s.checkNoSurplus(t))
	for name, body := range objects {
		require.NoError(t, s.checkShardFiles(body, intact[name]))
	}
	Eventually(t, recoveryTimeout, func() error { return s.GetAll(t, objects) })
}

// lostObjectIsGivenUp has a version with three shards left. They must stay until a client removes the version. Then the
// store must be redundant again, and the version before it readable.
func lostObjectIsGivenUp(t *testing.T, s *Store) {
	s = s.paused(t)
	older, body := NewBody(Wide), NewBody(Wide)
	name, _, _ := s.PutShards(t, older)
	s.PutSix(t, name, body)
	files := s.ShardFiles(body)
	for _, file := range files[:3] {
		require.NoError(t, os.Remove(file))
	}
	s.Hurry(t)
	m := s.awaitLost(t, map[string][]string{hash.Of(body).Hex(): {name}})
	require.Equal(t, []Version{{Name: name, Version: 2}}, m.Lost[0].Versions)
	s.requireOneLoss(t, m, name)
	s.AwaitPasses(t, 1)
	require.ElementsMatch(t, files[3:], s.contentFiles(t, body))
	RequireError(t, http.StatusServiceUnavailable, s.Get(t, name))

	s.requireRemoval(t, http.StatusNoContent, name, 2, nil)
	s.RequireGone(t, body)
	m = s.RequireRedundant(t)
	require.Empty(t, m.Lost)
	s.RequireGauges(t, "redundant 1", "lost_contents 0")
	if planning().has(s.chapter) {
		require.Equal(t, 2, m.MayFail)
		require.Empty(t, m.Problems)
		s.RequireGauges(t, "may_fail 2")
	}
	Eventually(t, recoveryTimeout, func() error { return s.TryGet(t.Context(), s.API[0], name, older) })
}

// rollbackRemovesNothing takes the index back to an earlier state, as a snapshot does. No orphan, version or surplus
// copy may go until the operator agrees, in spite of new PUTs and restarts.
func rollbackRemovesNothing(t *testing.T, s *Store) {
	s = s.paused(t)
	name, bodies := NewName(), [][]byte{NewBody(Wide), NewBody(Wide), NewBody(Wide)}
	for _, body := range bodies {
		s.PutSix(t, name, body)
	}
	s.requireRemoval(t, http.StatusNoContent, name, 1, nil) // an orphan that a deletion explains
	forgotten, restoreCounter := s.rollBack(t)
	for range 3 { // now there are more versions than ever
		s.PutShards(t, NewBody(Wide))
	}
	files := s.ShardFiles(bodies[2])
	content, err := os.ReadFile(files[0])
	require.NoError(t, err)
	s.PlantShard(t, s.OwnerOf(t, files[1]), bodies[2], 0, content)
	program := s.Cluster.Maintenance
	program.Env = append(program.Env, "KEEP_VERSIONS=1", "UPLOAD_AGE=1ms", "MAINTENANCE_FORCE=100")
	if journaling().has(s.chapter) {
		versions := len(s.versionsOf(t, ""))
		restoreCounter()
		s.acceptByCommand(t, name, versions)
	} else {
		restoreCounter()
		s.acceptBySetting(t, name)
	}
	for _, body := range [][]byte{forgotten, bodies[0], bodies[1]} {
		s.RequireGone(t, body)
	}
	s.requireVersions(t, name, 3, 3)
	Eventually(t, MaintenanceTimeout, func() error { return s.checkNoSurplus(t) })
	require.Empty(t, s.RequireRedundant(t).RolledBack)
	s.RequireGauges(t, "rolled_back 0")
	s.RequireObject(t, name, bodies[2])
}

// acceptBySetting checks that maintenance keeps all files, and the two versions of a name. Then it accepts the
// rollback.
func (s *Store) acceptBySetting(t *testing.T, name string) {
	t.Helper()
	before := s.shardsOnDisk(t)
	requireAllStays := func() (setting string) {
		s.awaitReport(t, "the rollback", func(m Maintenance) bool { return m.RolledBack != "" })
		s.AwaitPasses(t, 2)
		m := s.awaitCounts(t, 2)
		s.requireNothingRemoved(t, m, before)
		require.Len(t, s.versionsOf(t, name), 2)
		setting = regexp.MustCompile(`ACCEPT_ROLLBACK=\d+`).FindString(m.RolledBack)
		require.NotEmpty(t, setting, m.RolledBack)
		return setting
	}
	s.Hurry(t)
	accept := requireAllStays()
	s.restartOnlyMaintenance(t, accept+"0") // a wrong number
	require.Equal(t, accept, requireAllStays())
	s.restartOnlyMaintenance(t, accept)
}

// acceptByCommand does the same from chapter 12 on, where no service uses the index until the operator has decided.
func (s *Store) acceptByCommand(t *testing.T, name string, versions int) {
	t.Helper()
	before := s.shardsOnDisk(t)
	for _, p := range s.Cluster.Data { // not Hurry, because the API services will not become healthy
		p.Env = append(p.Env, "ORPHAN_AGE=200ms")
		require.NoError(t, errors.Join(p.Stop(), p.Start(), p.AwaitHealthy(t.Context())))
	}
	s.restartOnlyMaintenance(t, "ORPHAN_AGE=200ms")
	s.awaitOutdated(t)
	s.requireNothingRemoved(t, s.AwaitPasses(t, 2), before)
	s.restartOnlyMaintenance(t)
	s.awaitOutdated(t)
	s.requireNothingRemoved(t, s.AwaitPasses(t, 1), before)
	s.requireLost(t, name)
	s.AwaitDocuments(t, s.IndexURL(), "name", versions)
	s.runRecover(t, "--accept-rollback")
}

// awaitOutdated waits until maintenance has noticed a rollback, and all API services refuse requests because of it.
func (s *Store) awaitOutdated(t *testing.T) {
	t.Helper()
	s.awaitReport(t, "the rollback", func(m Maintenance) bool { return cluster.NeedsRecovery(m.RolledBack) })
	Eventually(t, MaintenanceTimeout, func() error {
		got := s.Send(t, http.MethodGet, s.Cluster.Maintenance.URL()+"/healthz", nil)
		if !cluster.NeedsRecovery(string(got.Body)) {
			return fmt.Errorf("/healthz of maintenance: %d %s", got.Status, got.Body)
		}
		return nil
	})
	for _, api := range s.API {
		Eventually(t, MaintenanceTimeout, func() error {
			got := s.Send(t, http.MethodGet, api+"/", nil)
			if !strings.Contains(string(got.Body), "gone back in time") {
				return fmt.Errorf("GET /: %d %s", got.Status, got.Body)
			}
			return nil
		})
	}
}

// requireNothingRemoved checks the disks and the report after a rollback.
func (s *Store) requireNothingRemoved(t *testing.T, m Maintenance, before map[string][]string) {
	t.Helper()
	require.Equal(t, before, s.shardsOnDisk(t))
	require.Zero(t, m.OrphansRemoved+m.VersionsRemoved+m.Surplus+m.BytesFreed)
	require.False(t, m.Redundant, "the count leaves out the forgotten blob")
	require.Zero(t, m.DataServices[s.Cluster.Data[0].Address].StopSafety)
	s.RequireGauges(t, "rolled_back 1")
}

// rollBack lets the stopped maintenance make a pass, and puts an object. Then it deletes that version from the index,
// and returns its body. restoreCounter undoes the pass. From chapter 12 on, requests fail after that.
func (s *Store) rollBack(t *testing.T) (forgotten []byte, restoreCounter func()) {
	t.Helper()
	counter := s.IndexURL() + "/_doc/counter"
	var snapshot struct {
		Source json.RawMessage `json:"_source"`
	}
	require.NoError(t, json.Unmarshal(s.Send(t, http.MethodGet, counter, nil).Body, &snapshot))
	s.restartOnlyMaintenance(t, "ORPHAN_AGE=200ms")
	require.Empty(t, s.AwaitPasses(t, 1).Stopped)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	forgotten = NewBody(Wide)
	name, _, _ := s.PutShards(t, forgotten)
	require.NoError(t, s.Bulk(t.Context(), fmt.Sprintf(`{"delete":{"_id":"%s_1"}}`+"\n", name)))
	return forgotten, func() { require.Equal(t, http.StatusOK, s.putJSON(t, counter, snapshot.Source)) }
}
