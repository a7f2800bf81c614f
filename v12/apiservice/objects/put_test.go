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
	"gostore/common/hash"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// serviceWithoutServers returns a Service that can reach neither Elasticsearch nor the broker.
func serviceWithoutServers(t *testing.T) *Service {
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
	return New(blobStore, esClient, leaseClient, Config{SpoolDir: t.TempDir()})
}

// TestLocateWaitsForElasticsearch checks that a PUT waits for its check of Elasticsearch even if
// locating has failed, and that the error of Elasticsearch wins.
func TestLocateWaitsForElasticsearch(t *testing.T) {
	h := serviceWithoutServers(t)
	large := es.Metadata{Name: "large", Size: MaxSmall + 1, Hash: hash.Of([]byte("body")).String()}

	_, err := h.PutUnbuffered(t.Context(), large, strings.NewReader("body"), nil)

	require.ErrorIs(t, err, es.ErrUnreachable, "the error is %v instead of that of Elasticsearch", err)
}

// TestEmptyBodyWithOtherHash announces somebody else's hash for an empty body. If Put gets as far
// as the data services, it replaces the shards of the other object.
func TestEmptyBodyWithOtherHash(t *testing.T) {
	h := New(nil, nil, nil, Config{})

	version := es.Metadata{Name: "empty", Hash: hash.Of([]byte("victim")).String()}
	_, err := h.Put(t.Context(), version, http.NoBody, nil)
	require.ErrorIs(t, err, hash.ErrMismatch)
}

// TestShortSmallBody checks that Put refuses a small body that ends early. The rest of its buffer
// holds the bytes of an earlier object, and nothing checks the hash again.
func TestShortSmallBody(t *testing.T) {
	h := serviceWithoutServers(t)

	version := es.Metadata{Name: "short", Size: 5, Hash: hash.Of([]byte("hello")).String()}
	_, err := h.Put(t.Context(), version, strings.NewReader("hel"), nil)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
}
