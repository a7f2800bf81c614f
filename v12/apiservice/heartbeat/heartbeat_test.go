package heartbeat

import (
	"context"
	"log/slog"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/dataservice/heartbeat"
	"gostore/common/metrics"
	"gostore/common/peer"
	"gostore/common/rabbitmq"
	"gostore/tools/stack/broker"
)

// afterConnecting runs test with a fake clock that starts when the client has connected. The client and the broker keep
// the real clock, because a fake one does not advance while they wait for the network.
func afterConnecting(t *testing.T, client *rabbitmq.Client, test func(t *testing.T)) {
	require.Eventually(t, func() bool { return client.Ready() == nil }, 10*time.Second, time.Millisecond)
	connected, err := client.Since()
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(connected))
		test(t)
	})
}

// TestHeartbeats sends the heartbeats of two data services and waits until the monitor knows both.
func TestHeartbeats(t *testing.T) {
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	client, err := rabbitmq.New(server.URL(), "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	m := NewMonitor(client).WithRollCall()
	_, err = m.Live()
	require.Error(t, err, "Live returns no error although the broker is not connected")

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { client.Run(ctx) })
	for address, free := range map[string]int64{"localhost:1": 10, "localhost:2": 1000} {
		running.Go(func() {
			heartbeat.Announce(ctx, client, address, "ID", func() (int64, error) { return free, nil }, nil)
		})
	}
	defer func() { stop(); running.Wait(); require.NoError(t, server.Close()) }()
	require.Eventually(t, func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return len(m.last) == 2
	}, 10*time.Second, time.Millisecond, "the heartbeats of two data services are not recorded")
	afterConnecting(t, client, func(t *testing.T) {
		_, err := m.Live()
		require.Error(t, err, "Live returns no error although some data services may not have been heard yet")
		time.Sleep(m.settling() + time.Millisecond)
		live, err := m.Live()
		require.NoError(t, err, "Live returns an error although two data services send heartbeats")
		require.Equal(t, []string{"localhost:1", "localhost:2"}, live, "Live does not return both addresses, sorted")
		candidates, err := m.Choose(100, 1)
		require.NoError(t, err)
		require.Equal(t, []string{"localhost:2"}, candidates, "the free space in a heartbeat is not recorded")
	})
}

// TestRollCall checks that a monitor asks for heartbeats, and relies on that only until the broker fails.
func TestRollCall(t *testing.T) {
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	client, err := rabbitmq.New(server.URL(), "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	m, asked := NewMonitor(client), heartbeat.RollCalls(client)
	require.Equal(t, roundTime, m.settling())
	m = m.WithRollCall()

	var running sync.WaitGroup
	running.Go(func() { client.Run(t.Context()) })
	t.Cleanup(running.Wait)
	require.Eventually(t, func() bool { return len(asked) > 0 }, 10*time.Second, 10*time.Millisecond)
	require.Equal(t, replyTime, m.settling())
	require.NoError(t, server.Close())
	require.Eventually(t, func() bool { return m.settling() == roundTime }, 10*time.Second, 10*time.Millisecond)
}

func TestParse(t *testing.T) {
	for message, free := range map[string]int64{
		"localhost:12345 0":                   0,
		"[::1]:12345 9223372036854775807":     math.MaxInt64,
		"data-1.example:12345 1099511627776":  1 << 40,
		"localhost:12345 1 ID":                1,
		"localhost:12345 1 ID more":           1,
		"localhost:12345 9223372036854775808": -1, // rejected
		"localhost:12345 -1":                  -1,
		"localhost:12345 starting ID":         -1,
		"localhost:12345":                     -1,
		"localhost:12345 ":                    -1,
		"localhost:12345  1":                  -1,
		"localhost:12345\t1":                  -1,
		" localhost:12345 1":                  -1,
		"localhost 1":                         -1,
		"localhost:12345/x?y=z 1":             -1,
		"":                                    -1,
	} {
		_, got, ok := parse(message)
		require.Equal(t, free >= 0, ok, "%q", message)
		if ok {
			require.Equal(t, free, got, "%q", message)
		}
	}
}

// TestLongestMessage sends a heartbeat that is too long, and one with the longest address.
func TestLongestMessage(t *testing.T) {
	broker, err := rabbitmq.New("amqp://localhost", "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	m := NewMonitor(broker)
	m.hear([]byte("localhost:12345 "+strings.Repeat("0", maxMessage)+"1"), true)
	require.Empty(t, m.last, "a message longer than maxMessage was recorded")
	longest := strings.Repeat("a", 253) + ":65535"
	m.hear([]byte(longest+" 9223372036854775807 "+strings.Repeat("A", 26)+" 9223372036854775807 "+
		strings.Repeat("d", 64)), true)
	require.Contains(t, m.last, longest, "a valid heartbeat was not recorded")
}

// FuzzParse parses arbitrary heartbeats. An accepted address must be HOST:PORT and nothing else.
func FuzzParse(f *testing.F) {
	f.Add("localhost:12345 1")
	f.Fuzz(func(t *testing.T, message string) {
		address, free, ok := parse(message)
		if ok {
			require.True(t, peer.IsAddress(address))
			require.GreaterOrEqual(t, free, int64(0))
		}
	})
}

// TestSilentServiceIsForgotten hears one heartbeat and no more. After its lifetime the data service must count as dead.
func TestSilentServiceIsForgotten(t *testing.T) {
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	client, err := rabbitmq.New(server.URL(), "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	m := NewMonitor(client)
	var running sync.WaitGroup
	running.Go(func() { client.Run(t.Context()) })
	t.Cleanup(func() { running.Wait(); require.NoError(t, server.Close()) })
	afterConnecting(t, client, func(t *testing.T) {
		time.Sleep(2 * lifetime) // the monitor forgets nothing during the first lifetime
		m.hear([]byte("localhost:1 10 ID"), true)
		time.Sleep(lifetime - time.Millisecond)
		live, _ := m.Live() // only the list matters here
		require.Len(t, live, 1, "Live forgets a data service before its lifetime has passed")
		time.Sleep(2 * time.Millisecond)
		live, err := m.Live()
		require.Empty(t, live, "Live still returns a data service that is silent")
		require.Error(t, err, "Live returns no error although no data service is left")
	})
}
