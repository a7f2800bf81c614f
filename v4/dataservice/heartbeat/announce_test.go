package heartbeat

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/embedded/broker"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// period is a part of a test, measured from its start.
type period struct{ from, to time.Duration }

func (p period) contains(at time.Duration) bool {
	return p.from <= at && at < p.to
}

// faultKey is the key of a func() error in the context of a broadcast. If that function returns an
// error, the broadcast fails.
type faultKey struct{}

// connect returns a connected client, and the messages that it receives on the exchange.
func connect(t *testing.T) (*rabbitmq.Client, <-chan string) {
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	brokerClient, err := rabbitmq.New(server.URL(), "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)

	// Every broadcast calls Store first, so this is where a test can make it fail.
	brokerClient.Store = func(ctx context.Context) (string, error) {
		if fault, ok := ctx.Value(faultKey{}).(func() error); ok {
			return "", fault()
		}
		return "", nil
	}

	messages := make(chan string, 1000)
	brokerClient.Subscribe(exchange, func(_ context.Context, message rabbitmq.Message) {
		messages <- string(message.Body)
	})

	var running sync.WaitGroup
	running.Go(func() { brokerClient.Run(t.Context()) })
	t.Cleanup(func() {
		running.Wait()
		require.NoError(t, server.Close())
	})

	isConnected := func() bool { return brokerClient.Ready() == nil }
	require.Eventually(t, isConnected, time.Minute, time.Millisecond)
	return brokerClient, messages
}

// announce runs Announce for five and a half intervals of a fake clock, and returns when the
// heartbeats were sent. The free space that it reports is the time, so each heartbeat says when the
// disk was asked.
func announce(t *testing.T, diskFails, brokerFails period) []time.Duration {
	const duration = 5*interval + interval/2
	const tooManyCalls = 500
	brokerClient, messages := connect(t)

	broadcasts := 0
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()

		brokerFault := func() error {
			broadcasts++
			require.Less(t, broadcasts, tooManyCalls, "Announce broadcasts again and again without a pause")

			if brokerFails.contains(time.Since(start)) {
				return rabbitmq.ErrUnreachable
			}
			return nil
		}

		freeCalls := 0
		free := func() (int64, error) {
			freeCalls++
			now := time.Since(start)
			require.LessOrEqual(t, now, duration, "Announce goes on after ctx is done")
			require.Less(t, freeCalls, tooManyCalls, "Announce calls free again and again without a pause")

			if diskFails.contains(now) {
				return int64(now), syscall.EIO
			}
			return int64(now), nil
		}

		ctx := context.WithValue(t.Context(), faultKey{}, brokerFault)
		ctx, cancel := context.WithTimeout(ctx, duration)
		defer cancel()

		Announce(ctx, brokerClient, "localhost:12345", "ID", free)
		require.Error(t, ctx.Err(), "Announce returns after %v, although ctx is not done", time.Since(start))
		require.Equal(t, duration, time.Since(start), "Announce does not end its pause when ctx is done")
	})

	sent := receiveTimes(t, brokerClient, messages)
	require.NotEmpty(t, sent, "no heartbeat arrives on the exchange")
	require.Positive(t, broadcasts, "Announce does not pass its ctx to Broadcast")
	return sent
}

// receiveTimes reads all heartbeats that were sent so far, and returns the free space in each as a
// time.
func receiveTimes(t *testing.T, brokerClient *rabbitmq.Client, messages <-chan string) []time.Duration {
	// Messages arrive in order, so this one comes after the last heartbeat.
	require.NoError(t, brokerClient.Broadcast(t.Context(), exchange, []byte("end")))

	var times []time.Duration
	for {
		message := <-messages
		if message == "end" {
			return times
		}

		var free int64
		_, err := fmt.Sscanf(message, "localhost:12345 %d ID", &free)
		require.NoError(t, err, "the heartbeat %q is not HOST:PORT FREE ID", message)
		require.True(t, strings.HasSuffix(message, " ID"), "the heartbeat %q does not end with the ID", message)
		times = append(times, time.Duration(free))
	}
}

// TestAnnounceEveryInterval checks that the first heartbeat is immediate, and that each has the
// current free space.
func TestAnnounceEveryInterval(t *testing.T) {
	sent := announce(t, period{}, period{})

	require.Zero(t, sent[0], "the first heartbeat comes after %v instead of immediately", sent[0])
	require.Len(t, sent, 6, "Announce does not send one heartbeat per interval")
	for i, at := range sent {
		require.Equal(t, time.Duration(i)*interval, at, "a heartbeat has old free space: call free for each one")
	}
}

// TestFailedDiskIsSilent makes the disk fail for a while. Heartbeats must stop, or API services
// would send objects to that disk. They must resume when the disk works again.
func TestFailedDiskIsSilent(t *testing.T) {
	outages := []period{
		{from: interval / 2, to: 3 * interval},
		{from: 0, to: 3 * interval},
	}
	for _, outage := range outages {
		sent := announce(t, outage, period{})

		for _, at := range sent {
			require.False(t, outage.contains(at), "heartbeats continue although free returns an error")
		}

		last := sent[len(sent)-1]
		require.GreaterOrEqual(t, last, outage.to, "heartbeats do not resume when the disk works again")
		require.LessOrEqual(t, len(sent), 4, "Announce sends more than one heartbeat per interval")
		require.IsIncreasing(t, sent, "Announce repeats an old heartbeat although free returns an error")
	}
}

// TestPauseAfterFailedDisk checks that only a failed broadcast gets a quick retry.
func TestPauseAfterFailedDisk(t *testing.T) {
	brokerClient, _ := connect(t)
	free := func() (int64, error) { return 0, syscall.EIO }

	pause := sendHeartbeat(t.Context(), brokerClient, "localhost:12345", "ID", free)

	require.Equal(t, interval, pause, "sendHeartbeat returns %v instead of interval when free fails", pause)
}

// TestAnnounceAfterOutage makes the broker fail for a while. The next heartbeat must come soon, and
// the later ones at the usual pace.
func TestAnnounceAfterOutage(t *testing.T) {
	outage := period{from: interval / 2, to: 2*interval + 5*retryPause/2} // ends between retries
	sent := announce(t, period{}, outage)

	require.Greater(t, len(sent), 1, "heartbeats do not resume when the broker works again")
	require.GreaterOrEqual(t, sent[1], outage.to, "a repeated heartbeat has old free space: call free for each attempt")
	require.LessOrEqual(t, sent[1], outage.to+retryPause,
		"a heartbeat that could not be sent is not tried again after retryPause")
	require.InDelta(t, 5, len(sent), 1, "after a failed heartbeat Announce does not return to one per interval")
}
