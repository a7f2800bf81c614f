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
)

// withMonitor runs test with a monitor and a fake clock that starts when the monitor has connected.
func withMonitor(t *testing.T, test func(t *testing.T, monitor *Monitor)) {
	brokerClient := newBrokerClient(t)
	monitor := NewMonitor(brokerClient)
	runInBackground(t, brokerClient.Run)

	afterConnecting(t, brokerClient, func(t *testing.T) { test(t, monitor) })
}

// unconnectedMonitor returns a monitor that cannot reach its broker.
func unconnectedMonitor(t *testing.T) *Monitor {
	brokerClient, err := rabbitmq.New("amqp://localhost", "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	return NewMonitor(brokerClient)
}

// ourMessage returns a message from a data service of this store.
func ourMessage(format string, args ...any) rabbitmq.Message {
	return rabbitmq.Message{Store: "ours", Sender: "process", Body: complete(fmt.Sprintf(format, args...))}
}

// complete adds the missing fields to the start of a heartbeat.
func complete(start string) []byte {
	fields := strings.Fields(start)
	usual := []string{"ADDRESS", "FREE", "ID", "1", "rack", "0", "0", "3"}
	return []byte(strings.Join(append(fields, usual[min(len(fields), len(usual)):]...), " "))
}

// send passes a message to a monitor.
func send(t *testing.T, monitor *Monitor, format string, args ...any) {
	monitor.hear(ourMessage(format, args...))
	requireUnlocked(t, monitor, "hear")
}

// checkedLive returns what Live returns, after checking what must hold for every call.
func checkedLive(t *testing.T, monitor *Monitor) ([]string, error) {
	addresses, err := monitor.Live()

	requireUnlocked(t, monitor, "Live")
	if httpd.IsUnavailable(err) {
		require.Positive(t, httpd.AsError(err).RetryAfter, "the 503 of Live has no Retry-After: use httpd.Unavailable")
	}
	return addresses, err
}

// requireUnlocked fails the test if a method has kept the lock. The next call would wait forever.
func requireUnlocked(t *testing.T, monitor *Monitor, method string) {
	wasUnlocked := monitor.mu.TryLock()
	require.True(t, wasUnlocked, "%s returns without unlocking m.mu", method)
	monitor.mu.Unlock()
}

// recordedFree returns the free space that the monitor has recorded for a data service.
func recordedFree(monitor *Monitor, address string) int64 {
	return monitor.last[address].Free
}

// TestBadHeartbeatsAreIgnored sends messages that parse refuses, and messages around the maximum
// length.
func TestBadHeartbeatsAreIgnored(t *testing.T) {
	monitor := unconnectedMonitor(t)

	invalid := []string{"", "localhost:1", "localhost:1 -1 ID", "localhost 1 ID", "localhost:1/x 1 ID"}
	for _, message := range invalid {
		send(t, monitor, "%s", message)
		require.Empty(t, monitor.last, "the message %q was recorded, although parse refuses it", message)
	}

	const prefix = "localhost:1 1 ID 1 rack 0 0 3 "
	longest := prefix + strings.Repeat("A", maxMessage-len(prefix))
	send(t, monitor, "%s", longest+"A")
	require.Empty(t, monitor.last, "a message longer than maxMessage was recorded")

	send(t, monitor, "%s", longest)
	require.Contains(t, monitor.last, "localhost:1", "a message of exactly maxMessage bytes was not recorded")

	send(t, monitor, "localhost:1 much ID")
	require.EqualValues(t, 1, recordedFree(monitor, "localhost:1"),
		"a message that parse refuses has changed a data service")
}

// TestHeartbeatRenews checks that a data service lives as long as it sends heartbeats, and that the
// last one counts.
func TestHeartbeatRenews(t *testing.T) {
	withMonitor(t, func(t *testing.T, monitor *Monitor) {
		for _, free := range []int64{30, 50, 0, 20} {
			send(t, monitor, "localhost:1 %d ID", free)
			time.Sleep(lifetime - time.Second)

			addresses, _ := checkedLive(t, monitor) // only the list matters here
			require.Equal(t, []string{"localhost:1"}, addresses, "a data service that sends heartbeats is not live")
			require.Equal(t, free, recordedFree(monitor, "localhost:1"),
				"the free space is not that of the last heartbeat")
		}
	})
}

// TestFullList hears more addresses than maxServices. Forged heartbeats must neither take more
// memory nor displace the known data services, and must be forgotten when they stop.
func TestFullList(t *testing.T) {
	withMonitor(t, func(t *testing.T, monitor *Monitor) {
		time.Sleep(2 * lifetime) // the monitor forgets nothing during the first lifetime
		for port := 1; port <= maxServices; port++ {
			send(t, monitor, "localhost:%d 1 ID", port)
		}
		require.Equal(t, maxServices, len(monitor.last), "hear ignores a new address before m.last has maxServices")

		time.Sleep(lifetime / 2)
		send(t, monitor, "new:1 1 ID")
		_, known := monitor.last["new:1"]
		require.False(t, known, "hear records a new address although m.last has maxServices")
		require.Equal(t, maxServices, len(monitor.last), "a new address displaces live data services")

		send(t, monitor, "localhost:1 2 ID")
		require.EqualValues(t, 2, recordedFree(monitor, "localhost:1"),
			"hear ignores a known data service when m.last is full")

		time.Sleep(lifetime/2 + time.Second) // all but localhost:1 die
		send(t, monitor, "new:1 1 ID")
		addresses, _ := checkedLive(t, monitor) // only the list matters here
		require.Equal(t, []string{"localhost:1", "new:1"}, addresses,
			"dead data services fill m.last and keep a new one out: hear must call forgetDead")
	})
}

// TestLiveAfterConnecting checks that the list counts as incomplete for roundTime, and is returned
// anyway.
func TestLiveAfterConnecting(t *testing.T) {
	withMonitor(t, func(t *testing.T, monitor *Monitor) {
		var want []string
		for port := 30; port > 10; port-- {
			address := fmt.Sprintf("localhost:%d", port)
			send(t, monitor, "%s 1 ID", address)
			want = append(want, address)
		}
		slices.Sort(want)

		time.Sleep(roundTime - time.Millisecond)
		addresses, err := checkedLive(t, monitor)
		require.True(t, httpd.IsUnavailable(err), "Live returns %v instead of a 503 before roundTime has passed", err)
		require.ElementsMatch(t, want, addresses, "Live does not return the known addresses together with its error")
		require.Equal(t, want, addresses, "the addresses that Live returns with an error are not sorted")

		time.Sleep(2 * time.Millisecond)
		addresses, err = checkedLive(t, monitor)
		require.NoError(t, err, "Live returns an error although roundTime has passed")
		require.Equal(t, want, addresses, "Live does not return all addresses, sorted")

		time.Sleep(lifetime)
		addresses, err = checkedLive(t, monitor)
		require.Empty(t, addresses, "Live still returns a data service that is silent")
		require.True(t, httpd.IsUnavailable(err), "Live returns %v instead of a 503 when no data service is left", err)
	})
}

// TestLiveWithoutBroker checks that no data service counts as dead while heartbeats cannot arrive,
// and that Live returns the reason.
func TestLiveWithoutBroker(t *testing.T) {
	monitor := unconnectedMonitor(t)

	synctest.Test(t, func(t *testing.T) {
		send(t, monitor, "localhost:1 1 ID")
		time.Sleep(2 * lifetime)

		addresses, err := checkedLive(t, monitor)
		require.ErrorIs(t, err, rabbitmq.ErrUnreachable, "Live returns %v instead of the error of ListeningSince", err)
		require.Equal(t, []string{"localhost:1"}, addresses,
			"Live does not return the known addresses while the broker is unreachable")
	})
}

// TestMonitorIsConcurrent hears heartbeats while requests ask for the list, and while data services
// die. The race detector reports a missing lock.
func TestMonitorIsConcurrent(t *testing.T) {
	const hosts = 2
	const ports = 20

	withMonitor(t, func(t *testing.T, monitor *Monitor) {
		hearHost := func(host int) {
			for port := 1; port <= ports; port++ {
				monitor.hear(ourMessage("host%d:%d 1 ID", host, port))
				runtime.Gosched()
			}
		}
		askForList := func() {
			for range ports {
				_, _ = monitor.Live() // the list depends on the order of the goroutines
				runtime.Gosched()
			}
		}

		for range 10 {
			time.Sleep(2 * lifetime) // all have died

			var running sync.WaitGroup
			for host := range hosts {
				running.Go(func() { hearHost(host) })
				running.Go(askForList)
			}
			running.Wait()

			addresses, _ := checkedLive(t, monitor) // only the list matters here
			require.Equal(t, hosts*ports, len(addresses), "heartbeats are lost while other goroutines use the monitor")
		}
	})
}
