package native

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/blobs"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/blobs/locate"
	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/members"
	"gostore/chapter12/es"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// handlerWithoutServers returns a handler that can reach neither Elasticsearch nor the broker.
func handlerWithoutServers(t *testing.T) *Service {
	log := slog.New(slog.DiscardHandler)
	stats := metrics.New()

	brokerClient, err := rabbitmq.New("amqp://localhost", "", nil, stats, log) // never connects
	require.NoError(t, err)
	esClient, err := es.New(es.Config{URL: "127.0.0.1:1", Index: "x"}, stats, log)
	require.NoError(t, err)

	dataServices := members.New(heartbeat.NewMonitor(brokerClient), nil, nil, log)
	locator := locate.NewLocator(brokerClient, dataServices, nil, stats.Locates(), log)
	blobStore := blobs.New(locator, dataServices, nil, nil, nil)
	leaseClient := leases.New(locator, dataServices.Live, nil, esClient)
	store := objects.New(blobStore, esClient, leaseClient, objects.Config{})
	return &Service{Objects: store, Metadata: esClient, Leases: leaseClient}
}

// TestPutStopsAtAnError checks that put returns the errors of the steps before the body, and does
// not go on.
func TestPutStopsAtAnError(t *testing.T) {
	h := handlerWithoutServers(t)
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodPut, "/objects/name", strings.NewReader("body"))

	// The request has no Digest.
	err := h.put(w, r)
	require.Error(t, err, "put ignores the error of ParsePut")
	require.Equal(t, http.StatusBadRequest, httpd.AsError(err).Status,
		"put returns %v instead of the error of ParsePut", err)

	// Now the request is valid, but the servers are down.
	r.Header.Set("Digest", "SHA-256="+hash.Of([]byte("body")).String())
	r.ContentLength = objects.MaxSmall + 1 // a small body is read first
	err = h.put(w, r)
	require.ErrorIs(t, err, es.ErrUnreachable, "put returns %v instead of the error of Elasticsearch", err)
	require.Empty(t, w.Header().Get("X-Object-Version"), "a PUT that has failed gets a version number")
}
