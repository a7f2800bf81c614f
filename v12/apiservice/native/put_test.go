package native

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/metrics"
)

// handlerWithoutServers returns a handler that cannot reach Elasticsearch, and has no blobs.
func handlerWithoutServers(t *testing.T) *Service {
	esClient, err := es.New(es.Config{URL: "127.0.0.1:1", Index: "x"}, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)

	leaseClient := leases.New(nil, nil, nil, esClient)
	store := objects.New(nil, esClient, leaseClient, objects.Config{})
	return &Service{Objects: store, Metadata: esClient, Leases: leaseClient}
}

// TestPutStopsAtAnError checks that put returns the error of a step, and does not go on.
func TestPutStopsAtAnError(t *testing.T) {
	h := handlerWithoutServers(t)
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodPut, "/objects/name", http.NoBody)

	// The request has no Digest.
	err := h.put(w, r)
	require.Error(t, err, "put ignores the error of ParsePut")
	require.Equal(t, http.StatusBadRequest, httpd.AsError(err).Status,
		"put returns %v instead of the error of ParsePut", err)

	// Now the request is valid, but the servers are down.
	r.Header.Set("Digest", "SHA-256="+hash.Of(nil).String())
	err = h.put(w, r)
	require.ErrorIs(t, err, es.ErrUnreachable, "put returns %v instead of the error of Elasticsearch", err)
	require.Empty(t, w.Header().Get("X-Object-Version"), "a PUT that has failed gets a version number")
}
