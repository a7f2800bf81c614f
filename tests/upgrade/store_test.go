package upgrade

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/stack"
)

const repository = "../.."

// timeout limits each wait. It is far above the times on an idle machine.
const timeout = 3 * time.Minute

// releases has the directories with the programs.
type releases struct {
	old     string
	current string
}

// extract returns a directory with the files of a commit.
func extract(t *testing.T, commit string) string {
	dir := t.TempDir()
	archive := filepath.Join(dir, "source.tar")

	out, err := exec.Command("git", "-C", repository, "archive", "-o", archive, commit).CombinedOutput()
	require.NoError(t, err, "cannot read the old release: try \"git fetch origin %s\"\n%s", commit, out)

	out, err = exec.Command("tar", "-xf", archive, "-C", dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return dir
}

// build returns a directory with the programs of a source tree.
func build(t *testing.T, source string) string {
	dir := t.TempDir()
	require.NoError(t, cluster.Build(t.Context(), chapterIn(t, source), dir))
	return dir
}

func chapterIn(t *testing.T, source string) string {
	dir, err := filepath.Abs(filepath.Join(source, "v12"))
	require.NoError(t, err)
	return dir
}

// store has six data services, two API services and maintenance.
type store struct {
	*suite.Store
	releases

	objects map[string][]byte // by name
	backup  string            // path and query of a version in the bucket backups
}

// startStore runs the old release until the end of the test, and stores objects in every way.
func startStore(t *testing.T, programs releases) *store {
	want := stack.Request{Ways: stack.ForTests(), Log: func(line string) { t.Log(line) }}
	servers, err := stack.Acquire(t.Context(), want)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, servers.Close(context.Background())) })

	addresses := new(suite.Store).NewAddresses(t, 11)
	started, err := cluster.Start(t.Context(), cluster.Config{
		Chapter:      chapterIn(t, repository),
		Dir:          t.TempDir(),
		Programs:     programs.old,
		Servers:      servers,
		DataServices: addresses[:6],
		APIServices:  addresses[6:8],
		S3:           addresses[8:10],
		Maintenance:  addresses[10],
	})
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			started.WriteLogs(t.Output())
		}
		for _, p := range started.All() {
			p.Kill() // it may be frozen
		}
		assert.NoError(t, started.Stop())
	})

	s := &store{Store: suite.Attach(12, started), releases: programs, objects: map[string][]byte{}}
	s.Servers = servers
	s.awaitHealthy(t, s.old)
	s.fill(t)
	return s
}

func (s *store) fill(t *testing.T) {
	const twoPieces = 9 << 20
	for _, way := range s3.AllWays(t, s.Store) {
		for _, body := range [][]byte{suite.NewBody(100), suite.NewBody(suite.Wide), suite.NewText(twoPieces)} {
			name, err := way(t.Context(), body)
			require.NoError(t, err)
			s.objects[name] = body
		}
	}

	const enabled = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	bucket := s.backups(t, 0)
	bucket.Want(t, "200", "PUT ", "")
	bucket.Want(t, "200", "PUT ?versioning", enabled)
	s.backup = "/key?versionId=" + s3.IDOf(bucket.Want(t, "200", "PUT /key", "a backup"))
}

func (s *store) backups(t *testing.T, api int) s3.User { return s3.RootAt(t, s.Store, api, "backups") }

// start starts processes with the programs of a release. It does not wait for them.
func start(t *testing.T, programs string, processes ...*cluster.Process) {
	for _, p := range processes {
		p.UsePrograms(programs)
		require.NoError(t, p.Start())
	}
}

func stop(t *testing.T, processes ...*cluster.Process) {
	for _, p := range processes {
		require.NoError(t, p.Stop())
	}
}

// stopAllBut returns the processes that it has stopped. Data services come last, because the others need them.
func (s *store) stopAllBut(t *testing.T, spared ...*cluster.Process) []*cluster.Process {
	processes := slices.DeleteFunc(s.Cluster.All(), func(p *cluster.Process) bool { return slices.Contains(spared, p) })
	slices.Reverse(processes)
	stop(t, processes...)
	return processes
}

// admin returns the operator's command of a release.
func (s *store) admin(ctx context.Context, programs, command string) *cluster.Cmd {
	cmd := s.Cluster.Admin(ctx, strings.Fields(command)...)
	cmd.Path = filepath.Join(programs, "admin")
	return cmd
}

// mustRun returns the output of a command that has to succeed.
func (s *store) mustRun(t *testing.T, programs, command string) string {
	t.Helper()
	out, err := s.admin(t.Context(), programs, command).CombinedOutput()
	require.NoError(t, err, "%s: %s", command, out)
	return string(out)
}

// mustFail returns the output of a command that has to exit with 1.
func (s *store) mustFail(t *testing.T, programs, command string) string {
	t.Helper()
	out, err := s.admin(t.Context(), programs, command).CombinedOutput()
	require.Equal(t, 1, cluster.ExitCode(err), "%s: %s", command, out)
	return string(out)
}

// awaitHealthy waits for all services, and then for the status of a release.
func (s *store) awaitHealthy(t *testing.T, programs string) {
	t.Helper()
	suite.AwaitHealthy(t, s.Cluster.All()...)

	suite.Eventually(t, timeout, func() error {
		out, err := s.admin(t.Context(), programs, "status").CombinedOutput()
		if err != nil {
			return fmt.Errorf("status: %w: %s", err, out)
		}
		return nil
	})
}

// loseIndex deletes the indices, once the journal has everything.
func (s *store) loseIndex(t *testing.T) {
	s.AwaitJournal(t)
	require.NoError(t, stack.DeleteIndices(s.Servers.URLs().Elasticsearch, s.Cluster.Index()))
}
