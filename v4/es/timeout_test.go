package es

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
	"gostore/common/metrics"
)

// alwaysTaken is an Elasticsearch in which another writer is always faster. Each response takes a
// while. After five minutes it refuses all requests, so that a writer without a timeout returns.
type alwaysTaken struct {
	started time.Time
}

func (a alwaysTaken) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-r.Context().Done():
		return nil, context.Cause(r.Context())
	case <-time.After(700 * time.Millisecond):
	}

	status := http.StatusNotFound
	body := `{"found":false}`
	switch {
	case time.Since(a.started) > 5*time.Minute:
		status = http.StatusForbidden
	case strings.HasSuffix(r.URL.Path, "/_search"):
		status = http.StatusOK
		body = `{"hits":{"hits":[]}}`
	case r.Method == http.MethodPut, strings.HasSuffix(r.URL.Path, "/_bulk"):
		status = http.StatusConflict
	}

	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body)), Request: r}, nil
}

// TestAddGivesUp lets Add lose every number. It must keep trying until the deadline of
// WithAddTimeout, and no longer.
func TestAddGivesUp(t *testing.T) {
	client, err := New(Config{URL: "127.0.0.1:1", Index: "x"}, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	client.storeID.Store("x") // as if it had opened its index

	synctest.Test(t, func(t *testing.T) {
		client.httpClient.Transport = alwaysTaken{started: time.Now()}
		client.httpClient.Timeout = 0

		limited, cancel := WithAddTimeout(t.Context())
		defer cancel()
		deadline, _ := limited.Deadline()

		_, err := client.Add(t.Context(), Metadata{Name: "x"})
		require.Less(t, time.Since(deadline), 5*time.Second,
			"Add keeps trying forever: use WithAddTimeout for all attempts")
		require.False(t, time.Now().Before(deadline),
			"Add gives up before its timeout, although it only lost to others")
		require.True(t, httpd.IsUnavailable(err),
			"Add returns %v instead of the 503 that Create returns at the timeout", err)
	})
}
