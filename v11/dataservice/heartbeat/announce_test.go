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

	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/tools/stack/broker"
)

// period is a part of a test, measured from its start.
type period struct{ from, to time.Duration }

func (p period) has(at time.Duration) bool { return p.from <= at && at < p.to }

// faultKey finds a func() error in the context of a broadcast. If it returns an error, the broadcast fails.
type faultKey struct{}

// connect returns a connected client, and the messages that it receives on the exchange.
func connect(t *testing.T) (*rabbitmq.Client, <-chan string) {
	server, err := broker.Listen("127.0.0.1:0")
	require.NoError(t, err)
	client, err := rabbitmq.New(server.URL(), "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	client.Store = func(ctx context.Context) (string, error) { // every broadcast asks it first
		if fault, ok := ctx.Value(faultKey{}).(func() error); ok {
			return "", fault()
		}
		return "", nil
	}
	messages := make(chan string, 1000)
	client.Subscribe(exchange, func(_ context.Context, m rabbitmq.Message) { messages <- string(m.Body) })
	var running sync.WaitGroup
	t.Cleanup(func() { running.Wait(); require.NoError(t, server.Close()) })
	running.Go(func() { client.Run(t.Context()) })
	require.Eventually(t, func() bool { return client.Ready() == nil }, time.Minute, time.Millisecond)
	return client, messages
}

// announce runs Announce for five and a half intervals of a fake clock, and returns when the heartbeats were sent. The
// free space that it reports is the time, so each heartbeat says when the disk was asked.
func announce(t *testing.T, diskFails, brokerFails period) (sent []time.Duration) {
	const duration = 11 * interval / 2
	client, messages := connect(t)
	broadcasts := 0
	synctest.Test(t, func(t *testing.T) {
		start, calls := time.Now(), 0
		ctx, cancel := context.WithTimeout(context.WithValue(t.Context(), faultKey{}, func() error {
			broadcasts++
			require.Less(t, broadcasts, 500, "Announce broadcasts again and again without a pause")
			if brokerFails.has(time.Since(start)) {
				return rabbitmq.ErrUnreachable
			}
			return nil
		}), duration)
		defer cancel()
		free := func() (int64, error) {
			calls++
			require.LessOrEqual(t, time.Since(start), duration, "Announce goes on after ctx is done")
			require.Less(t, calls, 500, "Announce calls free again and again without a pause")
			if diskFails.has(time.Since(start)) {
				return int64(time.Since(start)), syscall.EIO
			}
			return int64(time.Since(start)), nil
		}
		Announce(ctx, client, "localhost:12345", "ID", free, nil)
		require.Error(t, ctx.Err(), "Announce returns after %v, although ctx is not done", time.Since(start))
		require.Equal(t, duration, time.Since(start), "Announce does not end its pause when ctx is done")
	})
	require.NoError(t, client.Broadcast(t.Context(), exchange, []byte("end")))
	for message := <-messages; message != "end"; message = <-messages {
		var free int64
		_, err := fmt.Sscanf(message, "localhost:12345 %d ID", &free)
		require.True(t, err == nil && strings.HasSuffix(message, " ID"), "the heartbeat %q is not HOST:PORT FREE ID", message)
		sent = append(sent, time.Duration(free))
	}
	require.NotEmpty(t, sent, "no heartbeat arrives on the exchange")
	require.Positive(t, broadcasts, "Announce does not pass its ctx to Broadcast")
	return sent
}

// TestAnnounceEveryInterval checks that the first heartbeat is immediate, and that each has the current free space.
func TestAnnounceEveryInterval(t *testing.T) {
	sent := announce(t, period{}, period{})
	require.Zero(t, sent[0], "the first heartbeat comes after %v instead of immediately", sent[0])
	require.Len(t, sent, 6, "Announce does not send one heartbeat per interval")
	for i, at := range sent {
		require.Equal(t, time.Duration(i)*interval, at, "a heartbeat has old free space: call free for each one")
	}
}

// TestFailedDiskIsSilent makes the disk fail for a while. Heartbeats must stop, or API services would send objects to
// that disk. They must return with the disk.
func TestFailedDiskIsSilent(t *testing.T) {
	for _, fails := range []period{{interval / 2, 3 * interval}, {0, 3 * interval}} {
		sent := announce(t, fails, period{})
		for _, at := range sent {
			require.False(t, fails.has(at), "heartbeats continue although free returns an error")
		}
		require.GreaterOrEqual(t, sent[len(sent)-1], fails.to, "heartbeats do not return when the disk works again")
		require.LessOrEqual(t, len(sent), 4, "Announce sends more than one heartbeat per interval")
		require.IsIncreasing(t, sent, "Announce repeats an old heartbeat although free returns an error")
	}
}

// TestAnnounceAfterOutage makes the broker fail for a while. The next heartbeat must come soon, and the later ones at
// the usual pace.
func TestAnnounceAfterOutage(t *testing.T) {
	fails := period{interval / 2, 2*interval + 5*retry/2}
	sent := announce(t, period{}, fails)
	require.Greater(t, len(sent), 1, "heartbeats do not return when the broker works again")
	require.GreaterOrEqual(t, sent[1], fails.to, "a repeated heartbeat has old free space: call free for each attempt")
	require.LessOrEqual(t, sent[1], fails.to+retry, "a heartbeat that could not be sent is not tried again after retry")
	require.InDelta(t, 5, len(sent), 1, "after a failed heartbeat Announce does not return to one per interval")
}
