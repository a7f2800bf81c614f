package objects

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter2/apiservice/heartbeat"
	"gostore/chapter2/apiservice/locate"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/tools/stack/broker"
)

// The data services of these tests. Only holder replies to a search: it has the object "a/b %41", and no other.
const (
	holder = "holder:1" // 10 bytes are free
	large  = "large:1"  // 1000
	larger = "larger:1" // 2000

	stored = "a/b %41"
	path   = "/objects/a%2Fb%20%2541"
)

// fixture has two clients of the broker, each with its monitor.
type fixture struct {
	up, down         *rabbitmq.Client // down never connects
	monitor, unready *heartbeat.Monitor
}

func newFixture(t *testing.T) *fixture {
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	newClient := func() *rabbitmq.Client {
		client, err := rabbitmq.New(server.URL(), "", nil, metrics.New(), slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		return client
	}
	f := &fixture{up: newClient(), down: newClient()}
	f.monitor, f.unready = heartbeat.NewMonitor(f.up), heartbeat.NewMonitor(f.down)
	f.up.Subscribe("dataServers", func(ctx context.Context, m rabbitmq.Message) {
		if name := string(m.Body); name != "silent" {
			_ = f.up.Reply(ctx, m, fmt.Appendf(nil, `{"address":%q,"found":%t}`, holder, name == stored)) // or a timeout
		}
	})
	var running sync.WaitGroup
	t.Cleanup(func() { running.Wait(); require.NoError(t, server.Close()) })
	running.Go(func() { f.up.Run(t.Context()) })
	require.Eventually(t, func() bool { return f.up.Ready() == nil }, time.Minute, time.Millisecond)
	return f
}

// hearAll sends heartbeats until the monitor knows all three data services.
func (f *fixture) hearAll(t *testing.T) {
	require.Eventually(t, func() bool {
		for _, beat := range []string{holder + " 10", large + " 1000", larger + " 2000"} {
			_ = f.up.Broadcast(t.Context(), "apiServers", []byte(beat)) // or the next time
		}
		live, err := f.monitor.Live()
		return err == nil && len(live) == 3
	}, time.Minute, 20*time.Millisecond)
}

// handler returns a handler whose locator waits for holder. incomplete is the error for an incomplete list of data
// services. searches counts the searches.
func (f *fixture) handler(client *rabbitmq.Client, incomplete error) (h *handler, searches *int) {
	searches = new(0)
	live := func() ([]string, error) { *searches++; return []string{holder}, incomplete }
	locator := locate.NewLocator(client, live, metrics.New().Locates(), slog.New(slog.DiscardHandler))
	return &handler{locator: locator, dataServices: f.monitor}, searches
}

// find returns what h.find returns for a GET, with a status instead of the error.
func find(ctx context.Context, h *handler, path string) (name, address string, status int) {
	name, address, err := h.find(httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
	return name, address, statusOf(err)
}

func statusOf(err error) int {
	if err == nil {
		return http.StatusOK
	}
	return httpd.AsError(err).Status
}

// TestFind checks that a GET gets 404 only if it is certain that no data service has the object.
func TestFind(t *testing.T) {
	f, incomplete := newFixture(t), httpd.Unavailable("some data services are not known yet")
	for _, test := range []struct {
		when, path string
		client     *rabbitmq.Client
		incomplete error
		status     int
	}{
		{"a data service has the object", path, f.up, nil, http.StatusOK},
		{"a data service has the object, and others are unknown", path, f.up, incomplete, http.StatusOK},
		{"all data services say no", "/objects/new", f.up, nil, http.StatusNotFound},
		{"Find returns an error: the broker is down", path, f.down, nil, http.StatusServiceUnavailable},
		{"Find returns an error: data services are unknown", "/objects/new", f.up, incomplete, http.StatusServiceUnavailable},
		{"nameOf returns an error", "/objects/%00", f.up, nil, http.StatusBadRequest},
		{"nameOf returns an error", "/objects/" + strings.Repeat("n", 300), f.up, nil, http.StatusBadRequest},
	} {
		h, _ := f.handler(test.client, test.incomplete)
		name, address, status := find(t.Context(), h, test.path)
		require.Equal(t, test.status, status, "a GET gets %d instead of %d when %s", status, test.status, test.when)
		if status == http.StatusOK {
			require.Equal(t, stored, name, "find does not return the name that nameOf returns")
			require.Equal(t, holder, address, "find does not return the data service that has the object")
		}
	}
	h, _ := f.handler(f.up, incomplete)
	_, _, err := h.find(httptest.NewRequest(http.MethodGet, "/objects/new", nil))
	require.ErrorIs(t, err, incomplete, "find does not return the error of Find, so the client is not told the cause")
}

// TestSilentHolder has a data service that is alive but does not reply. It may have the object, so a GET must
// get 503, not 404.
func TestSilentHolder(t *testing.T) {
	f := newFixture(t)
	synctest.Test(t, func(t *testing.T) { // only the request has a fake clock, so its timeouts take no time
		h, searches := f.handler(f.up, nil)
		_, _, err := h.find(httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/objects/silent", nil))
		require.True(t, httpd.IsUnavailable(err), "the error is not a 503, although a data service is silent: %v", err)
		require.Positive(t, httpd.AsError(err).RetryAfter, "the 503 has no Retry-After: use httpd.Unavailable")
		require.Greater(t, *searches, 1, "find asks a silent data service only once: use Find, not Locate")
	})
}

// TestSearchEndsWithRequest checks that find and targets stop waiting for replies when the client has left.
func TestSearchEndsWithRequest(t *testing.T) {
	f := newFixture(t)
	for function, search := range map[string]func(context.Context, *handler){
		"find":    func(ctx context.Context, h *handler) { find(ctx, h, "/objects/silent") },
		"targets": func(ctx context.Context, h *handler) { _, _ = h.targets(ctx, "silent", 1) }, // only the time matters
	} {
		synctest.Test(t, func(t *testing.T) {
			h, _ := f.handler(f.up, nil)
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			start := time.Now()
			search(ctx, h)
			require.LessOrEqual(t, time.Since(start), time.Millisecond,
				"%s does not pass the context of the request to Find", function)
		})
	}
}

// TestTargets checks where a PUT may go: only to the holder if there is one, otherwise to all that have space, and
// nowhere if the search fails.
func TestTargets(t *testing.T) {
	f, incomplete := newFixture(t), httpd.Unavailable("some data services are not known yet")
	f.hearAll(t)
	for _, test := range []struct {
		when, name string
		size       int64
		client     *rabbitmq.Client
		incomplete error
		monitor    *heartbeat.Monitor
		want       []string // nil: a 503
	}{
		{"a data service has the name", stored, 100, f.up, nil, f.monitor, []string{holder}},
		{"a data service has the name, and others are unknown", stored, 1, f.up, incomplete, f.unready, []string{holder}},
		{"the name is new and two data services have space", "new", 100, f.up, nil, f.monitor, []string{large, larger}},
		{"the name is new and one data service has space", "new", 1500, f.up, nil, f.monitor, []string{larger}},
		{"the size is unknown", "new", -1, f.up, nil, f.monitor, []string{holder, large, larger}},
		{"Find returns an error: the broker is down", stored, 100, f.down, nil, f.monitor, nil},
		{"Find returns an error: data services are unknown", "new", 100, f.up, incomplete, f.monitor, nil},
		{"Choose returns an error", "new", 100, f.up, nil, f.unready, nil},
	} {
		h, _ := f.handler(test.client, test.incomplete)
		h.dataServices = test.monitor
		targets, err := h.targets(t.Context(), test.name, test.size)
		if test.want == nil {
			require.True(t, httpd.IsUnavailable(err), "a PUT gets %d instead of 503 when %s", statusOf(err), test.when)
			continue
		}
		require.NoError(t, err, "targets returns an error when %s", test.when)
		require.ElementsMatch(t, test.want, targets,
			"the targets are %v instead of %v when %s", targets, test.want, test.when)
	}

	connected, err := f.up.Since()
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(connected) + 1600*time.Millisecond) // the monitor is ready, and forgets nobody yet
		h, searches := f.handler(f.up, nil)
		targets, err := h.targets(t.Context(), "silent", 100)
		require.NoError(t, err, "one silent data service stops all PUTs of new names")
		require.ElementsMatch(t, []string{large, larger}, targets, "a name that nobody has claimed does not count as new")
		require.Greater(t, *searches, 1, "targets asks a silent data service only once: use Find, not Locate")
	})
}
