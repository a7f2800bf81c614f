package es

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
)

// overdue is a context whose deadline has passed, but whose timer has not fired yet, as on a busy machine.
type overdue struct{ context.Context }

func (overdue) Deadline() (time.Time, bool) { return time.Unix(1, 0), true }

// TestLateRequestReportsTheTimeout checks that Elasticsearch is not blamed for a request that was too late to be sent.
func TestLateRequestReportsTheTimeout(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the client may hang up
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer server.Close()

	c, err := New(Config{URL: server.URL, Index: "x"}, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer c.Close()

	ctx, cancel := context.WithTimeoutCause(t.Context(), 200*time.Millisecond, errAddTimeout)
	defer cancel()
	_, err = c.es.Index().Index("x").BodyString("{}").Do(overdue{ctx})
	require.ErrorIs(t, convertError("create", err), errAddTimeout)
}
