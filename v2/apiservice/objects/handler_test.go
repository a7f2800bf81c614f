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
	"gostore/common/embedded/broker"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// The data services of these tests. Only holderAddress replies to a search.
const (
	holderAddress = "holder:1" // 10 bytes are free
	largeAddress  = "large:1"  // 1000 bytes are free
	largerAddress = "larger:1" // 2000 bytes are free
)

const (
	storedName = "a/b %41" // the only object of the holder
	storedPath = "/objects/a%2Fb%20%2541"
	silentName = "silent" // a search for this name gets no reply
)

var errIncomplete = httpd.Unavailable("some data services are not known yet")

// TestFind checks that a GET gets 404 only if it is certain that no data service has the object.
func TestFind(t *testing.T) {
	f := newFixture(t)

	tests := []struct {
		when   string
		path   string
		faults faults
		want   int
	}{
		{when: "a data service has the object", path: storedPath, want: http.StatusOK},
		{
			when:   "a data service has the object, and others are unknown",
			path:   storedPath,
			faults: faults{listIncomplete: true},
			want:   http.StatusOK,
		},
		{when: "all data services say no", path: "/objects/new", want: http.StatusNotFound},
		{
			when:   "Find returns an error: the broker is down",
			path:   storedPath,
			faults: faults{brokerDown: true},
			want:   http.StatusServiceUnavailable,
		},
		{
			when:   "Find returns an error: data services are unknown",
			path:   "/objects/new",
			faults: faults{listIncomplete: true},
			want:   http.StatusServiceUnavailable,
		},
		{when: "nameOf returns an error", path: "/objects/%00", want: http.StatusBadRequest},
		{when: "nameOf returns an error", path: "/objects/" + strings.Repeat("n", 300), want: http.StatusBadRequest},
	}
	for _, test := range tests {
		h := f.newHandler(test.faults)
		name, holder, err := h.findObject(newGet(t.Context(), test.path))

		status := statusOf(err)
		require.Equal(t, test.want, status, "a GET gets %d instead of %d when %s", status, test.want, test.when)
		if status == http.StatusOK {
			require.Equal(t, storedName, name, "findObject does not return the name that nameOf returns")
			require.Equal(t, holderAddress, holder, "findObject does not return the data service that has the object")
		}
	}

	h := f.newHandler(faults{listIncomplete: true})
	_, _, err := h.findObject(newGet(t.Context(), "/objects/new"))
	require.ErrorIs(t, err, errIncomplete,
		"findObject does not return the error of Find, so the client is not told the cause")
}

// TestSilentHolder has a data service that is alive but does not reply. It may have the object, so
// a GET must get 503, not 404.
func TestSilentHolder(t *testing.T) {
	f := newFixture(t)

	// Only the request has a fake clock, so its timeouts take no time.
	synctest.Test(t, func(t *testing.T) {
		h := f.newHandler(faults{})
		_, _, err := h.findObject(newGet(t.Context(), "/objects/"+silentName))

		require.True(t, httpd.IsUnavailable(err), "the error is not a 503, although a data service is silent: %v", err)
		require.Positive(t, httpd.AsError(err).RetryAfter, "the 503 has no Retry-After: use httpd.Unavailable")
		require.Greater(t, h.searches, 1, "findObject asks a silent data service only once: use Find, not Locate")
	})
}

// TestSearchEndsWithRequest checks that findObject and chooseTargets stop waiting for replies when
// the client has left.
func TestSearchEndsWithRequest(t *testing.T) {
	f := newFixture(t)

	// Only the time matters, not the results.
	searches := map[string]func(context.Context, *countingHandler){
		"findObject": func(ctx context.Context, h *countingHandler) {
			_, _, _ = h.findObject(newGet(ctx, "/objects/"+silentName))
		},
		"chooseTargets": func(ctx context.Context, h *countingHandler) {
			_, _ = h.chooseTargets(ctx, silentName, 1)
		},
	}
	for function, search := range searches {
		synctest.Test(t, func(t *testing.T) {
			h := f.newHandler(faults{})
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()

			start := time.Now()
			search(ctx, h)
			require.LessOrEqual(t, time.Since(start), time.Millisecond,
				"%s does not pass the context of the request to Find", function)
		})
	}
}

// TestTargets checks where a PUT may go: only to the holder if there is one, otherwise to all that
// have space, and nowhere if the search fails.
func TestTargets(t *testing.T) {
	f := newFixture(t)
	f.sendHeartbeats(t)

	tests := []struct {
		when   string
		name   string
		size   int64
		faults faults
		want   []string // nil: a 503
	}{
		{when: "a data service has the name", name: storedName, size: 100, want: []string{holderAddress}},
		{
			when:   "a data service has the name, so that the error of Choose does not matter",
			name:   storedName,
			size:   1,
			faults: faults{listIncomplete: true, monitorUnready: true},
			want:   []string{holderAddress},
		},
		{
			when: "the name is new and two data services have space",
			name: "new",
			size: 100,
			want: []string{largeAddress, largerAddress},
		},
		{
			when: "the name is new and one data service has space",
			name: "new",
			size: 1500,
			want: []string{largerAddress},
		},
		{
			when: "the size is unknown",
			name: "new",
			size: -1,
			want: []string{holderAddress, largeAddress, largerAddress},
		},
		{
			when:   "Find returns an error: the broker is down",
			name:   storedName,
			size:   100,
			faults: faults{brokerDown: true},
		},
		{
			when:   "Find returns an error: data services are unknown",
			name:   "new",
			size:   100,
			faults: faults{listIncomplete: true},
		},
		{when: "Choose returns an error", name: "new", size: 100, faults: faults{monitorUnready: true}},
	}
	for _, test := range tests {
		h := f.newHandler(test.faults)
		targets, err := h.chooseTargets(t.Context(), test.name, test.size)

		if test.want == nil {
			require.True(t, httpd.IsUnavailable(err), "a PUT gets %d instead of 503 when %s", statusOf(err), test.when)
			continue
		}
		require.NoError(t, err, "chooseTargets returns an error when %s", test.when)
		require.ElementsMatch(t, test.want, targets,
			"the targets are %v instead of %v when %s", targets, test.want, test.when)
	}

	requireNewNameAfterSilence(t, f)
}

// requireNewNameAfterSilence checks that a name counts as new if a search for it gets no reply.
func requireNewNameAfterSilence(t *testing.T, f *fixture) {
	connectedAt, err := f.onlineClient.ListeningSince()
	require.NoError(t, err)

	synctest.Test(t, func(t *testing.T) {
		// Move the fake clock to a time when the monitor is ready, and no heartbeat has expired.
		time.Sleep(time.Until(connectedAt) + 1600*time.Millisecond)

		h := f.newHandler(faults{})
		targets, err := h.chooseTargets(t.Context(), silentName, 100)

		require.NoError(t, err, "one silent data service stops all PUTs of new names")
		require.ElementsMatch(t, []string{largeAddress, largerAddress}, targets,
			"a name that no data service has reported does not count as new")
		require.Greater(t, h.searches, 1, "chooseTargets asks a silent data service only once: use Find, not Locate")
	})
}

// fixture has two clients of the broker, each with its monitor.
type fixture struct {
	onlineClient  *rabbitmq.Client
	onlineMonitor *heartbeat.Monitor

	offlineClient  *rabbitmq.Client // never connects
	offlineMonitor *heartbeat.Monitor
}

// newFixture starts a broker, and waits until the online client has connected to it.
func newFixture(t *testing.T) *fixture {
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)

	f := &fixture{}
	f.onlineClient = newBrokerClient(t, server.URL())
	f.onlineMonitor = heartbeat.NewMonitor(f.onlineClient)
	f.onlineClient.Subscribe("dataServers", f.replyAsHolder)

	f.offlineClient = newBrokerClient(t, server.URL())
	f.offlineMonitor = heartbeat.NewMonitor(f.offlineClient)

	var running sync.WaitGroup
	running.Go(func() { f.onlineClient.Run(t.Context()) })
	t.Cleanup(func() {
		running.Wait()
		require.NoError(t, server.Close())
	})

	isConnected := func() bool { return f.onlineClient.Ready() == nil }
	require.Eventually(t, isConnected, time.Minute, time.Millisecond, "the client does not connect to the broker")
	return f
}

func newBrokerClient(t *testing.T, url string) *rabbitmq.Client {
	brokerClient, err := rabbitmq.New(url, "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	return brokerClient
}

// replyAsHolder replies to a search like a data service that has only storedName.
func (f *fixture) replyAsHolder(ctx context.Context, search rabbitmq.Message) {
	name := string(search.Body)
	if name == silentName {
		return
	}

	reply := fmt.Sprintf(`{"address":%q,"found":%t}`, holderAddress, name == storedName)
	_ = f.onlineClient.Reply(ctx, search, []byte(reply)) // if this fails, the search times out
}

// sendHeartbeats sends heartbeats until the online monitor knows all three data services.
func (f *fixture) sendHeartbeats(t *testing.T) {
	beats := []string{holderAddress + " 10", largeAddress + " 1000", largerAddress + " 2000"}

	require.Eventually(t, func() bool {
		for _, beat := range beats {
			_ = f.onlineClient.Broadcast(t.Context(), "apiServers", []byte(beat)) // the next round retries
		}

		live, err := f.onlineMonitor.Live()
		return err == nil && len(live) == len(beats)
	}, time.Minute, 20*time.Millisecond, "the monitor does not list all three data services")
}

// faults says what goes wrong for a handler. With the zero value, everything works.
type faults struct {
	brokerDown     bool // the locator cannot send its search
	listIncomplete bool // the locator gets errIncomplete with its list of data services
	monitorUnready bool // Choose returns an error
}

// countingHandler is a handler that counts how often its locator searches.
type countingHandler struct {
	handler
	searches int
}

// newHandler returns a handler whose locator expects a reply from holderAddress.
func (f *fixture) newHandler(faults faults) *countingHandler {
	h := &countingHandler{}

	h.dataServices = f.onlineMonitor
	if faults.monitorUnready {
		h.dataServices = f.offlineMonitor
	}

	brokerClient := f.onlineClient
	if faults.brokerDown {
		brokerClient = f.offlineClient
	}

	// The locator asks for the live data services once per search.
	live := func() ([]string, error) {
		h.searches++
		if faults.listIncomplete {
			return []string{holderAddress}, errIncomplete
		}
		return []string{holderAddress}, nil
	}
	h.locator = locate.NewLocator(brokerClient, live, metrics.New().Locates(), slog.New(slog.DiscardHandler))
	return h
}

func newGet(ctx context.Context, path string) *http.Request {
	return httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
}

// statusOf returns the status that a client gets if the handler returns err.
func statusOf(err error) int {
	if err == nil {
		return http.StatusOK
	}
	return httpd.AsError(err).Status
}
