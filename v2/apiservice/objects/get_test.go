package objects

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter2/apiservice/heartbeat"
	"gostore/chapter2/apiservice/locate"
	databeat "gostore/chapter2/dataservice/heartbeat"
	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/tools/stack/broker"
)

// TestSilentHolder has a data service that sends heartbeats but does not reply. It may have the object, so a GET must
// get 503, not 404.
func TestSilentHolder(t *testing.T) {
	log, stats := slog.New(slog.DiscardHandler), metrics.New()
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	client, err := rabbitmq.New(server.URL(), "", nil, stats, log)
	require.NoError(t, err)
	monitor := heartbeat.NewMonitor(client).WithRollCall()
	var running sync.WaitGroup
	t.Cleanup(func() { running.Wait(); require.NoError(t, server.Close()) })
	running.Go(func() { client.Run(t.Context()) })
	free := func() (int64, error) { return 1, nil }
	running.Go(func() { databeat.Announce(t.Context(), client, "localhost:1", "ID", free, nil) })
	require.Eventually(t, func() bool { return monitor.Ready() == nil }, time.Minute, 10*time.Millisecond)

	h := &handler{locator: locate.NewLocator(client, monitor.Live, nil, stats.Locates(), log)}
	_, _, err = h.find(httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/objects/photo", nil))
	require.True(t, httpd.IsUnavailable(err), "the error is not a 503, although a data service is silent: %v", err)
}
