package objects

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter4/apiservice/locate"
	"gostore/common/embedded/broker"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// holderAddress is the only data service of these tests.
const holderAddress = "holder:1"

func storedHash() hash.Hash  { return hash.Of([]byte("the only blob of the holder")) }
func silentHash() hash.Hash  { return hash.Of([]byte("a search for this blob gets no reply")) }
func missingHash() hash.Hash { return hash.Of([]byte("no data service has this blob")) }

var errIncomplete = httpd.Unavailable("some data services are not known yet")

// TestFind checks that a GET gets 503 if no data service reports the blob. The metadata says that
// it exists.
func TestFind(t *testing.T) {
	f := newFixture(t)

	tests := []struct {
		when   string
		blob   hash.Hash
		faults faults
		want   int
	}{
		{when: "a data service has the object", blob: storedHash(), want: http.StatusOK},
		{
			when:   "a data service has the object, and others are unknown",
			blob:   storedHash(),
			faults: faults{listIncomplete: true},
			want:   http.StatusOK,
		},
		{when: "all data services say no", blob: missingHash(), want: http.StatusServiceUnavailable},
		{
			when:   "Find returns an error: the broker is down",
			blob:   storedHash(),
			faults: faults{brokerDown: true},
			want:   http.StatusServiceUnavailable,
		},
		{
			when:   "Find returns an error: data services are unknown",
			blob:   missingHash(),
			faults: faults{listIncomplete: true},
			want:   http.StatusServiceUnavailable,
		},
	}
	for _, test := range tests {
		h := f.newHandler(test.faults)
		holder, err := h.findHolder(t.Context(), test.blob)

		status := statusOf(err)
		require.Equal(t, test.want, status, "a GET gets %d instead of %d when %s", status, test.want, test.when)
		if status == http.StatusOK {
			require.Equal(t, holderAddress, holder, "findHolder does not return the data service that has the object")
		}
	}

	h := f.newHandler(faults{listIncomplete: true})
	_, err := h.findHolder(t.Context(), missingHash())
	require.ErrorIs(t, err, errIncomplete,
		"findHolder does not return the error of Find, so the client is not told the cause")
}

// TestSilentHolder has a data service that is alive but does not reply. It may have the object, so
// a GET must get 503, not 404.
func TestSilentHolder(t *testing.T) {
	f := newFixture(t)

	// Only the request has a fake clock, so its timeouts take no time.
	synctest.Test(t, func(t *testing.T) {
		h := f.newHandler(faults{})
		_, err := h.findHolder(t.Context(), silentHash())

		require.True(t, httpd.IsUnavailable(err), "the error is not a 503, although a data service is silent: %v", err)
		require.Positive(t, httpd.AsError(err).RetryAfter, "the 503 has no Retry-After: use httpd.Unavailable")
		require.Greater(t, h.searches, 1, "findHolder asks a silent data service only once: use Find, not Locate")
	})
}

// TestSearchEndsWithRequest checks that findHolder stops waiting for replies when the client has
// left.
func TestSearchEndsWithRequest(t *testing.T) {
	f := newFixture(t)

	synctest.Test(t, func(t *testing.T) {
		h := f.newHandler(faults{})
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()

		start := time.Now()
		_, _ = h.findHolder(ctx, silentHash()) // only the time matters
		require.LessOrEqual(t, time.Since(start), time.Millisecond,
			"findHolder does not pass the context of the request to Find")
	})
}

// fixture has two clients of the broker.
type fixture struct {
	onlineClient  *rabbitmq.Client
	offlineClient *rabbitmq.Client // never connects
}

// newFixture starts a broker, and waits until the online client has connected to it.
func newFixture(t *testing.T) *fixture {
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)

	f := &fixture{}
	f.onlineClient = newBrokerClient(t, server.URL())
	f.onlineClient.Subscribe("dataServers", f.replyAsHolder)

	f.offlineClient = newBrokerClient(t, server.URL())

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

// replyAsHolder replies to a search like a data service that has only storedHash.
func (f *fixture) replyAsHolder(ctx context.Context, search rabbitmq.Message) {
	name := string(search.Body)
	if name == silentHash().Hex() {
		return
	}

	reply := fmt.Sprintf(`{"address":%q,"found":%t}`, holderAddress, name == storedHash().Hex())
	_ = f.onlineClient.Reply(ctx, search, []byte(reply)) // if this fails, the search times out
}

// faults says what goes wrong for a handler. With the zero value, everything works.
type faults struct {
	brokerDown     bool // the locator cannot send its search
	listIncomplete bool // the locator gets errIncomplete with its list of data services
}

// countingHandler is a handler that counts how often its locator searches.
type countingHandler struct {
	handler
	searches int
}

// newHandler returns a handler whose locator expects a reply from holderAddress.
func (f *fixture) newHandler(faults faults) *countingHandler {
	h := &countingHandler{}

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

// statusOf returns the status that a client gets if the handler returns err.
func statusOf(err error) int {
	if err == nil {
		return http.StatusOK
	}
	return httpd.AsError(err).Status
}
