package journal

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/embedded/elastic"
	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

const (
	goneBack = "gone back in time"
	absurd   = 1 << 61 // as a counter, an epoch or the number of a segment
)

// rehearsalChangesNothing recovers into a spare Elasticsearch. The disks must stay as they are.
// Once the store has gone on, even if it is idle, services that use the spare must refuse to work.
func rehearsalChangesNothing(t *testing.T, s *suite.Store) {
	j, body := withObject(t, s.Maintained(t))
	maintenance := j.Cluster.Maintenance
	require.NoError(t, maintenance.Stop())

	spare := startSpare(t, s)
	before := j.countersAndPointers()
	j.recoverInto(spare)
	require.Equal(t, before, j.countersAndPointers(), "the rehearsal has written to the disks")

	j.restart(maintenance, "ORPHAN_AGE=1s")
	suite.AwaitHealthy(t, maintenance)
	j.AwaitPasses(t, 1) // raises the counter
	j.requireNotAdopted(spare, goneBack)

	j.restart(j.Cluster.API[1], spare)
	j.awaitUnavailable(j.API[1], goneBack)
	j.awaitObject(j.API[0], body)
}

// journalHasMovedOn adds a segment after a recovery, while the counter cannot be raised.
// Maintenance must not adopt that index. A second recovery, without flags, must bring it up to date.
func journalHasMovedOn(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	j, _ := withObject(t, s)
	set(func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/_doc/counter") {
			return http.StatusForbidden, "{}"
		}
		return 0, ""
	})

	spare := startSpare(t, s)
	j.recoverInto(spare)
	newer := suite.NewBody(10)
	j.Put(t, "name", newer)
	j.sync()
	j.requireNotAdopted(spare, "the journal has moved on")

	j.recoverInto(spare)
	j.sync()
	j.restart(j.Cluster.API[1], spare)
	j.awaitObject(j.API[1], newer)
}

// oldServerIsRefused moves the store to another Elasticsearch, and forgets an API service. That one
// must refuse requests even before it can read the old counter again, after a restart of everything,
// and when the disks fall silent.
func oldServerIsRefused(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	j, body := withObject(t, s)
	require.NoError(t, j.Cluster.Maintenance.Stop())
	set(failCounter) // prolongs the second between the return of the old server and the next check

	spare := startSpare(t, s)
	j.recoverInto(spare)
	j.restart(j.Cluster.API[1], spare)
	j.restart(j.Cluster.Maintenance, spare)
	j.sync()
	j.awaitObject(j.API[1], body)
	j.awaitUnavailable(j.API[0], "")

	set(nil)
	j.awaitUnavailable(j.API[0], goneBack)
	require.ErrorContains(t, j.TryPut(t.Context(), j.API[0], "name", body), goneBack)

	require.NoError(t, j.Cluster.Maintenance.Stop())
	for _, p := range j.Cluster.Data {
		j.restart(p)
	}
	j.restart(j.Cluster.API[0])
	j.awaitUnavailable(j.API[0], goneBack)

	for _, p := range j.Cluster.Data[1:] {
		p.Kill()
	}
	j.awaitUnavailable(j.API[0], "too few data services are alive to confirm")
}

// restoreWithoutMaintenance takes and restores a snapshot while maintenance is down, so that it has
// the newest counter. The API services and admin must notice that by themselves.
func restoreWithoutMaintenance(t *testing.T, s *suite.Store) {
	j, body := withObject(t, s.Maintained(t))
	require.NoError(t, j.Cluster.Maintenance.Stop())

	restore := j.snapshot()
	j.Put(t, "name", suite.NewBody(10))
	restore()
	for _, api := range j.API {
		j.awaitUnavailable(api, goneBack)
	}

	for _, command := range []string{"usage", "status"} {
		out, err := j.Cluster.Admin(t.Context(), command).CombinedOutput()
		require.Error(t, err)
		require.Contains(t, string(out), goneBack)
	}

	j.recover("--accept-rollback")
	j.RequireObject(t, "name", body)
}

// staleCounterDoesNotLatch answers with an old counter for a while. Afterwards the store must work
// again, without an operator, even if half of the disks are down.
func staleCounterDoesNotLatch(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	j, body := withObject(t, s)

	set(suite.ShowCounter(0))
	j.await(func(r journalReport) bool { return strings.Contains(r.Stopped, goneBack) })
	j.awaitUnavailable(j.API[0], goneBack)

	set(nil)
	j.RequireWorks(t, "name", body)
	j.sync()
	j.RequireGauges(t, "rolled_back 0")

	for _, p := range j.Cluster.Data[3:] {
		p.Kill()
	}
	set(suite.ShowCounter(0))
	j.restart(j.Cluster.API[0]) // so that it forgets those disks
	j.awaitUnavailable(j.API[0], goneBack)

	set(nil)
	j.awaitAnswer(j.API[0], http.StatusNotFound, "")
}

// oneDiskIsWrong gives a disk an absurd counter, and absurd pointers with valid checksums. They must
// stop neither requests nor the journal, and must not lead a recovery to an old segment.
func oneDiskIsWrong(t *testing.T, s *suite.Store) {
	j, body := withObject(t, s.Maintained(t))
	disk := j.Cluster.Data[0]
	line, err := os.ReadFile(filepath.Join(disk.Root, "store"))
	require.NoError(t, err)
	store := strings.TrimSpace(string(line))

	missingSegment := hash.Of(nil).Hex() + ":100"
	oldSegment := j.pointer().Blob
	for _, blob := range []string{missingSegment, oldSegment} {
		head, err := json.Marshal(map[string]any{"number": absurd, "epoch": absurd, "blob": blob})
		require.NoError(t, err)
		checksum := hash.Of(append([]byte(store), head...)).Hex()

		require.NoError(t, disk.Stop())
		pointer := fmt.Appendf(nil, "%s\n%s", checksum, head)
		require.NoError(t, os.WriteFile(filepath.Join(disk.Root, "pointer"), pointer, 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(disk.Root, "counter"), fmt.Appendln(nil, absurd, store), 0o600))
		require.NoError(t, disk.Start())
		suite.AwaitHealthy(t, disk)
		j.sync()

		body = suite.NewBody(10)
		j.Put(t, "name", body)
		j.sync()
	}

	require.False(t, j.recover().Needed)
	j.loseMetadata()
	j.recover()
	j.RequireObject(t, "name", body)
	j.sync()
}

// withObject stores the object "name", and waits until the journal has it.
func withObject(t *testing.T, s *suite.Store) (j journaled, body []byte) {
	j = journaled{s, t}
	body = suite.NewBody(10)

	j.AwaitSix(t)
	j.Put(t, "name", body)
	j.sync()
	return j, body
}

// failCounter fails all requests for the index's counter.
func failCounter(r *http.Request, _ string) (int, string) {
	if strings.HasSuffix(r.URL.Path, "/_doc/counter") {
		return http.StatusServiceUnavailable, "{}"
	}
	return 0, ""
}

// startSpare starts an empty Elasticsearch, and returns the setting that selects it.
func startSpare(t *testing.T, s *suite.Store) string {
	listener, err := s.Network.ListenTCP("127.0.0.1:0")
	require.NoError(t, err)

	server, err := elastic.Serve(listener, t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	return "ES_SERVER=" + server.URL()
}

func (j journaled) recoverInto(spare string) {
	j.t.Helper()
	cmd := j.Cluster.Admin(j.t.Context(), "recover")
	cmd.Env = append(cmd.Env, spare)

	out, err := cmd.CombinedOutput()
	require.NoError(j.t, err, "%s", out)
	require.Contains(j.t, string(out), "changes replayed")
}

// requireNotAdopted moves maintenance to the spare. It must give a reason, and leave the disks alone.
func (j journaled) requireNotAdopted(spare, reason string) {
	j.t.Helper()
	require.NoError(j.t, j.Cluster.Maintenance.Stop())
	before := j.countersAndPointers()

	j.restart(j.Cluster.Maintenance, spare, "ORPHAN_AGE=1s")
	j.await(func(r journalReport) bool { return strings.Contains(r.Stopped, reason) })
	require.Contains(j.t, j.AwaitPasses(j.t, 1).Stopped, goneBack)
	require.Equal(j.t, before, j.countersAndPointers())
}

func (j journaled) countersAndPointers() []string {
	var contents []string
	for _, p := range j.Cluster.Data {
		for _, name := range []string{"counter", "pointer"} {
			content, err := os.ReadFile(filepath.Join(p.Root, name))
			require.NoError(j.t, err)
			contents = append(contents, string(content))
		}
	}
	return contents
}

// restart does not wait until the service is healthy.
func (j journaled) restart(p *cluster.Process, settings ...string) {
	p.Kill()
	p.Env = append(p.Env, settings...)
	require.NoError(j.t, p.Start())
}

// awaitObject waits until an API service returns the object "name" with this body.
func (j journaled) awaitObject(api string, body []byte) {
	j.t.Helper()
	suite.Eventually(j.t, suite.MaintenanceTimeout, func() error { return j.TryGet(j.t.Context(), api, "name", body) })
}

// awaitUnavailable waits until an API service refuses to say that an object does not exist.
func (j journaled) awaitUnavailable(api, reason string) {
	j.t.Helper()
	j.awaitAnswer(api, http.StatusServiceUnavailable, reason)
}

// awaitAnswer waits until an API service gives this answer for an object that does not exist.
func (j journaled) awaitAnswer(api string, status int, reason string) {
	j.t.Helper()
	suite.Eventually(j.t, suite.MaintenanceTimeout, func() error {
		got, err := j.Do(j.t.Context(), http.MethodGet, suite.ObjectURL(api, "missing"), nil)
		if err != nil {
			return err
		}
		if got.Status != status || !strings.Contains(string(got.Body), reason) {
			return fmt.Errorf("%d %s", got.Status, got.Body)
		}
		return nil
	})
}
