package clients

import (
	"bytes"
	"context"
	"crypto/rand"
	"flag"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/gate"
	"gostore/tools/stack"
)

const (
	startTimeout = 5 * time.Minute // enough for a build without a cache and for containers to start
	stopTimeout  = 30 * time.Second
	size         = 8_000_000
	half         = size / 2
	overhead     = 400_000 // bytes: headers, and what a gate held back for a killed server
)

func TestMain(m *testing.M) {
	flag.Bool("server", false, `run each store as the one process "gostore server"`)
	flag.Duration("soak", 0, "how long the clients of TestSoak write and delete")
	m.Run()
}

func isServer() bool { return flag.Lookup("server").Value.String() == "true" }

// needPrograms skips a test that kills single services, or reads the servers, with -server.
func needPrograms(t *testing.T) {
	t.Helper()
	if isServer() {
		t.Skip(`left out: "gostore server" is one process`)
	}
}

// store is a running store. Clients reach it through a gate, which is also a load balancer.
type store struct {
	*cluster.Cluster
	servers stack.Servers
	gate    *gate.Gate
}

// start runs a chapter until the end of the test.
func start(t *testing.T, chapter string) *store {
	return startWith(t, chapter, func(*cluster.Config, *cluster.Ports) {})
}

// startWith is like start, but lets change modify the configuration and take more ports.
func startWith(t *testing.T, chapter string, change func(*cluster.Config, *cluster.Ports)) *store {
	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	servers := acquireServers(ctx, t)
	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, ports.Release()) })
	addresses, err := ports.Take(10)
	require.NoError(t, err)
	cfg := cluster.Config{
		Chapter: chapter, Dir: t.TempDir(), DataServices: addresses[:6], APIServices: addresses[6:8], Servers: servers,
		Server: isServer(),
	}
	if cluster.HasS3(chapter) {
		cfg.S3 = addresses[8:]
	}
	change(&cfg, ports)
	c, err := cluster.Start(ctx, cfg)
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			c.WriteLogs(os.Stderr)
		}
		require.NoError(t, c.Stop())
	})
	return &store{Cluster: c, servers: servers}
}

// acquireServers returns RabbitMQ and Elasticsearch until the end of the test, or nil with -server.
func acquireServers(ctx context.Context, t *testing.T) stack.Servers {
	if isServer() {
		return nil
	}

	servers, err := stack.Acquire(ctx, stack.Request{Ways: stack.ForTests(), Log: func(line string) { t.Log(line) }})
	require.NoError(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
		defer cancel()
		require.NoError(t, servers.Close(ctx))
	})
	return servers
}

// newest returns the directory of the newest chapter.
func newest(t *testing.T) string {
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	chapter, err := step.Newest(root)
	require.NoError(t, err)
	return filepath.Join(root, chapter)
}

// behindGate returns the store with a gate for this test only.
func (s *store) behindGate(t *testing.T) *store {
	return &store{s.Cluster, s.servers, gate.New(t, s.API[0].Address, s.API[1].Address)}
}

func (s *store) url(name string) string { return "http://" + s.gate.Address + "/objects/" + name }

// awaitStall waits until half of an object has passed the gate.
func (s *store) awaitStall(t *testing.T) {
	require.Eventually(t, func() bool { _, n := s.gate.Traffic(); return n >= half }, time.Minute, 10*time.Millisecond)
}

// do sends a request directly to an API service.
func (s *store) do(t *testing.T, method, path string, body []byte) *http.Response {
	request, err := http.NewRequestWithContext(t.Context(), method, s.API[1].URL()+path, bytes.NewReader(body))
	require.NoError(t, err)
	request.Header.Set("Digest", digest(body))
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	t.Cleanup(func() { _ = response.Body.Close() }) // the test reads as much as it wants
	require.Equal(t, http.StatusOK, response.StatusCode)
	return response
}

func digest(body []byte) string { return "SHA-256=" + hash.Of(body).String() }

func newBody() []byte {
	body := make([]byte, size)
	_, _ = rand.Read(body) // never fails
	return body
}

// requireOnce checks that the object has this body and only one version.
func (s *store) requireOnce(t *testing.T, name string, body []byte) {
	t.Helper()
	got, err := io.ReadAll(s.do(t, http.MethodGet, "/objects/"+name, nil).Body)
	require.NoError(t, err)
	require.True(t, bytes.Equal(body, got))
	versions, err := io.ReadAll(s.do(t, http.MethodGet, "/versions/"+name, nil).Body)
	require.NoError(t, err)
	require.Equal(t, 1, bytes.Count(versions, []byte("\n")), "%s", versions)
}

func need(t *testing.T, tool string) {
	t.Helper()
	if _, err := exec.LookPath(tool); err != nil {
		ci.Missing(t, "%s is missing: on Debian, apt-get install curl wget aria2 python3-venv nodejs npm restic", tool)
	}
}
