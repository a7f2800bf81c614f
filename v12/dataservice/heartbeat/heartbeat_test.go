package heartbeat

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// countingDisk counts the attempts to send a heartbeat: each asks for the free space.
type countingDisk struct{ calls int }

func (d *countingDisk) free() (int64, error) {
	d.calls++
	return 0, nil
}

// TestAnnounceBeforeConnected checks that heartbeats are retried quickly while there is no
// connection.
func TestAnnounceBeforeConnected(t *testing.T) {
	broker, err := rabbitmq.New("amqp://localhost", "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)

	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), interval-time.Nanosecond)
		defer cancel()

		disk := &countingDisk{}
		Announce(ctx, broker, "localhost:12345", func() string { return "ID" }, disk.free, nil)
		require.EqualValues(t, interval/retryPause, disk.calls,
			"a heartbeat that could not be sent is not tried again after retryPause")
	})
}

// TestAnnounceWhenAsked checks that a roll call does not have to wait for the next heartbeat.
func TestAnnounceWhenAsked(t *testing.T) {
	broker, err := rabbitmq.New("amqp://localhost", "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)

	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), retryPause/2)
		defer cancel()

		asked := make(chan struct{}, 1)
		time.AfterFunc(retryPause/4, func() { asked <- struct{}{} })

		disk := &countingDisk{}
		Announce(ctx, broker, "localhost:12345", func() string { return "ID" }, disk.free, asked)
		require.Equal(t, 2, disk.calls, "a value from asked does not end the pause")
	})
}
