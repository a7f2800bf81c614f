package objects

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter5/apiservice/heartbeat"
	"gostore/chapter5/apiservice/locate"
	"gostore/chapter5/es"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// handlerWithoutServers returns a handler that can reach neither Elasticsearch nor the broker.
func handlerWithoutServers(t *testing.T) *handler {
	log := slog.New(slog.DiscardHandler)
	stats := metrics.New()

	brokerClient, err := rabbitmq.New("amqp://localhost", "", nil, stats, log) // never connects
	require.NoError(t, err)
	esClient, err := es.New(es.Config{URL: "127.0.0.1:1", Index: "x"}, stats, log)
	require.NoError(t, err)

	dataServices := heartbeat.NewMonitor(brokerClient)
	locator := locate.NewLocator(brokerClient, dataServices.Live, nil, stats.Locates(), log)
	return &handler{locator: locator, dataServices: dataServices, esClient: esClient}
}

// TestLocateWaitsForElasticsearch checks that a PUT waits for its check of Elasticsearch even if
// locating has failed, and that the error of Elasticsearch wins.
func TestLocateWaitsForElasticsearch(t *testing.T) {
	h := handlerWithoutServers(t)

	_, err := h.locateShards(t.Context(), hash.Of(nil))

	require.ErrorIs(t, err, es.ErrUnreachable, "the error is %v instead of that of Elasticsearch", err)
}

// TestPutStopsAtAnError checks that put returns the errors of the steps before the body, and does
// not go on.
func TestPutStopsAtAnError(t *testing.T) {
	h := handlerWithoutServers(t)
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodPut, "/objects/name", strings.NewReader("body"))

	// The request has no Digest.
	err := h.put(w, r)
	require.Error(t, err, "put ignores the error of parsePut")
	require.Equal(t, http.StatusBadRequest, httpd.AsError(err).Status,
		"put returns %v instead of the error of parsePut", err)

	// Now the request is valid, but the servers are down.
	r.Header.Set("Digest", "SHA-256="+hash.Of([]byte("body")).String())
	err = h.put(w, r)
	require.ErrorIs(t, err, es.ErrUnreachable, "put returns %v instead of the error of Elasticsearch", err)
	require.Empty(t, w.Header().Get("X-Object-Version"), "a PUT that has failed gets a version number")
}
