package heartbeat

import (
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/tools/stack/broker"
)

// withMonitor runs test with a monitor and a fake clock that starts when the monitor has connected.
func withMonitor(t *testing.T, test func(t *testing.T, m *Monitor)) {
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	client, err := rabbitmq.New(server.URL(), "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	m := NewMonitor(client)
	var running sync.WaitGroup
	running.Go(func() { client.Run(t.Context()) })
	t.Cleanup(func() { running.Wait(); require.NoError(t, server.Close()) })
	afterConnecting(t, client, func(t *testing.T) { test(t, m) })
}

// unconnected returns a monitor that cannot reach its broker.
func unconnected(t *testing.T) *Monitor {
	client, err := rabbitmq.New("amqp://localhost", "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	return NewMonitor(client)
}

// send passes a message to a monitor. It fails the test if the monitor keeps its lock, instead of waiting forever.
func send(t *testing.T, m *Monitor, format string, args ...any) {
	m.hear(fmt.Appendf(nil, format, args...))
	require.True(t, m.mu.TryLock(), "hear returns without unlocking m.mu")
	m.mu.Unlock()
}

// live returns what Live returns. It fails the test if the monitor keeps its lock.
func live(t *testing.T, m *Monitor) ([]string, error) {
	addresses, err := m.Live()
	require.True(t, m.mu.TryLock(), "Live returns without unlocking m.mu")
	m.mu.Unlock()
	if httpd.IsUnavailable(err) {
		require.Positive(t, httpd.AsError(err).RetryAfter, "the 503 of Live has no Retry-After: use httpd.Unavailable")
	}
	return addresses, err
}

// TestBadHeartbeatsAreIgnored sends messages that parse refuses, and messages around the maximum length.
func TestBadHeartbeatsAreIgnored(t *testing.T) {
	m := unconnected(t)
	for _, message := range []string{"", "localhost:1", "localhost:1 -1 ID", "localhost 1 ID", "localhost:1/x 1 ID"} {
		send(t, m, "%s", message)
		require.Empty(t, m.last, "the message %q was recorded, although parse refuses it", message)
	}
	longest := ("localhost:1 1 " + strings.Repeat("A", maxMessage))[:maxMessage]
	send(t, m, "%sA", longest)
	require.Empty(t, m.last, "a message longer than maxMessage was recorded")
	send(t, m, "%s", longest)
	require.Contains(t, m.last, "localhost:1", "a message of exactly maxMessage bytes was not recorded")
	send(t, m, "localhost:1 much ID")
	require.EqualValues(t, 1, m.last["localhost:1"].free, "a message that parse refuses has changed a data service")
}

// TestHeartbeatRenews checks that a data service lives as long as it sends heartbeats, and that the last one counts.
func TestHeartbeatRenews(t *testing.T) {
	withMonitor(t, func(t *testing.T, m *Monitor) {
		for _, free := range []int64{30, 50, 0, 20} {
			send(t, m, "localhost:1 %d ID", free)
			time.Sleep(lifetime - time.Second)
			addresses, _ := live(t, m) // only the list matters here
			require.Equal(t, []string{"localhost:1"}, addresses, "a data service that sends heartbeats is not live")
			require.Equal(t, free, m.last["localhost:1"].free, "the free space is not that of the last heartbeat")
		}
	})
}

// TestFullList hears more addresses than maxServices. Forged heartbeats must neither take more memory nor displace the
// known data services, and must make way when they stop.
func TestFullList(t *testing.T) {
	withMonitor(t, func(t *testing.T, m *Monitor) {
		time.Sleep(2 * lifetime) // the monitor forgets nothing during the first lifetime
		for port := 1; port <= maxServices; port++ {
			send(t, m, "localhost:%d 1 ID", port)
		}
		require.Equal(t, maxServices, len(m.last), "hear ignores a new address before m.last has maxServices")
		time.Sleep(lifetime / 2)
		send(t, m, "new:1 1 ID")
		_, known := m.last["new:1"]
		require.False(t, known, "hear records a new address although m.last has maxServices")
		require.Equal(t, maxServices, len(m.last), "a new address displaces live data services")
		send(t, m, "localhost:1 2 ID")
		require.EqualValues(t, 2, m.last["localhost:1"].free, "hear ignores a known data service when m.last is full")
		time.Sleep(lifetime/2 + time.Second)
		send(t, m, "new:1 1 ID")
		addresses, _ := live(t, m) // only the list matters here
		require.Equal(t, []string{"localhost:1", "new:1"}, addresses,
			"dead data services fill m.last and keep a new one out: hear must call forgetDead")
	})
}

// TestLiveAfterConnecting checks that the list counts as incomplete for roundTime, and is returned nevertheless.
func TestLiveAfterConnecting(t *testing.T) {
	withMonitor(t, func(t *testing.T, m *Monitor) {
		var want []string
		for port := 30; port > 10; port-- {
			send(t, m, "localhost:%d 1 ID", port)
			want = slices.Insert(want, 0, fmt.Sprint("localhost:", port))
		}
		time.Sleep(roundTime - time.Millisecond)
		addresses, err := live(t, m)
		require.True(t, httpd.IsUnavailable(err), "Live returns %v instead of a 503 before roundTime has passed", err)
		require.ElementsMatch(t, want, addresses, "Live does not return the known addresses together with its error")
		require.Equal(t, want, addresses, "the addresses that Live returns with an error are not sorted")
		time.Sleep(2 * time.Millisecond)
		addresses, err = live(t, m)
		require.NoError(t, err, "Live returns an error although roundTime has passed")
		require.Equal(t, want, addresses, "Live does not return all addresses, sorted")
		time.Sleep(lifetime)
		addresses, err = live(t, m)
		require.Empty(t, addresses, "Live still returns a data service that is silent")
		require.True(t, httpd.IsUnavailable(err), "Live returns %v instead of a 503 when no data service is left", err)
	})
}

// TestLiveWithoutBroker checks that nobody counts as dead while heartbeats cannot arrive, and that Live says why.
func TestLiveWithoutBroker(t *testing.T) {
	m := unconnected(t)
	synctest.Test(t, func(t *testing.T) {
		send(t, m, "localhost:1 1 ID")
		time.Sleep(2 * lifetime)
		addresses, err := live(t, m)
		require.True(t, httpd.IsUnavailable(err), "Live returns %v instead of the error of broker.Since", err)
		require.Equal(t, []string{"localhost:1"}, addresses,
			"Live does not return the known addresses while the broker is unreachable")
	})
}

// TestMonitorIsConcurrent hears heartbeats while requests ask for the list, and while data services die. The race
// detector reports a missing lock.
func TestMonitorIsConcurrent(t *testing.T) {
	withMonitor(t, func(t *testing.T, m *Monitor) {
		for range 10 {
			time.Sleep(2 * lifetime) // all have died
			var running sync.WaitGroup
			for i := range 4 {
				running.Go(func() {
					for port := 1; port <= 20; port++ {
						if i%2 == 0 {
							m.hear(fmt.Appendf(nil, "host%d:%d 1 ID", i, port))
						} else {
							_, _ = m.Live() // the list depends on the order of the goroutines
						}
						runtime.Gosched()
					}
				})
			}
			running.Wait()
			addresses, _ := live(t, m) // only the list matters here
			require.Equal(t, 40, len(addresses), "heartbeats are lost while other goroutines use the monitor")
		}
	})
}
