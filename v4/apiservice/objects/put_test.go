package objects

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter4/apiservice/heartbeat"
	"gostore/chapter4/apiservice/locate"
	"gostore/chapter4/es"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// withoutServers returns a handler that can reach neither Elasticsearch nor the broker.
func withoutServers(t *testing.T) *handler {
	log, stats := slog.New(slog.DiscardHandler), metrics.New()
	broker, err := rabbitmq.New("amqp://localhost", "", nil, stats, log)
	require.NoError(t, err)
	versions, err := es.New(es.Config{URL: "127.0.0.1:1", Index: "x"}, stats, log)
	require.NoError(t, err)
	monitor := heartbeat.NewMonitor(broker)
	return &handler{
		locator: locate.NewLocator(broker, monitor.Live, stats.Locates(), log), dataServices: monitor, versions: versions,
	}
}

// TestPutStopsAtAnError checks that put returns the errors of the steps before the body, and does not go on.
func TestPutStopsAtAnError(t *testing.T) {
	h, w := withoutServers(t), httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodPut, "/objects/name", strings.NewReader("body"))
	err := h.put(w, r)
	require.True(t, err != nil && httpd.AsError(err).Status == http.StatusBadRequest,
		"put returns %v instead of the error of parsePut", err)
	r.Header.Set("Digest", "SHA-256="+hash.Of([]byte("body")).String())
	err = h.put(w, r)
	require.ErrorIs(t, err, es.ErrUnreachable, "put returns %v instead of the error of ask", err)
	require.Empty(t, w.Header().Get("X-Object-Version"), "a PUT that has failed gets a version number")
}
