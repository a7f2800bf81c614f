package docs

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/console"
	"gostore/tools/stack"
)

// TestSplit runs "Growing the metadata" while clients read and write. A chapter with a journal is recovered before,
// which renames its index, and again afterwards.
func TestSplit(t *testing.T) {
	onRealServers(t, []string{"v3", "v10", "v12"}, func(t *testing.T, s *store) {
		blocks := sessionOf(t, operating, "Growing the metadata")
		var names []string
		for range 20 { // so that each primary shard gets some
			names = append(names, suite.NewName())
			s.put(t, names[len(names)-1], "1", "2")
		}
		if s.hasJournal {
			s.loseAndRecover(t)
		}
		var written []string
		stop := keepCalling(t,
			func() error { return s.TryGet(t.Context(), s.API[1], names[0], content(names[0], "2")) },
			func() error { return s.getStatus(t, suite.NewName(), http.StatusNotFound) }, // never cached
			func() error { return s.putUnlessBlocked(t, "busy", &written) },
		)
		for i, block := range blocks[:len(blocks)-1] {
			s.run(t, block)
			got := s.Send(t, http.MethodPut, suite.ObjectURL(s.API[0], names[0]), content(names[0], "refused"))
			require.True(t, isRetryLater(got), "%d %s", got.Status, got.Body)
			s.requireVersions(t, names[i+1], "1", "2")
		}
		s.run(t, blocks[len(blocks)-1])
		s.put(t, "new", "1")
		stop()

		s.restart(t, s.Cluster.API[1])
		s.requireVersions(t, "busy", written...)
		for _, name := range names {
			s.put(t, name, "3")
			s.requireVersions(t, name, "1", "2", "3")
		}
		if s.Cluster.Maintenance != nil {
			s.restart(t, s.Cluster.Maintenance, "KEEP_VERSIONS=1")
			s.AwaitPasses(t, 1)
			for _, name := range names {
				s.requireVersions(t, name, removed, removed, "3")
			}
		}
		if s.hasJournal {
			s.loseAndRecover(t)
			for _, name := range names {
				s.requireVersions(t, name, removed, removed, "3")
				s.put(t, name, "4")
				s.RequireObject(t, name, content(name, "4"))
			}
		}
	})
}

// TestRestore runs "Take a snapshot" and "Go back to a snapshot" while all services are running.
func TestRestore(t *testing.T) {
	onRealServers(t, []string{"v8", "v10", "v12"}, func(t *testing.T, s *store) {
		split := sessionOf(t, operating, "Growing the metadata")
		backup := sessionOf(t, operating, "Take a snapshot")[0]
		lost := sessionOf(t, operating, "Go back to a snapshot")
		check, remove, restore, forgetReport := lost[0], lost[1], lost[2], lost[3]
		if s.hasJournal {
			s.restoreByMistake(t, backup, slices.Concat(check, remove, restore))
			s.restoreOnPurpose(t, backup, slices.Concat(check, remove, restore))
			return
		}

		t.Log("a snapshot with the write block replaces the split index")
		name := s.goBack(t, slices.Concat(split[0], backup, slices.Concat(split[1:]...)), remove, restore)
		s.requireRecovery(t, name)

		t.Log("only the versions, from a snapshot of the split index")
		s.run(t, slices.Concat(split...))
		name = s.goBack(t, backup, without(remove, ",metadata-uploads,metadata-maintenance"), restore)
		s.requireRecovery(t, name)

		t.Log("a snapshot without the report")
		name = s.goBack(t, without(backup, ",metadata-maintenance"), remove, slices.Concat(restore, forgetReport))
		s.requireRecovery(t, name)

		t.Log("Elasticsearch has lost everything")
		s.loseEverything(t, backup, remove, restore)
	})
}

// loseEverything loses the indices, their templates and the snapshot repository. An API service restarts and creates an
// empty index, which it must not serve, before the operator restores the old one.
func (s *store) loseEverything(t *testing.T, backup, remove, restore []console.Step) {
	name := suite.NewName()
	s.snapshot = strings.ToLower(suite.NewName())
	s.restart(t, s.Cluster.Maintenance, "MAINTENANCE_FORCE=")
	s.put(t, name, "saved")
	s.run(t, backup)
	s.put(t, name, "lost 2", "lost 3")
	s.AwaitPasses(t, 1) // so that the counter is higher than in the snapshot
	s.run(t, slices.Concat(remove, []console.Step{
		{Command: `curl -fsS -o /dev/null -X DELETE "$ES_SERVER/_index_template/metadata*"`},
		{Command: `curl -fsS -o /dev/null -X DELETE "$ES_SERVER/_snapshot/backup"`},
	}))
	suite.Eventually(t, time.Minute, func() error { return s.getStatus(t, name, http.StatusServiceUnavailable) })
	require.NoError(t, s.Cluster.API[0].Stop())
	require.NoError(t, s.Cluster.API[0].Start())
	suite.Eventually(t, time.Minute, func() error { return s.getRefusal(t, name, "belong to another index") })
	got := s.Send(t, http.MethodPut, suite.ObjectURL(s.API[0], name), content(name, "refused"))
	require.Equal(t, http.StatusServiceUnavailable, got.Status, "%s", got.Body)
	require.NotEmpty(t, s.AwaitPasses(t, 1).Stopped)

	for _, p := range []*cluster.Process{s.Cluster.API[0], s.Cluster.API[1], s.Cluster.Maintenance} {
		require.NoError(t, p.Stop())
	}
	s.run(t, slices.Concat(backup[:1], remove, restore))
	require.NoError(t, s.Cluster.Resume(t.Context()))
	s.requireRecovery(t, name)
}

// goBack saves version 1 of a new name, adds two more versions, and loses them in a restore. The first API service
// starts while the index is missing. The second one has seen version 3, and is not asked for this name again.
func (s *store) goBack(t *testing.T, backup, remove, restore []console.Step) (name string) {
	name, s.snapshot = suite.NewName(), strings.ToLower(suite.NewName())
	other := suite.NewName()
	s.restart(t, s.Cluster.Maintenance, "KEEP_VERSIONS=3", "MAINTENANCE_FORCE=")
	s.put(t, name, "saved")
	s.put(t, other, "saved")
	s.run(t, backup)
	for _, name := range []string{name, other} {
		s.put(t, name, "lost 2", "lost 3")
		s.requireVersions(t, name, "saved", "lost 2", "lost 3")
	}
	s.AwaitPasses(t, 1) // so that the counter is higher than in the snapshot

	s.run(t, remove)
	require.NoError(t, s.Cluster.API[0].Stop())
	require.NoError(t, s.Cluster.API[0].Start())
	suite.Eventually(t, time.Minute, func() error { return s.getStatus(t, name, http.StatusServiceUnavailable) })
	for _, api := range s.API {
		require.Contains(t, string(s.Send(t, http.MethodGet, suite.ObjectURL(api, other), nil).Body), s.LostSection())
		got := s.Send(t, http.MethodPut, suite.ObjectURL(api, suite.NewName()), content(other, "saved"))
		require.True(t, isRetryLater(got), "%d %s", got.Status, got.Body)
	}
	require.Contains(t, s.AwaitPasses(t, 1).Stopped, s.LostSection())

	s.run(t, restore)
	require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
	suite.Eventually(t, time.Minute, func() error { return s.getStatus(t, name, http.StatusOK) })
	require.NoError(t, s.TryPut(t.Context(), s.API[1], other, content(other, "new"))) // its cache says 3
	s.requireVersions(t, other, "saved", "new")
	s.RequireObject(t, name, content(name, "saved"))
	return name
}

// requireRecovery uses the numbers again that goBack has lost. Maintenance must notice the restore. Once that is
// accepted, it must remove the lost blobs and keep the new ones.
func (s *store) requireRecovery(t *testing.T, name string) {
	s.put(t, name, "2", "3")
	s.requireVersions(t, name, "saved", "2", "3")
	s.put(t, name, "4")
	s.put(t, name+"-last", "1", "2", "3", "4")
	var accept string
	s.AwaitMaintenance(t, func(m suite.Maintenance) error {
		if accept = regexp.MustCompile(`ACCEPT_ROLLBACK=\d+`).FindString(m.Stopped); accept == "" {
			return fmt.Errorf("maintenance has not noticed the restore: %q", m.Stopped)
		}
		return nil
	})
	s.restart(t, s.Cluster.Maintenance, accept, "MAINTENANCE_FORCE=1000", "UPLOAD_AGE=1s")
	s.RequireGone(t, content(name, "lost 2"))
	s.RequireGone(t, content(name, "lost 3"))
	s.RequireGone(t, content(name+"-last", "1")) // so earlier PUTs are old enough to be removed by mistake
	require.Empty(t, s.AwaitPasses(t, 1).Stopped)
	s.requireVersions(t, name, removed, "2", "3", "4")
}

// store is a running chapter and the terminal of its operator.
type store struct {
	*suite.Store
	terminal *console.Terminal
	snapshot string // replaces the name on the page

	hasJournal bool
}

// onRealServers runs a test on a store of each chapter.
func onRealServers(t *testing.T, chapters []string, test func(t *testing.T, s *store)) {
	if way := stack.Forced(); way != stack.Docker && way != stack.Given {
		t.Skip("the embedded Elasticsearch has no splits and no snapshots: only with STACK=docker or given")
	}
	servers, err := stack.Acquire(t.Context(), stack.Request{Ways: stack.ForTests(), Log: func(l string) { t.Log(l) }})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, servers.Close(context.Background())) })
	for _, chapter := range chapters {
		watch(t, chapter)
		t.Run(chapter, func(t *testing.T) { test(t, startStore(t, chapter, servers)) })
	}
}

func startStore(t *testing.T, chapter string, servers stack.Servers) *store {
	return startStoreWith(t, chapter, servers, func(*cluster.Config, *cluster.Ports) {})
}

// startStoreWith is like startStore, but lets change modify the configuration and take more ports.
func startStoreWith(
	t *testing.T, chapter string, servers stack.Servers, change func(*cluster.Config, *cluster.Ports),
) *store {
	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, ports.Release()) })
	addresses, err := ports.Take(9)
	require.NoError(t, err)
	dir, err := filepath.Abs("../../" + chapter)
	require.NoError(t, err)
	cfg := cluster.Config{Chapter: dir, Dir: t.TempDir(), Servers: servers, Env: []string{"ORPHAN_AGE=6s"},
		DataServices: addresses[:6], APIServices: addresses[6:8]}
	if cluster.HasMaintenance(dir) {
		cfg.Maintenance = addresses[8]
	}
	change(&cfg, ports)
	c, err := cluster.Start(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, c.Stop())
		if t.Failed() {
			c.WriteLogs(t.Output())
		}
	})
	terminal, err := console.Open(cfg.Dir, append(os.Environ(), "ES_SERVER="+servers.URLs().Elasticsearch))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, terminal.Close()) })
	number, err := strconv.Atoi(strings.TrimPrefix(chapter, "v"))
	require.NoError(t, err)
	s := &store{terminal: terminal, Store: suite.Attach(number, c), hasJournal: cluster.HasAdmin(dir)}
	s.Servers = servers
	if s.hasJournal {
		_, err := terminal.Run(t.Context(), "gostore-admin() { "+c.AdminCommand()+` "$@"; }`, func(string) {})
		require.NoError(t, err)
	}
	if c.Maintenance != nil {
		s.restart(t, c.Maintenance, "ORPHAN_AGE=300ms") // the pause between passes
	}
	return s
}

// sessionOf returns the steps of a section, block by block.
func sessionOf(t *testing.T, path, heading string) (blocks [][]console.Step) {
	for _, section := range page(t, path).Sections {
		for _, b := range section.Blocks {
			if section.Heading == heading {
				blocks = append(blocks, console.Steps("", b.Line, b.Lines))
			}
		}
	}
	require.NotEmpty(t, blocks, "%s has no session %q", path, heading)
	return blocks
}

// without returns the steps with a text removed from their commands.
func without(steps []console.Step, text string) []console.Step {
	steps = slices.Clone(steps)
	for i := range steps {
		steps[i].Command = strings.ReplaceAll(steps[i].Command, text, "")
	}
	return steps
}

// run runs steps with the names of this store's index and snapshot, and compares their output with the page.
func (s *store) run(t *testing.T, steps []console.Step) {
	t.Helper()
	ctx, cancel := context.WithTimeoutCause(t.Context(), commandTimeout, errSlow)
	defer cancel()
	own, names := strings.NewReplacer("metadata", s.Cluster.Index(), "monday", s.snapshot), console.Names{}
	for _, step := range steps {
		printed, err := s.terminal.Run(ctx, own.Replace(step.Command), func(string) {})
		require.NoError(t, err, "$ %s\n%s", step.Command, printed)
		printed = strings.ReplaceAll(printed, s.Cluster.Index(), "metadata")
		hasProgress := strings.HasPrefix(step.Command, "gostore-admin ") // the page leaves it out
		require.True(t, names.Learn(step.Want, printed, hasProgress), "$ %s\nthe page says: %s\nit prints: %s",
			step.Command, step.Want, printed)
	}
}

func (s *store) restart(t *testing.T, p *cluster.Process, settings ...string) {
	t.Helper()
	require.NoError(t, p.Stop())
	p.Env = append(p.Env, settings...)
	require.NoError(t, s.Cluster.Resume(t.Context()))
}

// removed is the label of a version that no longer exists.
const removed = ""

// content returns a body that no other name or label has.
func content(name, label string) []byte { return []byte(name + " " + label) }

// put adds a version for each label, through the first API service.
func (s *store) put(t *testing.T, name string, labels ...string) {
	t.Helper()
	for _, label := range labels {
		s.Put(t, name, content(name, label))
	}
}

// putUnlessBlocked tries to add a version. If it is acknowledged, its label is appended to written.
func (s *store) putUnlessBlocked(t *testing.T, name string, written *[]string) error {
	label := fmt.Sprint(len(*written))
	got, err := s.Do(t.Context(), http.MethodPut, suite.ObjectURL(s.API[0], name), content(name, label))
	if err != nil || isRetryLater(got) {
		return err
	}
	if got.Status != http.StatusOK {
		return fmt.Errorf("PUT %s: %d %s", name, got.Status, got.Body)
	}
	*written = append(*written, label)
	return nil
}

func isRetryLater(got suite.Answer) bool {
	return got.Status == http.StatusServiceUnavailable && got.Header.Get("Retry-After") != ""
}

// getStatus returns an error unless a GET through the first API service has this status.
func (s *store) getStatus(t *testing.T, name string, want int) error {
	got, err := s.Do(t.Context(), http.MethodGet, suite.ObjectURL(s.API[0], name), nil)
	if err == nil && got.Status != want {
		err = fmt.Errorf("GET %s: %d %s", name, got.Status, got.Body)
	}
	return err
}

// getRefusal returns an error unless a GET through the first API service gets 503 with this reason.
func (s *store) getRefusal(t *testing.T, name, reason string) error {
	got, err := s.Do(t.Context(), http.MethodGet, suite.ObjectURL(s.API[0], name), nil)
	if err != nil {
		return err
	}
	if got.Status != http.StatusServiceUnavailable || !strings.Contains(string(got.Body), reason) {
		return fmt.Errorf("GET %s: %d %s", name, got.Status, got.Body)
	}
	return nil
}

// requireVersions checks through the second API service that a name has exactly these versions, numbered from 1.
func (s *store) requireVersions(t *testing.T, name string, labels ...string) {
	t.Helper()
	if len(labels) > 0 {
		require.NoError(t, s.TryGet(t.Context(), s.API[1], name, content(name, labels[len(labels)-1])))
	}
	want, got := map[int64]string{}, map[int64]string{}
	for i, label := range labels {
		if label != removed {
			want[int64(i)+1] = string(content(name, label))
		}
	}
	list, err := s.Versions(t.Context(), s.API[1], name)
	require.NoError(t, err)
	for _, v := range list {
		url := fmt.Sprintf("%s?version=%d", suite.ObjectURL(s.API[1], name), v.Version)
		got[v.Version] = string(s.Send(t, http.MethodGet, url, nil).Body)
	}
	require.Equal(t, want, got)
}

// keepCalling calls each client in a loop of its own, until it fails or stop is called.
func keepCalling(t *testing.T, clients ...func() error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for _, client := range clients {
		running.Go(func() {
			var err error
			for err == nil && ctx.Err() == nil {
				err = client()
			}
			assert.NoError(t, err)
		})
	}
	t.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}
