package server

import (
	"context"
	"flag"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/cluster"
)

const (
	// timeout limits every wait. It is long enough for a very busy machine.
	timeout = 2 * time.Minute

	// programVariable has the path of the program that TestMain has built.
	programVariable = "GOSTORE_PROGRAM"

	ready = "go-store is ready"
)

func TestMain(m *testing.M) {
	flag.Duration("storm", 40*time.Second, "for how long TestStorm causes faults")
	flag.Uint64("seed", 1, "the seed of the tests that choose faults; 0 for a random one")
	if err := flag.Set("test.parallel", "8"); err != nil { // most tests wait
		log.Fatal(err)
	}

	code, err := buildAndRun(m)
	if err != nil {
		log.Fatal(err)
	}
	os.Exit(code)
}

func buildAndRun(m *testing.M) (int, error) {
	dir, err := os.MkdirTemp("", "gostore-programs")
	if err != nil {
		return 0, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // it is only a copy

	chapter, err := filepath.Abs("../../v12")
	if err != nil {
		return 0, err
	}
	if err := cluster.Build(context.Background(), chapter, dir); err != nil {
		return 0, err
	}
	if err := os.Setenv(programVariable, filepath.Join(dir, "gostore")); err != nil {
		return 0, err
	}
	return m.Run(), nil
}

// slow marks a test that only maintainers need.
func slow(t *testing.T) {
	t.Helper()
	ci.Only(t)
	t.Parallel()
}

// store is a directory, the settings of its server, and the test that fails if one of its methods does.
type store struct {
	t       *testing.T
	dir     string
	address string   // of S3
	env     []string // later entries win
	ports   *cluster.Ports
	user    *syscall.Credential // nil for the user of the test

	*server // the last one that was started
}

// newStore returns a store whose directory does not exist yet.
func newStore(t *testing.T, env ...string) *store {
	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, ports.Release()) })

	s := &store{t: t, dir: filepath.Join(t.TempDir(), "store"), ports: ports}
	s.address = s.freeAddress()
	s.env = append([]string{"S3_ADDRESS=" + s.address}, env...)
	return s
}

func (s *store) freeAddress() string {
	addresses, err := s.ports.Take(1)
	require.NoError(s.t, err)
	return addresses[0]
}

// path returns the path of a file in the directory.
func (s *store) path(name string) string { return filepath.Join(s.dir, name) }

// command returns a call of the program with only the store's settings, and some more.
func (s *store) command(ctx context.Context, env []string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, os.Getenv(programVariable), args...)
	cmd.Env = slices.Concat(s.env, env)
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Credential: s.user}
	return cmd
}

// run runs a command to its end, and returns both its outputs and its exit code.
func (s *store) run(stdin string, env []string, args ...string) (output string, code int) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()

	cmd := s.command(ctx, env, args...)
	cmd.Stdin = strings.NewReader(stdin)
	printed, err := cmd.CombinedOutput()
	require.NotNil(s.t, cmd.ProcessState, err)
	require.NoError(s.t, ctx.Err(), "%s has not ended: %s", args, printed)
	return string(printed), cmd.ProcessState.ExitCode()
}

// tryAdmin runs a command of the operator, which may fail.
func (s *store) tryAdmin(args ...string) (output string, code int) {
	s.t.Helper()
	return s.run("", nil, append([]string{"admin", s.dir}, args...)...)
}

// admin runs a command of the operator, which must succeed.
func (s *store) admin(args ...string) string {
	s.t.Helper()
	output, code := s.tryAdmin(args...)
	require.Zero(s.t, code, output)
	return output
}

// follow gives a shell the command that a message names for a recovery.
func (s *store) follow(message string) {
	s.t.Helper()
	found := regexp.MustCompile(`(?m)with: (gostore admin .* recover)$`).FindStringSubmatch(message)
	require.NotNil(s.t, found, "this names no command: %s", message)

	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()

	cmd := exec.CommandContext(ctx, "sh", "-c", "exec "+found[1])
	cmd.Env = []string{"PATH=" + filepath.Dir(os.Getenv(programVariable))}
	output, err := cmd.CombinedOutput()
	require.NoError(s.t, err, string(output))
}

// refusal starts a server that must fail before it is ready, and returns its error.
func (s *store) refusal(env ...string) string {
	s.t.Helper()
	output, code := s.run("", env, "server", s.dir)
	require.Equal(s.t, 1, code, output)
	require.NotContains(s.t, output, ready)
	return lastError(s.t, output)
}

// lastError returns the last line of an output, which must be an error.
func lastError(t *testing.T, output string) string {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(output), "\n")
	last := lines[len(lines)-1]
	require.True(t, strings.HasPrefix(last, "error: "), output)
	return last
}

// awaitHealthy waits until the command status has no complaint.
func (s *store) awaitHealthy() {
	s.t.Helper()
	var output string
	defer func() {
		if s.t.Failed() {
			s.t.Log(output)
		}
	}()

	await(s.t, "a healthy store", func() bool {
		var code int
		output, code = s.tryAdmin("status")
		return code == 0
	})
}

// server is a process of "gostore server".
type server struct {
	t       *testing.T
	cmd     *exec.Cmd
	logFile string // has its standard error, and usually its standard output
	ended   chan struct{}
}

// start starts a server, and waits until it is ready.
func (s *store) start(env ...string) {
	s.t.Helper()
	s.launch(nil, env...)
	s.awaitLog(ready)
}

// launch starts a server that runs at most until the end of the test. If stdout is nil, it goes to the log.
func (s *store) launch(stdout *os.File, env ...string) {
	s.t.Helper()
	logFile, err := os.Create(filepath.Join(s.t.TempDir(), "log"))
	require.NoError(s.t, err)
	defer logFile.Close() // the process has its own copy

	cmd := s.command(s.t.Context(), env, "server", s.dir)
	cmd.Stdout = logFile
	cmd.Stderr = logFile
	if stdout != nil {
		cmd.Stdout = stdout
	}
	require.NoError(s.t, cmd.Start())

	p := &server{t: s.t, cmd: cmd, logFile: logFile.Name(), ended: make(chan struct{})}
	s.server = p
	go func() {
		defer close(p.ended)
		_ = cmd.Wait() // how it has ended is in ProcessState
	}()

	s.t.Cleanup(func() {
		<-p.ended
		if s.t.Failed() && s.server == p {
			text := p.log()
			s.t.Logf("the end of the last server's log:\n%s", text[max(0, len(text)-6000):])
		}
	})
}

func (p *server) log() string { return readFile(p.t, p.logFile) }

func (p *server) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// awaitLog waits until the log has a text.
func (p *server) awaitLog(text string) {
	p.t.Helper()
	await(p.t, text, func() bool { return p.hasEnded() || strings.Contains(p.log(), text) })
	require.Contains(p.t, p.log(), text, "the server has ended")
}

// exitCode waits for the end of the server.
func (p *server) exitCode() int {
	p.t.Helper()
	await(p.t, "the end of the server", p.hasEnded)
	return p.cmd.ProcessState.ExitCode()
}

// stop requires a clean end after SIGTERM.
func (p *server) stop() {
	p.t.Helper()
	require.NoError(p.t, p.cmd.Process.Signal(syscall.SIGTERM))
	require.Zero(p.t, p.exitCode())
}

// kill requires that the server was still running.
func (p *server) kill() {
	p.t.Helper()
	require.NoError(p.t, p.cmd.Process.Kill())
	require.Equal(p.t, -1, p.exitCode())
}

// await polls until a condition holds.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	deadline := time.Now().Add(timeout)

	for pause := time.Millisecond; !holds(); pause = min(2*pause, 200*time.Millisecond) {
		require.True(t, time.Now().Before(deadline), "timed out waiting for %s", what)
		time.Sleep(pause)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

// writeFile changes a file in place, or creates it.
func writeFile(t *testing.T, path, content string) {
	t.Helper()
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func readAndClose(body io.ReadCloser) ([]byte, error) {
	defer body.Close() // only read
	return io.ReadAll(body)
}
