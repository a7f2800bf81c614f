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

	"gostore/chapter3/dataservice/heartbeat"
	"gostore/common/embedded/broker"
	"gostore/common/metrics"
	"gostore/common/peer"
	"gostore/common/rabbitmq"
)

// newBrokerClient starts a broker for this test, and returns a client that does not run yet.
func newBrokerClient(t *testing.T) *rabbitmq.Client {
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })

	brokerClient, err := rabbitmq.New(server.URL(), "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	return brokerClient
}

// runInBackground calls run in a goroutine, and stops it at the end of the test.
func runInBackground(t *testing.T, run func(context.Context)) {
	var running sync.WaitGroup
	running.Go(func() { run(t.Context()) })
	t.Cleanup(running.Wait)
}

// afterConnecting runs test with a fake clock that starts when the client has connected. The client
// and the broker keep the real clock, because a fake one does not advance while they wait for the
// network.
func afterConnecting(t *testing.T, brokerClient *rabbitmq.Client, test func(t *testing.T)) {
	isConnected := func() bool { return brokerClient.Ready() == nil }
	require.Eventually(t, isConnected, 10*time.Second, time.Millisecond)
	connectedAt, err := brokerClient.ListeningSince()
	require.NoError(t, err)

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(connectedAt))
		test(t)
	})
}

// TestHeartbeats sends the heartbeats of two data services and waits until the monitor knows both.
func TestHeartbeats(t *testing.T) {
	brokerClient := newBrokerClient(t)
	monitor := NewMonitor(brokerClient)
	_, err := monitor.Live()
	require.Error(t, err, "Live returns no error although the broker is not connected")

	runInBackground(t, brokerClient.Run)
	for address, freeBytes := range map[string]int64{"localhost:1": 10, "localhost:2": 1000} {
		free := func() (int64, error) { return freeBytes, nil }
		runInBackground(t, func(ctx context.Context) {
			heartbeat.Announce(ctx, brokerClient, address, "ID", free)
		})
	}

	knowsBoth := func() bool {
		monitor.mu.Lock()
		defer monitor.mu.Unlock()
		return len(monitor.last) == 2
	}
	require.Eventually(t, knowsBoth, 10*time.Second, time.Millisecond,
		"the heartbeats of two data services are not recorded")

	afterConnecting(t, brokerClient, func(t *testing.T) {
		_, err := monitor.Live()
		require.Error(t, err, "Live returns no error although some data services may not have been heard yet")

		time.Sleep(roundTime + time.Millisecond)
		live, err := monitor.Live()
		require.NoError(t, err, "Live returns an error although two data services send heartbeats")
		require.Equal(t, []string{"localhost:1", "localhost:2"}, live, "Live does not return both addresses, sorted")

		candidates, err := monitor.Choose(100, 1)
		require.NoError(t, err)
		require.Equal(t, []string{"localhost:2"}, candidates, "the free space in a heartbeat is not recorded")
	})
}

func TestParse(t *testing.T) {
	valid := map[string]int64{
		"localhost:12345 0":                  0,
		"[::1]:12345 9223372036854775807":    math.MaxInt64,
		"data-1.example:12345 1099511627776": 1 << 40,
		"localhost:12345 1 ID":               1,
		"localhost:12345 1 ID more":          1,
	}
	for message, wantFree := range valid {
		_, free, ok := parse(message)
		require.True(t, ok, "parse refuses %q", message)
		require.Equal(t, wantFree, free, "parse returns the wrong free space for %q", message)
	}

	invalid := []string{
		"localhost:12345 9223372036854775808",
		"localhost:12345 -1",
		"localhost:12345 starting ID",
		"localhost:12345",
		"localhost:12345 ",
		"localhost:12345  1",
		"localhost:12345\t1",
		" localhost:12345 1",
		"localhost 1",
		"localhost:12345/x?y=z 1",
		"",
	}
	for _, message := range invalid {
		_, _, ok := parse(message)
		require.False(t, ok, "parse accepts %q", message)
	}
}

// TestLongestMessage sends a heartbeat that is too long, and the longest valid one.
func TestLongestMessage(t *testing.T) {
	monitor := unconnectedMonitor(t)

	send(t, monitor, "localhost:12345 %s1", strings.Repeat("0", maxMessage))
	require.Empty(t, monitor.last, "a message longer than maxMessage was recorded")

	address := strings.Repeat("a", 253) + ":65535"
	number := int64(math.MaxInt64)
	id := strings.Repeat("A", 26)
	send(t, monitor, "%s %d %s", address, number, id)
	require.Contains(t, monitor.last, address, "a valid heartbeat was not recorded")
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

// TestSilentServiceIsForgotten hears one heartbeat and no more. After its lifetime the data service
// must count as dead.
func TestSilentServiceIsForgotten(t *testing.T) {
	withMonitor(t, func(t *testing.T, monitor *Monitor) {
		time.Sleep(2 * lifetime) // the monitor forgets nothing during the first lifetime
		send(t, monitor, "localhost:1 10 ID")

		time.Sleep(lifetime - time.Millisecond)
		live, _ := monitor.Live() // only the list matters here
		require.Len(t, live, 1, "Live forgets a data service before its lifetime has passed")

		time.Sleep(2 * time.Millisecond)
		live, err := monitor.Live()
		require.Empty(t, live, "Live still returns a data service that is silent")
		require.Error(t, err, "Live returns no error although no data service is left")
	})
}
