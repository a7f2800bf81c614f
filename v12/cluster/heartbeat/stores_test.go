package heartbeat

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/rabbitmq"
)

// TestLiveAfterRecovery ignores the heartbeats of a store, and then accepts them. If Live returned
// only the first data service, maintenance would rebuild the shards of the others.
func TestLiveAfterRecovery(t *testing.T) {
	const store = "index/OLD"

	brokerClient := newBrokerClient(t)
	runInBackground(t, brokerClient.Run)

	afterConnecting(t, brokerClient, func(t *testing.T) {
		time.Sleep(roundTime)

		accept := func(m *Monitor, heartbeat string) {
			m.noteStore(store)
			m.hear(rabbitmq.Message{Store: store, Body: []byte(heartbeat)})
		}
		justRecovered := func() *Monitor {
			m := unconnectedMonitor(t)
			m.broker = brokerClient // which is running, and takes no more subscriptions
			m.recordOwner(rabbitmq.Message{Store: store, Body: []byte("localhost:1 10")})
			m.recordOwner(rabbitmq.Message{Store: store, Body: []byte("localhost:2 10")})
			m.recordOwner(rabbitmq.Message{Store: "other/ID", Body: []byte("localhost:3 10")})

			accept(m, "localhost:1 10")
			require.Error(t, m.Ready(), "the second data service looks dead")
			return m
		}

		monitor := justRecovered()
		accept(monitor, "localhost:2 10")
		require.NoError(t, monitor.Ready(), "both are heard")

		monitor = justRecovered()
		time.Sleep(roundTime)
		require.NoError(t, monitor.Ready(), "the monitor still waits for a data service that has died")
	})
}
