package objects

import (
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/blobs/locate"
	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/members"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/hash"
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
	return New(blobStore, esClient, leaseClient, Config{})
}

// TestLocateWaitsForElasticsearch checks that a PUT waits for its check of Elasticsearch even if
// locating has failed, and that the error of Elasticsearch wins.
func TestLocateWaitsForElasticsearch(t *testing.T) {
	h := handlerWithoutServers(t)

	_, err := h.locateShards(t.Context(), rs.NewBlob(0, hash.Of(nil)))

	require.ErrorIs(t, err, es.ErrUnreachable, "the error is %v instead of that of Elasticsearch", err)
}

// TestEmptyBodyWithOtherHash announces somebody else's hash for an empty body. If Put gets as far
// as the data services, it replaces the shards of the other object.
func TestEmptyBodyWithOtherHash(t *testing.T) {
	var h Service

	_, err := h.Put(t.Context(), es.Metadata{Name: "empty"}, hash.Of([]byte("victim")), http.NoBody, nil)
	require.ErrorIs(t, err, hash.ErrMismatch)
}

// TestShortSmallBody checks that Put refuses a small body that ends early. The rest of its buffer
// holds the bytes of an earlier object, and nothing checks the hash again.
func TestShortSmallBody(t *testing.T) {
	unreachable := es.Config{URL: "http://127.0.0.1:1", Index: "metadata"} // Put must not get that far
	esClient, err := es.New(unreachable, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer esClient.Close()
	h := New(nil, esClient, nil, Config{})

	version := es.Metadata{Name: "short", Size: 5}
	_, err = h.Put(t.Context(), version, hash.Of([]byte("hello")), strings.NewReader("hel"), nil)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
}
