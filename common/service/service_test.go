package service

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"gostore/common/httpd"
	"gostore/common/metrics"
)

// timeout limits every wait for something that should happen immediately.
const timeout = 20 * time.Second

// TestMain turns this test program into a service if TEST_SERVICE names one, because only a process
// has signals and an exit code.
func TestMain(m *testing.M) {
	if os.Getenv("TEST_SERVICE") != "" {
		os.Args = append([]string{"example"}, strings.Fields(os.Getenv("TEST_ARGUMENTS"))...)
		flag.CommandLine = flag.NewFlagSet("example", flag.ExitOnError) // without the flags of go test
		flag.Bool("own", false, "a flag of this program")
		Main(readExample, runExample)
		return
	}
	goleak.VerifyTestMain(m)
}

func readExample(env *Env) (behavior string) {
	env.OptionalAddress("TEST_ADDRESS", "where to listen")
	env.Duration("TEST_AGE", time.Hour, "how old")
	env.Number("TEST_RATE", 5, 1, "how fast")
	env.Number("TEST_KEEP", 0, 1, "how many")
	return env.Required("TEST_SERVICE", "what to do")
}

func runExample(ctx context.Context, behavior string, _ *metrics.Set, log *slog.Logger) error {
	switch behavior {
	case "fails":
		return errors.Join(errors.New("one"), errors.New("two"))
	case "logs":
		log.Info("hello")
	case "waits", "hangs":
		fmt.Println("ready")
		<-ctx.Done()
		fmt.Println("stopping")
	}

	if behavior == "hangs" {
		time.Sleep(2 * timeout)
	}
	return nil
}

// The service "logs" would write a line, so these cases also show whether it has run.
func TestExit(t *testing.T) {
	for _, test := range []struct {
		service string
		setting string
		code    int
		stderr  string
	}{
		{service: "ends", setting: "TEST_ARGUMENTS=-own", code: 0},
		{service: "fails", setting: "TEST_ARGUMENTS=", code: 1,
			stderr: "error: one; two\n"},
		{service: "logs", setting: "TEST_RATE=0", code: 1,
			stderr: "error: TEST_RATE=\"0\" is not a whole number of at least 1\n"},
		{service: "logs", setting: "TEST_ARGUMENTS=-h", code: 0},
		{service: "logs", setting: "TEST_ARGUMENTS=--version", code: 0},
		{service: "logs", setting: "TEST_ARGUMENTS=--odd", code: 2,
			stderr: "error: flag provided but not defined: -odd: see example -help\n"},
		{service: "logs", setting: "TEST_ARGUMENTS=odd", code: 2,
			stderr: "error: unknown argument \"odd\": see example -help\n"},
		{service: "logs", setting: "TEST_ARGUMENTS=-version odd", code: 2,
			stderr: "error: unknown argument \"odd\": see example -help\n"},
	} {
		p := start(t, test.service, test.setting)
		require.Equal(t, test.code, p.wait(t), test)
		require.Equal(t, test.stderr, p.stderr.String())
	}
}

// -help shows defaults, and never the present values, which may be invalid or secret.
func TestHelp(t *testing.T) {
	p := start(t, "fails", "TEST_ARGUMENTS=-help", "TEST_AGE=secret")
	out, err := io.ReadAll(p.out)
	require.NoError(t, err)
	require.Zero(t, p.wait(t))

	for _, want := range []string{
		"TEST_SERVICE (required)", "TEST_AGE (default 1h0m0s)", "how old", "TEST_RATE (default 5)",
		"TEST_KEEP (optional)", "DEBUG_ADDRESS (optional)", "-own", "-version",
	} {
		require.Contains(t, string(out), want)
	}
	require.NotContains(t, string(out), "secret")
}

func TestTakenPortStopsTheStart(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close() // no client has connected

	for _, name := range []string{"TEST_ADDRESS", "DEBUG_ADDRESS"} {
		p := start(t, "logs", name+"="+taken.Addr().String())
		require.Equal(t, 1, p.wait(t))
		require.Regexp(t, "^error: "+name+"=.*address already in use\n$", p.stderr.String())
	}
}

func TestTwoNamesForOneAddress(t *testing.T) {
	address := freeAddress(t)
	byName := strings.Replace(address, "127.0.0.1", "localhost", 1)

	p := start(t, "logs", "TEST_ADDRESS="+address, "DEBUG_ADDRESS="+byName)
	require.Equal(t, 1, p.wait(t))
	require.Regexp(t, "^error: .*address already in use\n$", p.stderr.String())
}

func TestLogGoesToStandardError(t *testing.T) {
	p := start(t, "logs")
	require.Zero(t, p.wait(t))
	require.Contains(t, p.stderr.String(), "level=INFO msg=hello\n")
	require.Equal(t, 1, strings.Count(p.stderr.String(), "\n"))
}

// With -health, the program must not run the service, which would fail.
func TestHealth(t *testing.T) {
	serve := func(healthErr error) string {
		server := httptest.NewServer(httpd.Routes{"healthz": httpd.Health(func() error { return healthErr })})
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	healthy := serve(nil)
	unhealthy := serve(httpd.Unavailable("no broker"))

	tests := []struct {
		listen, advertise string
		code              int
		stderr            string
	}{
		{listen: healthy, code: 0},
		{listen: "0.0.0.0:1", advertise: healthy, code: 0},
		{listen: unhealthy, code: 1, stderr: "503 Service Unavailable: no broker\n"},
		{listen: freeAddress(t), code: 1, stderr: "connection refused\n"},
		{listen: "", code: 1, stderr: "error: not set in the environment: LISTEN_ADDRESS\n"},
	}

	for _, test := range tests {
		p := start(t, "fails", "TEST_ARGUMENTS=-health", "LISTEN_ADDRESS="+test.listen,
			"ADVERTISE_ADDRESS="+test.advertise)
		code := p.wait(t)

		stderr := p.stderr.String()
		require.Equal(t, test.code, code, stderr)
		require.True(t, strings.HasSuffix(stderr, test.stderr), stderr)
	}
}

func TestSignalEndsTheContext(t *testing.T) {
	for _, signal := range []os.Signal{syscall.SIGTERM, os.Interrupt} {
		p := start(t, "waits")
		p.requirePrints(t, "ready")
		require.NoError(t, p.cmd.Process.Signal(signal))
		p.requirePrints(t, "stopping")
		require.Zero(t, p.wait(t), signal)
	}
}

func TestSecondSignalKills(t *testing.T) {
	p := start(t, "hangs")
	p.requirePrints(t, "ready")
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGTERM))
	p.requirePrints(t, "stopping")

	// Repeat the second signal, because one that comes too early may still be caught.
	require.Eventually(t, func() bool {
		err := p.cmd.Process.Signal(syscall.SIGTERM)
		return errors.Is(err, os.ErrProcessDone) || p.hasEnded()
	}, timeout/2, 5*time.Millisecond)
	p.wait(t)

	status := p.cmd.ProcessState.Sys().(syscall.WaitStatus)
	require.True(t, status.Signaled(), p.cmd.ProcessState)
	require.Equal(t, syscall.SIGTERM, status.Signal())
}

func TestDebugServesProfilesAndMetrics(t *testing.T) {
	address := freeAddress(t)
	p := start(t, "waits", "DEBUG_ADDRESS="+address)
	p.requirePrints(t, "ready")

	require.Equal(t, http.StatusOK, getStatus(t.Context(), address, "/debug/pprof/heap"))
	require.Equal(t, http.StatusOK, getStatus(t.Context(), address, "/metrics"))
	require.Equal(t, http.StatusNotFound, getStatus(t.Context(), address, "/"))
}

// A service may end before its debug server has started. That is not an error.
func TestDebugEndsWithTheService(t *testing.T) {
	p := start(t, "ends", "DEBUG_ADDRESS=localhost:0")
	require.Zero(t, p.wait(t))
	require.NotContains(t, p.stderr.String(), "error")
}

// A program that fails must stop its goroutines, although nothing has canceled its context.
func TestGroupStopCancelsAndWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hasEnded := false
		group := NewGroup(t.Context())
		group.Go(func(ctx context.Context) {
			<-ctx.Done()
			time.Sleep(time.Second)
			hasEnded = true
		})

		group.Stop()
		require.True(t, hasEnded)
	})
}

// freeAddress returns an address that was free a moment ago.
func freeAddress(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, listener.Close())
	return listener.Addr().String()
}

// getStatus sends a GET. It returns the status, or 0 if there is no response.
func getStatus(ctx context.Context, address, path string) int {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return 0
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close() // only the status is wanted
	return response.StatusCode
}

// process is this test program, run as a service.
type process struct {
	cmd    *exec.Cmd
	out    *bufio.Reader
	stderr bytes.Buffer // complete after wait
	ended  chan struct{}
}

// start runs this test program as a service. It kills the process at the end of the test, or after
// timeout.
func start(t *testing.T, service string, env ...string) *process {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	cmd := exec.CommandContext(ctx, os.Args[0])
	cmd.Env = append(os.Environ(), "TEST_SERVICE="+service)
	cmd.Env = append(cmd.Env, "GORACE=atexit_sleep_ms=0") // otherwise -race sleeps 1 s
	cmd.Env = append(cmd.Env, env...)

	outReader, outWriter := io.Pipe()
	p := &process{cmd: cmd, out: bufio.NewReader(outReader), ended: make(chan struct{})}
	cmd.Stdout = outWriter
	cmd.Stderr = &p.stderr

	require.NoError(t, cmd.Start())
	go func() {
		defer close(p.ended)
		_ = cmd.Wait()        // how it ended is in ProcessState
		_ = outWriter.Close() // never fails
	}()

	t.Cleanup(func() {
		cancel()
		_ = outReader.Close() // never fails
		<-p.ended
	})
	return p
}

func (p *process) requirePrints(t *testing.T, want string) {
	t.Helper()
	line, err := p.out.ReadString('\n')
	require.NoError(t, err)
	require.Equal(t, want+"\n", line)
}

func (p *process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// wait returns the exit code, or −1 if the process was killed.
func (p *process) wait(t *testing.T) int {
	t.Helper()
	_, err := io.Copy(io.Discard, p.out) // what is left, so that the process can end
	require.NoError(t, err)
	<-p.ended
	return p.cmd.ProcessState.ExitCode()
}
