package cluster

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// childDir is an environment variable.
// If it is set, this test binary starts a cluster in that directory and waits to be killed.
const childDir = "CLUSTER_TEST_CHILD_DIR"

func TestMain(m *testing.M) {
	if dir := os.Getenv(childDir); dir != "" {
		runChild(dir)
	}
	os.Exit(m.Run())
}

func chapter1() string {
	dir, err := filepath.Abs("../../v1")
	if err != nil {
		panic(err) // in a test, a stack trace is as good as a message
	}
	return dir
}

func runChild(dir string) {
	ports, err := ReservePorts()
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}

	c, err := Start(context.Background(), configIn(dir, ports))
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}

	fmt.Println(c.API[0].Address)
	select {}
}

// configIn configures chapter 1, the simplest.
func configIn(dir string, ports *Ports) Config {
	addresses, err := ports.Take(1)
	if err != nil {
		panic(err) // in a test, a stack trace is as good as a message
	}
	return Config{Chapter: chapter1(), Dir: dir, APIServices: addresses}
}

func newConfig(t *testing.T) Config {
	ci.Only(t) // most callers build and start a store
	ports, err := ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, ports.Release()) })
	return configIn(t.TempDir(), ports)
}

func startCluster(t *testing.T) *Cluster {
	c, err := Start(t.Context(), newConfig(t))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Stop()) })
	return c
}

func listens(address string) bool {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return false
	}
	_ = conn.Close() // nothing was sent
	return true
}

func eventually(t *testing.T, check func() bool) {
	t.Helper()
	require.Eventually(t, check, 5*time.Second, 10*time.Millisecond)
}

func TestStopLeavesNothing(t *testing.T) {
	c, err := Start(t.Context(), newConfig(t))
	require.NoError(t, err)
	p := c.API[0]
	require.True(t, listens(p.Address))

	require.NoError(t, c.Stop())
	require.False(t, listens(p.Address))
	require.ErrorIs(t, syscall.Kill(p.PID(), 0), syscall.ESRCH)
}

// TestDebugInfo checks that a program has the table of lines,
// which a debugger needs for breakpoints.
func TestDebugInfo(t *testing.T) {
	cfg := newConfig(t)
	cfg.Programs = cfg.Dir
	cfg.DebugInfo = true
	require.NoError(t, buildPrograms(t.Context(), cfg))

	program, err := os.ReadFile(filepath.Join(cfg.Programs, "chapter1"))
	require.NoError(t, err)
	require.True(t, bytes.Contains(program, []byte("debug_line")), "the program has no debug information")
}

func TestDirectoryIsNoPattern(t *testing.T) {
	cfg := newConfig(t)
	cfg.Dir = filepath.Join(cfg.Dir, "store [1]")
	c, err := Start(t.Context(), cfg)
	require.NoError(t, err)

	require.NoError(t, c.API[0].Stop())
	require.NoError(t, c.Resume(t.Context()))
	require.NoError(t, c.Stop())
}

func TestOnePortForTwoServices(t *testing.T) {
	cfg := newConfig(t)
	cfg.DataServices = cfg.APIServices
	_, err := Start(t.Context(), cfg)
	require.ErrorContains(t, err, "two services would listen on "+cfg.APIServices[0])
}

func TestKilledTestLeavesNothing(t *testing.T) {
	ci.Only(t) // it builds and starts a store

	child := exec.Command(os.Args[0])
	child.Env = append(os.Environ(), childDir+"="+t.TempDir())
	out, err := child.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, child.Start())

	line, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	address := strings.TrimSpace(line)
	require.True(t, listens(address), line)

	require.NoError(t, child.Process.Kill())
	require.Error(t, child.Wait())
	eventually(t, func() bool { return !listens(address) })
}

func TestKilledFrozenAndResumed(t *testing.T) {
	c := startCluster(t)
	p := c.API[0]

	first := p.PID()
	p.Kill()
	require.Error(t, p.healthy(t.Context()))
	require.NoError(t, p.Resume())
	require.NoError(t, c.AwaitHealthy(t.Context()))
	require.NotEqual(t, first, p.PID())

	second := p.PID()
	require.NoError(t, p.Freeze())
	eventually(t, func() bool { return isSilent(t, p) }) // SIGSTOP takes a moment to reach every thread
	require.NoError(t, p.Resume())
	require.NoError(t, c.AwaitHealthy(t.Context()))
	require.Equal(t, second, p.PID())
}

func isSilent(t *testing.T, p *Process) bool {
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	return errors.Is(p.healthy(ctx), context.DeadlineExceeded)
}

func TestPortInUse(t *testing.T) {
	cfg := newConfig(t)
	listener, err := net.Listen("tcp", cfg.APIServices[0])
	require.NoError(t, err)
	defer listener.Close() // for this test only

	_, err = Start(t.Context(), cfg)
	require.ErrorContains(t, err, "cannot listen on "+cfg.APIServices[0])
}

func TestChapterThatDoesNotBuild(t *testing.T) {
	cfg := newConfig(t)
	cfg.Chapter = t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(cfg.Chapter, "go.mod"), []byte("module broken\n"), 0o644))
	code := []byte("package main\nfunc main() { x }\n")
	require.NoError(t, os.WriteFile(filepath.Join(cfg.Chapter, "main.go"), code, 0o644))
	t.Setenv("GOWORK", "off")

	_, err := Start(t.Context(), cfg)
	require.ErrorContains(t, err, "undefined: x")
}

func TestServiceThatExits(t *testing.T) {
	cfg := newConfig(t)
	cfg.Env = []string{"DEBUG_ADDRESS=nonsense"}
	_, err := Start(t.Context(), cfg)
	require.ErrorContains(t, err, "it exited")
	require.ErrorContains(t, err, `DEBUG_ADDRESS="nonsense"`)
}

// TestLastMessage checks that a service that panics at its start is not explained by the last line
// of its stack, and that an older panic explains nothing.
func TestLastMessage(t *testing.T) {
	const crash = "panic: nil\n\ngoroutine 1:\n\tmain.go:3"
	p := &Process{logFile: filepath.Join(t.TempDir(), "log")}

	require.NoError(t, os.WriteFile(p.logFile, []byte(crash+"\n"), 0o600))
	require.Equal(t, crash, p.lastMessage())

	require.NoError(t, os.WriteFile(p.logFile, []byte(crash+"\ntime=1 msg=later\n"), 0o600))
	require.Equal(t, "time=1 msg=later", p.lastMessage())
}

func TestWriteLogs(t *testing.T) {
	c := startCluster(t)
	var logs bytes.Buffer
	c.WriteLogs(&logs)
	require.Contains(t, logs.String(), "listening")
	require.True(t, strings.HasPrefix(logs.String(), "--- server ("+c.API[0].Address))
}

func TestPortsAreReservedOnce(t *testing.T) {
	taken := map[string]bool{}
	for range 2 {
		ports, err := ReservePorts()
		require.NoError(t, err)
		defer ports.Release() //nolint:errcheck // they are also released at the end of the process

		addresses, err := ports.Take(blockSize + 1) // more than one block has
		require.NoError(t, err)
		for _, address := range addresses {
			require.False(t, taken[address], address)
			taken[address] = true
		}
	}
}

// TestDebugAddress checks that a service still serves its debug address after a restart,
// and that Command leaves it out.
func TestDebugAddress(t *testing.T) {
	cfg := newConfig(t)
	ports, err := ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, ports.Release()) })
	cfg.DebugAddresses, err = ports.Take(1)
	require.NoError(t, err)

	c, err := Start(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Stop()) })
	p := c.API[0]
	eventually(t, func() bool { return listens(p.Debug) })

	p.Kill()
	require.NoError(t, p.Resume())
	require.NoError(t, c.AwaitHealthy(t.Context()))
	eventually(t, func() bool { return listens(p.Debug) })

	require.NotContains(t, p.Command(), "DEBUG_ADDRESS")
}

// TestCommand runs the output of Command in a shell.
func TestCommand(t *testing.T) {
	p := &Process{
		Env:     []string{"STORE_ROOT=/a reader's/$HOME", "ES_SERVER=http://localhost:9200"},
		program: "/usr/bin/env",
	}
	require.Contains(t, p.Command(), " ES_SERVER=http://localhost:9200 /usr/bin/env")

	out, err := exec.CommandContext(t.Context(), "sh", "-c", p.Command()).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "STORE_ROOT=/a reader's/$HOME\n")
}

// TestCommandShowsNoSecrets takes one secret from a file, and one from the environment.
func TestCommandShowsNoSecrets(t *testing.T) {
	t.Setenv("S3_ROOT_SECRET", "her-secret")
	dir := t.TempDir()
	key, err := OwnAccountsKey(dir)
	require.NoError(t, err)

	p := &Process{program: "/usr/bin/env"}
	cfg := Config{
		Chapter: "../../v12", Dir: dir, S3: []string{":9000"},
		AccountsKey: key, RootKey: "alice", RootSecret: "her-secret",
	}
	c := &Cluster{API: []*Process{p}, cfg: cfg}
	require.NoError(t, c.planS3())

	out, err := exec.CommandContext(t.Context(), "sh", "-c", p.Command()).Output()
	require.NoError(t, err)
	for _, secret := range []string{key, cfg.RootSecret} {
		require.NotContains(t, p.Command(), secret)
		require.Contains(t, string(out), "="+secret+"\n")
	}
}

// TestCommandShowsNoPasswords uses the reader's own servers.
// The scripts must still work in any terminal.
func TestCommandShowsNoPasswords(t *testing.T) {
	t.Setenv("RABBITMQ_SERVER", "amqp://me:hunter2@broker")
	t.Setenv("ES_SERVER", "me:hunter2@index:9200")
	settings := []string{"RABBITMQ_SERVER=amqp://me:hunter2@broker", "ES_SERVER=http://me:hunter2@index:9200"}

	p := &Process{Env: settings, program: "/usr/bin/env"}
	require.NotContains(t, p.Command(), "hunter2")
	out, err := exec.CommandContext(t.Context(), "sh", "-c", p.Command()).Output()
	require.NoError(t, err)

	c := &Cluster{cfg: Config{Env: settings}}
	for _, setting := range settings {
		require.Contains(t, string(out), setting+"\n")
		require.Contains(t, c.AdminCommand(), setting)
	}
}
