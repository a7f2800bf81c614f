package suite

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/cluster"
)

// MaintenanceTimeout is how long a test waits for maintenance, which may be slow on a busy machine.
const MaintenanceTimeout = time.Minute

// Maintenance is the report of the maintenance program.
type Maintenance struct {
	Stopped, ExpiryPaused, Cursor       string
	Passes, VersionsRemoved             int64
	Blobs                               int64 `json:"contents"`
	OrphansRemoved, BytesFreed          int64
	Scans, Shards, Bytes                int64
	LastPass, ScanBegan, ScanEnded      time.Time
	Missing, Corrupt, Repaired, Surplus int64
	Lost                                []Lost

	Redundant                              bool
	OnFive, OnFour, OnFewer, RepairSeconds int64
	Counted                                time.Time
	DownSince                              map[string]*time.Time

	MayFail                               int
	DataServices                          map[string]Usage
	Problems                              []Problem
	RolledBack, CountStopped, ScanStopped string

	Journal struct {
		Complete time.Time
		Stopped  string
	}
}

// Summary describes the report in a few sentences, for the message of a failure.
func (m Maintenance) Summary() string {
	health := "not redundant"
	if m.Redundant {
		health = "redundant"
	}

	text := fmt.Sprintf("After %d passes and %d scans, the report says %s. ", m.Passes, m.Scans, health)
	text += fmt.Sprintf("It counts %d missing, %d corrupt and %d repaired shards, and %d lost blobs",
		m.Missing, m.Corrupt, m.Repaired, len(m.Lost))

	for _, reason := range []string{m.Stopped, m.CountStopped, m.ScanStopped, m.RolledBack, m.Journal.Stopped} {
		if reason != "" {
			text += ". Some work has stopped: " + reason
		}
	}
	return text
}

// Lost is a hash with too few intact shards, and the versions that can no longer be read because of it.
type Lost struct {
	Hash     string
	Versions []Version
}

// Maintained starts another store with these settings for maintenance.
func (s *Store) Maintained(t *testing.T, settings ...string) *Store {
	t.Helper()
	return s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, settings...) })
}

// Collected starts another store that removes orphans after six seconds, unless settings change that. A PUT may take
// half of that time between storing its shards and adding its version, which is enough unless the machine is very busy.
// The maintenance program starts a pass every 300 ms.
func (s *Store) Collected(t *testing.T, settings ...string) *Store {
	t.Helper()
	s = s.Maintained(t, append([]string{"ORPHAN_AGE=6s"}, settings...)...)
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms")
	return s
}

// RestartMaintenance restarts the maintenance program with another setting. With -server, all parts
// restart and get it.
func (s *Store) RestartMaintenance(t *testing.T, setting string) {
	t.Helper()
	if IsServer() {
		setting = forAllParts(setting)
	}
	s.restartWith(t, []*cluster.Process{s.Cluster.Maintenance}, setting)
}

// HoldEstimates keeps the report's estimates as they were counted, until resume is called. Chapter
// 12 lowers them with every finished job, so its maintenance is paused, and only counts. resume
// returns the earliest time at which a job may have begun.
func (s *Store) HoldEstimates(t *testing.T) (resume func() time.Time) {
	t.Helper()
	if !journaling().has(s.chapter) {
		called := time.Now()
		return func() time.Time { return called }
	}

	out, err := s.Cluster.Admin(t.Context(), "pause").CombinedOutput()
	require.NoError(t, err, "%s", out)

	return func() time.Time {
		resumed := time.Now()
		out, err := s.Cluster.Admin(t.Context(), "resume").CombinedOutput()
		require.NoError(t, err, "%s", out)
		return resumed
	}
}

// StartStandby starts another maintenance program with these settings, and waits until it is healthy.
func (s *Store) StartStandby(t *testing.T, settings ...string) *cluster.Process {
	t.Helper()
	second := s.Cluster.Maintenance.Second(s.NewAddress(t))
	second.Env = append(second.Env, settings...)

	require.NoError(t, second.Start())
	t.Cleanup(second.Kill)
	require.NoError(t, second.AwaitHealthy(t.Context()))
	return second
}

// SecondMaintenance starts a maintenance program that works at the same time as the first. It advertises the same
// address, so in chapter 12 both take the lease for their own.
func (s *Store) SecondMaintenance(t *testing.T) *cluster.Process {
	t.Helper()
	second := s.StartStandby(t, "ADVERTISE_ADDRESS="+s.Cluster.Maintenance.Address)

	got := s.Send(t, http.MethodGet, second.URL()+"/report", nil)
	require.Equal(t, http.StatusOK, got.Status, "the second program does not work: %s", got.Body)
	return second
}

// Maintenance returns the report of the maintenance program.
func (s *Store) Maintenance(ctx context.Context) (m Maintenance, err error) {
	got, err := s.Do(ctx, http.MethodGet, s.Cluster.Maintenance.URL()+"/report", nil)
	if err == nil && got.Status != http.StatusOK {
		err = fmt.Errorf("GET /report gets %d instead of 200: %s", got.Status, got.Excerpt())
	}
	if err != nil {
		return m, err
	}
	return m, json.Unmarshal(got.Body, &m)
}

// AwaitMaintenance waits until check returns nil for the report.
func (s *Store) AwaitMaintenance(t *testing.T, check func(m Maintenance) error) (m Maintenance) {
	t.Helper()
	Eventually(t, MaintenanceTimeout, func() (err error) {
		if m, err = s.Maintenance(t.Context()); err == nil {
			err = check(m)
		}
		return err
	})
	return m
}

// AwaitPasses waits for n passes that start after the call.
func (s *Store) AwaitPasses(t *testing.T, n int64) Maintenance {
	t.Helper()
	begun := int64(-1)
	return s.AwaitMaintenance(t, func(m Maintenance) error {
		if begun < 0 {
			begun = m.Passes + 1 // a pass may be running already
		}
		if m.Passes < begun+n {
			return fmt.Errorf("the collector has finished %d passes instead of %d", m.Passes, begun+n)
		}
		return nil
	})
}

// awaitCompletePass waits for a pass that starts after the call, and does not stop with an error. On
// a busy machine, a timeout may stop some. With -all or in simulated time, none may stop.
func (s *Store) awaitCompletePass(t *testing.T) Maintenance {
	t.Helper()
	next := s.AwaitPasses(t, 1)
	if isFlagSet("all") || s.IsSimulated() {
		require.Empty(t, next.Stopped, "a pass has stopped with an error")
	}

	return s.awaitReport(t, "a pass without an error", func(m Maintenance) bool { return m.Stopped == "" })
}

// RequireGone waits until no data service has a shard of body.
func (s *Store) RequireGone(t *testing.T, body []byte) {
	t.Helper()
	Eventually(t, MaintenanceTimeout, func() error { return s.CheckGone(t, body) })
}

// CheckGone returns an error if a data service has a shard of body.
func (s *Store) CheckGone(t *testing.T, body []byte) error {
	if left := s.contentFiles(t, body); len(left) > 0 {
		return fmt.Errorf("maintenance should remove a blob of %d bytes that nothing refers to, but %d shards are left",
			len(body), len(left))
	}
	return nil
}

// putVersions puts n versions of a name, through the API services in turn, and returns their bodies.
func (s *Store) putVersions(t *testing.T, name string, n int) (bodies [][]byte) {
	t.Helper()
	for i := range n {
		bodies = append(bodies, NewBody(100))
		require.NoError(t, s.TryPut(t.Context(), s.API[i%len(s.API)], name, bodies[i]))
	}
	return bodies
}

// requireVersions waits until a name has the versions from first to last, and no others.
func (s *Store) requireVersions(t *testing.T, name string, first, last int64) {
	t.Helper()
	Eventually(t, MaintenanceTimeout, func() error {
		list, err := s.Versions(t.Context(), s.API[0], name)
		if err != nil {
			return err
		}

		var numbers []int64
		for _, version := range list {
			numbers = append(numbers, version.Version)
		}
		if len(numbers) != int(last-first+1) || numbers[0] != first || numbers[len(numbers)-1] != last {
			return fmt.Errorf("the object should have the versions %d to %d, but has %v", first, last, numbers)
		}
		return nil
	})
	for version := int64(1); version <= last; version++ {
		want := http.StatusOK
		if version < first {
			want = http.StatusNotFound
		}
		for _, api := range s.API {
			got := s.Send(t, http.MethodHead, fmt.Sprintf("%s?version=%d", ObjectURL(api, name), version), nil)
			RequireStatus(t, want, got, fmt.Sprint("the HEAD of version ", version))
		}
	}
}

// keepVersions keeps the five newest versions of each name. Version numbers must continue after a deletion, even
// through an API service that last saw version 2.
func keepVersions(t *testing.T, s *Store) {
	s = s.Collected(t, "KEEP_VERSIONS=5", "ORPHAN_AGE=15s")
	name, few := NewName(), NewName()
	s.putVersions(t, few, 5)
	bodies := s.putVersions(t, name, 2)
	for range 6 {
		bodies = append(bodies, NewBody(100))
		require.NoError(t, s.TryPut(t.Context(), s.API[0], name, bodies[len(bodies)-1]))
	}
	s.requireVersions(t, name, 4, 8)
	s.requireVersions(t, few, 1, 5)
	require.NoError(t, s.TryPut(t.Context(), s.API[1], name, NewBody(100)))
	s.requireVersions(t, name, 5, 9)
	require.NoError(t, s.TryPut(t.Context(), s.API[1], name, NewBody(100)))
	s.requireVersions(t, name, 6, 10)
	for _, body := range bodies[:3] {
		s.RequireGone(t, body)
	}
	all := s.Send(t, http.MethodGet, s.API[0]+"/versions/", nil)
	require.Equal(t, 10, bytes.Count(all.Body, []byte("\n")), "%s", all.Body)

	s.delete(t, name)
	Eventually(t, MaintenanceTimeout, func() error { return s.checkFirst(t, name, 7) })
	got := s.Send(t, http.MethodPut, ObjectURL(s.API[1], name), NewBody(10))
	require.Equal(t, http.StatusBadRequest, s.Send(t, http.MethodGet, ObjectURL(s.API[0], name)+"?version=0", nil).Status)
	require.Equal(t, http.StatusOK, got.Status)
	require.Equal(t, "12", got.Header.Get("X-Object-Version"))
}

func (s *Store) checkFirst(t *testing.T, name string, first int64) error {
	list, err := s.Versions(t.Context(), s.API[0], name)
	if err == nil && list[0].Version != first {
		err = fmt.Errorf("the first version is %d", list[0].Version)
	}
	return err
}

// keepMoreVersions raises KEEP_VERSIONS from two to three. Removed versions must stay removed.
func keepMoreVersions(t *testing.T, s *Store) {
	s = s.Collected(t, "KEEP_VERSIONS=2", "ORPHAN_AGE=1m")
	name := NewName()
	s.putVersions(t, name, 5)
	s.requireVersions(t, name, 4, 5)
	s.RestartMaintenance(t, "KEEP_VERSIONS=3")
	s.AwaitPasses(t, 1)
	s.requireVersions(t, name, 4, 5)
	s.putVersions(t, name, 1)
	s.AwaitPasses(t, 1)
	s.requireVersions(t, name, 4, 6)
	s.putVersions(t, name, 1)
	s.requireVersions(t, name, 5, 7)
}

// orphansGo checks that maintenance removes the shards that no version needs and files that have been in quarantine for
// more than a day, and nothing else.
func orphansGo(t *testing.T, s *Store) {
	s = s.Collected(t, "KEEP_VERSIONS=1")
	name := NewName()
	second := NewName()
	shared := NewBody(100_000)
	s.PutInTime(t, name, shared)
	s.PutInTime(t, second, shared)
	s.PutInTime(t, name, NewBody(10)) // the second object still needs the shards of shared

	old := NewBody(Wide) // every data service has a shard of it
	s.PutInTime(t, name, old)
	Eventually(t, RepairTimeout, func() error { return s.checkOnSixServices(t.Context(), old) })

	tiny := NewBody(100)
	s.PutInTime(t, name, tiny)
	s.PutInTime(t, name, NewBody(100))

	u := s.BeginUpload(t, NewBody(1_000_000))
	s.patchInTime(t, s.API[0], u, 0, 600_000)

	first := s.Cluster.Data[0]
	corrupt := filepath.Join(first.Root, "quarantine", "corrupt")
	foreign := filepath.Join(first.Root, "objects", "not-ours")
	for _, file := range []string{corrupt, corrupt + ".old", foreign} {
		Plant(t, file, nil)
	}
	twoDaysAgo := time.Now().Add(-48 * time.Hour)
	require.NoError(t, os.Chtimes(corrupt+".old", twoDaysAgo, twoDaysAgo))

	s.RequireGone(t, old)
	s.RequireGone(t, tiny)
	s.RequireNoUnexpected(t)
	s.AwaitPasses(t, 1)
	m := s.awaitCompletePass(t)
	require.GreaterOrEqual(t, m.OrphansRemoved, int64(2), "the report counts fewer orphans than were removed")
	require.Positive(t, m.BytesFreed, "orphans were removed, but the report counts no freed bytes")

	Eventually(t, MaintenanceTimeout, func() error { // a data service sweeps its quarantine on its own schedule
		return hasLine(first, "msg=removed", "name=corrupt.old")
	})
	require.NoFileExists(t, corrupt+".old", "a file is still in quarantine after two days")
	require.FileExists(t, corrupt, "a file was removed from quarantine within a day")
	require.FileExists(t, foreign, "a file was removed that is not a shard")
	for _, p := range []*cluster.Process{first, s.Cluster.Maintenance} {
		require.NoError(t, hasLine(p, "msg=removed", `reason="no version names it"`))
	}

	s.requireNotRemoved(t, shared, "a blob that another object still needs")
	s.RequireObject(t, second, shared)
	s.requireNotRemoved(t, u.Body[:600_000], "the piece of an unfinished upload")

	s.patchInTime(t, s.API[1], u, 600_000, 1_000_000)
	s.AwaitPasses(t, 2)
	s.requireNotRemoved(t, u.Body, "the blob of a finished upload")
}

// requireNotRemoved checks that maintenance has removed no shard of a blob because it took it for an
// orphan, and that all six exist. what describes the blob.
func (s *Store) requireNotRemoved(t *testing.T, body []byte, what string) {
	t.Helper()
	err := hasLine(s.Cluster.Maintenance, "msg=removed", hash.Of(body).Hex(), `reason="no version names it"`)
	require.Error(t, err, "maintenance has removed %s", what)

	Eventually(t, RepairTimeout, func() error { // a PUT may leave the sixth shard to a repair
		for shard, file := range s.ShardFiles(body) {
			if file == "" {
				return fmt.Errorf("%s should have six shards, but shard %d is missing", what, shard)
			}
		}
		return nil
	})
}

// PutOrphan copies the shards of a new object from another store, so that no version names them. Such an orphan
// stays for UPLOAD_AGE.
func (s *Store) PutOrphan(t *testing.T, other *Store) (body []byte) {
	t.Helper()
	body = NewBody(Wide)
	_, files, contents := other.PutShards(t, body)
	for i, file := range files {
		Plant(t, s.PathOf(s.Cluster.Data[i].Root, filepath.Base(file)), contents[i])
	}
	return body
}

// badMaintenanceSettings checks that each invalid setting produces one clear line at startup.
func badMaintenanceSettings(t *testing.T, s *Store) {
	settings := []string{
		"KEEP_VERSIONS=0", "KEEP_VERSIONS=five", "ORPHAN_AGE=1", "SCAN_INTERVAL=-1h", "SCAN_RATE=fast",
		"MAINTENANCE_FORCE=yes", "DEAD_AGE=15",
	}
	if !journaling().has(s.chapter) {
		settings = append(settings, "ACCEPT_ROLLBACK=yes")
	}
	if planning().has(s.chapter) {
		settings = append(settings, "REPAIR_RATE=1")
	}
	for _, bad := range settings {
		out, err := exec.Command("sh", "-c", bad+" "+s.Cluster.Maintenance.Command()).CombinedOutput()
		require.Error(t, err)
		name, _, _ := strings.Cut(bad, "=")
		require.Contains(t, string(out), "error: "+name+"=")
		require.Equal(t, 1, strings.Count(string(out), "\n"), "%s", out)
	}
}

// maintenanceByDefault runs maintenance with its default settings. It must keep all versions and start a pass every
// hour.
func maintenanceByDefault(t *testing.T, s *Store) {
	name := NewName()
	s.putVersions(t, name, 5)
	m := s.AwaitMaintenance(t, func(m Maintenance) error {
		if m.Passes == 0 {
			return errors.New("no pass yet")
		}
		return nil
	})
	require.Empty(t, m.Stopped)
	require.Zero(t, m.OrphansRemoved+m.VersionsRemoved)
	s.requireVersions(t, name, 1, 5)
	program := s.Cluster.Maintenance.URL()
	RequireError(t, http.StatusMethodNotAllowed, s.Send(t, http.MethodDelete, program+"/report", nil))
	RequireError(t, http.StatusNotFound, s.Send(t, http.MethodGet, s.API[0]+"/maintenance", nil))
	metrics := string(s.Send(t, http.MethodGet, program+"/metrics", nil).Body)
	require.Contains(t, metrics, "\ngostore_maintenance_interval_seconds 3600\n")
	require.Contains(t, metrics, "\ngostore_maintenance_lost_contents 0\n")
}

// maintenanceOnce runs the program like a cron job. It must remove old versions, scan, and exit.
func maintenanceOnce(t *testing.T, s *Store) {
	s = s.Maintained(t, "ORPHAN_AGE=1h")
	name := NewName()
	s.putVersions(t, name, 5)
	s.AwaitMaintenance(t, scansAre(1))
	require.NoError(t, s.Cluster.Maintenance.Stop())
	once := s.Cluster.Maintenance.Cmd(t.Context(), "-once")
	once.Env = append(once.Env, "KEEP_VERSIONS=2", "SCAN_INTERVAL=1ms")
	out, err := once.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Regexp(t, `msg="version removed" name="?`+regexp.QuoteMeta(name)+`"? version=3 keep=2`, string(out))
	s.requireVersions(t, name, 4, 5)
	s.RestartMaintenance(t, "SCAN_INTERVAL=1h")
	m := s.AwaitMaintenance(t, scansAre(2))
	require.EqualValues(t, 3, m.VersionsRemoved, "its report is continued")
}

// indicesAreExplicit keeps Elasticsearch from creating indices automatically. The store must create every index that it
// needs.
func indicesAreExplicit(t *testing.T, s *Store) {
	settings := s.Servers.URLs().Elasticsearch + "/_cluster/settings"
	set := func(value string) {
		setting := []byte(`{"transient":{"action.auto_create_index":` + value + `}}`)
		require.Equal(t, http.StatusOK, s.putJSON(t, settings, setting))
	}
	set(`"false"`)
	defer set("null")
	s = s.Collected(t, "KEEP_VERSIONS=2", "ORPHAN_AGE=1m")
	name := NewName()
	s.putVersions(t, name, 5)
	s.requireVersions(t, name, 4, 5)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	require.NoError(t, s.Cluster.Maintenance.Start())
	m := s.AwaitPasses(t, 1)
	require.EqualValues(t, 3, m.VersionsRemoved, "the report was saved")
}

// fullDisksAreFreed fills all disks, so that no PUT succeeds. Removing old versions must free space again.
func fullDisksAreFreed(t *testing.T, s *Store) {
	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.Env = append(cfg.Env, "ORPHAN_AGE=6s")
		for i := range cfg.DataServices {
			mountTmpfs(t, filepath.Join(cfg.Dir, strconv.Itoa(i+1)), diskSize)
		}
	})
	name, old, newest := NewName(), NewBody(32<<20), NewBody(1000)
	s.Put(t, name, old)
	s.Put(t, name, newest)
	for _, p := range s.Cluster.Data {
		Fill(t, p)
	}
	RequireError(t, http.StatusInsufficientStorage, s.Send(t, http.MethodPut, ObjectURL(s.API[0], name), NewBody(1<<20)))
	s.RestartMaintenance(t, "KEEP_VERSIONS=1")
	s.RequireGone(t, old)
	s.RequireObject(t, name, newest)
	Eventually(t, recoveryTimeout, func() error { return s.TryPut(t.Context(), s.API[0], name, NewBody(1<<20)) })
}

// clockWasAhead saves a report with scans ten years in the future, as if the clock had been wrong. The next scan must
// still start in time.
func clockWasAhead(t *testing.T, s *Store) {
	s = s.Maintained(t, "SCAN_INTERVAL=1s")
	s.AwaitScans(t, 1)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	document := s.IndexURL() + "-maintenance/_doc/report"
	var saved struct {
		Source json.RawMessage `json:"_source"`
	}
	require.NoError(t, json.Unmarshal(s.Send(t, http.MethodGet, document, nil).Body, &saved))
	year := regexp.MustCompile(`"\d{4}-`)
	later := year.ReplaceAll(saved.Source, fmt.Appendf(nil, `"%d-`, time.Now().Year()+10))
	require.NotEqual(t, string(saved.Source), string(later))
	require.Equal(t, http.StatusOK, s.putJSON(t, document, later))
	require.NoError(t, s.Cluster.Maintenance.Start())
	require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
	m := s.AwaitScans(t, 1)
	require.WithinDuration(t, time.Now(), m.ScanBegan, time.Hour)
}

// uploadsAreFreed deletes an upload, lets one expire, and completes one. Only the pieces that the completed object
// needs may stay, and only until another version replaces it.
func uploadsAreFreed(t *testing.T, s *Store) {
	s = s.Collected(t, "KEEP_VERSIONS=1")
	ended, expired := s.BeginUpload(t, NewBody(1_000_000)), s.BeginUpload(t, NewBody(1_000_000))
	for _, u := range []Upload{ended, expired} {
		s.RequirePatch(t, s.API[0], u, 0, 600_000)
	}
	require.Equal(t, http.StatusNoContent, s.SendWith(t, http.MethodDelete, s.API[1]+ended.ID, tus(), nil).Status)
	u := s.BeginUpload(t, NewBody(20<<20))
	s.RequirePatch(t, s.API[0], u, 0, 1000)
	s.RequirePatch(t, s.API[1], u, 1000, 3000) // this piece replaces the first one, which was short
	s.RequirePatch(t, s.API[0], u, 3000, len(u.Body))
	s.RestartMaintenance(t, "UPLOAD_AGE=1s") // only now, or an upload could expire between two of its pieces
	for _, piece := range [][]byte{ended.Body[:600_000], expired.Body[:600_000], u.Body[:1000]} {
		s.RequireGone(t, piece)
	}
	require.Len(t, s.contentFiles(t, u.Body[:3000]), s.shardCount(3000))
	s.AwaitPasses(t, 2)
	s.RequireObject(t, u.Name, u.Body)

	s.Put(t, u.Name, NewBody(Wide))
	Eventually(t, MaintenanceTimeout, func() error {
		if files := s.ObjectFiles(t, s.Cluster.Data...); len(files) != Shards {
			return fmt.Errorf("%d files, want %d", len(files), Shards)
		}
		return nil
	})
}
