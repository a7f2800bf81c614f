package s3

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/metrics"
)

// newServiceWithoutMetadata returns a service whose Elasticsearch closes every connection instead
// of responding.
func newServiceWithoutMetadata(t *testing.T) *Service {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // unread bytes would reset the connection
		panic(http.ErrAbortHandler)
	}))
	t.Cleanup(server.Close)

	config := es.Config{URL: server.URL, Index: "metadata"}
	esClient, err := es.New(config, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(esClient.Close)

	return &Service{Metadata: esClient, buckets: &buckets.Store{Metadata: esClient}}
}

// TestFailedReauthorizationKeepsSettings checks that a request still knows its bucket after a
// failed read of the settings. A repeated CompleteMultipartUpload goes on after that error. If it
// took the bucket for deleted, it would remove the version that the first request has added.
func TestFailedReauthorizationKeepsSettings(t *testing.T) {
	service := newServiceWithoutMetadata(t)
	settings := buckets.Bucket{ID: "id", Created: time.Now()}
	r := &request{
		Request:  httptest.NewRequest(http.MethodPost, "/photos/cat", nil),
		bucket:   "photos",
		key:      "cat",
		settings: settings,
	}

	err := service.reauthorize(r)
	require.ErrorIs(t, err, es.ErrUnreachable)
	require.Equal(t, settings, r.settings, "the request has forgotten its bucket")
}
