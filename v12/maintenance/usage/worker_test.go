package usage

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/tenants/quota"
	"gostore/common/embedded/elastic"
	"gostore/common/hash"
	"gostore/common/metrics"
	"gostore/common/service"
	"gostore/tools/bubble"
	"gostore/tools/memnet"
)

// startWorker returns a running worker with an index in memory, which is polled every two seconds.
func startWorker(t *testing.T) *Worker {
	network := memnet.New()
	host := network.NewHost()
	t.Cleanup(host.Close)

	listener, err := host.Listen("tcp", network.NewAddress())
	require.NoError(t, err)
	server, err := elastic.Serve(listener, t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })

	log := slog.New(slog.DiscardHandler)
	metadata, err := es.New(es.Config{URL: server.URL(), Index: "metadata", Network: host.Network()}, metrics.New(), log)
	require.NoError(t, err)
	t.Cleanup(metadata.Close)
	w := NewWorker(metadata, time.Hour, log)

	background := service.NewGroup(t.Context())
	t.Cleanup(background.Stop)
	background.Go(w.Run)
	background.Go(func(ctx context.Context) {
		for ctx.Err() == nil {
			state, _ := metadata.Indices().State(ctx) // fails only when the test ends
			w.Follow(ctx, state, time.Now().Add(time.Second))
			task.Sleep(ctx, 2*time.Second)
		}
	})
	return w
}

// lastCount returns when the last count began.
func (w *Worker) lastCount() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.count.Began
}

// TestWorkerFollowsChanges fails if a new quota or a write waits for the pause of an idle store, or
// if such a store counts all the time, or so rarely that the API services distrust the count.
func TestWorkerFollowsChanges(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		w := startWorker(t)
		time.Sleep(3 * maxPause)

		require.NoError(t, quota.ChangeLimits(t.Context(), w.metadata, func(limits quota.Limits) error {
			limits["one"] = 100
			return nil
		}))
		time.Sleep(3 * time.Second)
		require.Equal(t, map[string]metrics.Quota{"one": {Limit: 100}}, w.Latest())

		time.Sleep(2 * maxPause)
		counts := map[time.Time]bool{}
		for range 4 * restPause / time.Second {
			time.Sleep(time.Second)
			require.Less(t, time.Since(w.lastCount()), quota.MaxCountAge)
			counts[w.lastCount()] = true
		}
		require.LessOrEqual(t, len(counts), 5)

		time.Sleep(time.Until(w.lastCount().Add(restPause + maxPause)))
		version := es.Metadata{Name: "one/key", Version: 1, Size: 7, Hash: hash.Of([]byte("content")).String()}
		require.NoError(t, w.metadata.Create(t.Context(), version))
		time.Sleep(3 * time.Second)
		require.EqualValues(t, 7, w.Latest()["one"].Used)
	})
}

// TestWarnings checks that the operator learns of an old count, but only if there is a quota.
func TestWarnings(t *testing.T) {
	var w Worker
	w.count = quota.Count{Began: time.Now().Add(-time.Hour), Bytes: map[string]int64{"a": 84, "b": 85}}
	require.Empty(t, w.Warnings())

	w.limits = quota.Limits{"a": 100, "b": 100}
	warnings := w.Warnings()
	require.Len(t, warnings, 2)
	require.Contains(t, warnings[0], "bucket b uses 85 B of its quota of 100 B (85 %)")
	require.Contains(t, warnings[1], "have not been counted for 1h0m")
}
