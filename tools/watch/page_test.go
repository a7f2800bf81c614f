package watch

import (
	"context"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// openPage serves a page for chapter 1, the simplest.
func openPage(t *testing.T, servers stack.Servers) (*Page, *cluster.Cluster) {
	ci.Only(t) // it builds and starts a store
	t.Helper()
	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, ports.Release()) })
	addresses, err := ports.Take(2)
	require.NoError(t, err)
	chapter, err := filepath.Abs("../../v1")
	require.NoError(t, err)
	dir := t.TempDir()
	c, err := cluster.Start(t.Context(), cluster.Config{Chapter: chapter, Dir: dir, APIServices: addresses[:1],
		DebugAddresses: addresses[1:]})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Stop()) })
	page, err := Open(Config{
		Chapter: chapter, Logs: filepath.Join(dir, "log"), Port: 0, Cluster: c, Servers: servers,
		Started: func(*cluster.Process) {},
	})
	require.NoError(t, err)
	return page, c
}

func (p *Page) address() string { return strings.Split(p.URL(), "#")[0] }

// TestClosedPageCostsNothing checks that no goroutine is left after a browser has closed the page.
func TestClosedPageCostsNothing(t *testing.T) {
	page, _ := openPage(t, nil)
	before := goleak.IgnoreCurrent()
	socket := page.listen(t)
	require.Equal(t, alive, nextState(t.Context(), t, socket).Services[0].State)
	require.NoError(t, socket.CloseNow())
	goleak.VerifyNone(t, before)
	require.NoError(t, page.Close())
}

// TestCloseEndsStreams closes the page while a browser has it open. The stream must end, and the services must keep
// running.
func TestCloseEndsStreams(t *testing.T) {
	page, c := openPage(t, nil)
	socket := page.listen(t)
	nextState(t.Context(), t, socket)
	begun := time.Now()
	require.NoError(t, page.Close())
	require.Less(t, time.Since(begun), closeTimeout)
	for err := error(nil); err == nil; { // up to the end
		_, _, err = socket.Read(t.Context())
	}
	require.NoError(t, c.AwaitHealthy(t.Context()))
}

// servers is a stack.Servers that only records which servers are running.
type servers struct {
	stack.Servers
	running map[string]bool
}

func (s servers) set(name string, running bool) error { s.running[name] = running; return nil }

func (s servers) StopBroker(context.Context) error         { return s.set(broker, false) }
func (s servers) StartBroker(context.Context) error        { return s.set(broker, true) }
func (s servers) StopElasticsearch(context.Context) error  { return s.set(elasticsearch, false) }
func (s servers) StartElasticsearch(context.Context) error { return s.set(elasticsearch, true) }

// TestCloseStartsWhatThePageHasStopped checks that the page never stops a server for good.
func TestCloseStartsWhatThePageHasStopped(t *testing.T) {
	running := map[string]bool{broker: true, elasticsearch: true}
	page, _ := openPage(t, servers{running: running})
	for _, name := range []string{broker, elasticsearch} {
		require.Equal(t, http.StatusOK, page.post(t, "servers/"+name+"/stop"))
		require.False(t, running[name])
	}
	require.Equal(t, http.StatusOK, page.post(t, "servers/"+elasticsearch+"/start"))
	require.True(t, running[elasticsearch])
	require.NoError(t, page.Close())
	require.True(t, running[broker])
}

func (p *Page) post(t *testing.T, path string) (status int) {
	t.Helper()
	status, _ = p.send(t, path)
	return status
}

func (p *Page) send(t *testing.T, path string) (status int, body string) {
	t.Helper()
	answer := p.request(t, path)
	said, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	require.NoError(t, answer.Body.Close())
	return answer.StatusCode, string(said)
}

// request sends an action. The caller has to close the body.
func (p *Page) request(t *testing.T, path string) *http.Response {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, p.address()+path, nil)
	require.NoError(t, err)
	request.Header.Set("X-Token", p.token)
	answer, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	return answer
}

// TestActionsThatAreImpossible checks that the page refuses impossible actions, and that they change nothing.
func TestActionsThatAreImpossible(t *testing.T) {
	page, c := openPage(t, nil)
	for path, want := range map[string]int{
		"services/server/start":                  http.StatusConflict, // already running
		"services/server/dance":                  http.StatusNotFound,
		"services/stranger/kill":                 http.StatusNotFound,
		"servers/broker/stop":                    http.StatusConflict, // others may be using it
		"servers/stranger/stop":                  http.StatusNotFound,
		"services/server/files/nothing/delete":   http.StatusConflict,
		"services/server/files/..%2Flock/delete": http.StatusNotFound,
		"services/server/files/%2E%2E/corrupt":   http.StatusNotFound,
	} {
		require.Equal(t, want, page.post(t, path), path)
	}
	require.NoError(t, c.AwaitHealthy(t.Context()))
	require.FileExists(t, filepath.Join(c.API[0].Root, "lock"))
	require.NoError(t, page.Close())
}
