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
			m.hear(rabbitmq.Message{Store: store, Body: complete(heartbeat)})
		}
		justRecovered := func() *Monitor {
			m := unconnectedMonitor(t)
			m.broker = brokerClient // which is running, and takes no more subscriptions
			m.recordOwner(rabbitmq.Message{Store: store, Body: complete("localhost:1 10")})
			m.recordOwner(rabbitmq.Message{Store: store, Body: complete("localhost:2 10")})
			m.recordOwner(rabbitmq.Message{Store: "other/ID", Body: complete("localhost:3 10")})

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

// TestOtherReleases fails if a data service with another format gets requests, or is not named.
func TestOtherReleases(t *testing.T) {
	withMonitor(t, func(t *testing.T, m *Monitor) {
		m.noteStore("ours")
		for _, beat := range []struct{ store, body string }{
			{"ours", "current:1 10 A 1 rack 7 30 3"},
			{"ours", "earlier:1 10 B 1 rack 7 30"},
			{"ours", "later:1 10 of another form"},
			{"ours", "later:2 10 C 1 rack 7 30 4"},
			{"", "empty:1 10 D 1 rack 0"},
			{"other", "stranger:1 10 E 1 rack 7"},
		} {
			message := rabbitmq.Message{Store: beat.store, Body: []byte(beat.body)}
			m.recordOwner(message)
			m.hear(message)
		}

		heard, _ := m.Heard() // only the list matters here
		require.Equal(t, []string{"current:1"}, heard)
		require.Equal(t, []string{"earlier:1", "empty:1", "later:1", "later:2"}, m.OtherReleases("ours"))

		time.Sleep(lifetime + time.Second)
		require.Empty(t, m.OtherReleases("ours"))

		m.recordOwner(rabbitmq.Message{Store: "ours", Body: []byte("earlier:1 10 B 1 rack 7 30")})
		require.ErrorContains(t, m.Ready(), "another release, such as earlier:1")
	})
}
