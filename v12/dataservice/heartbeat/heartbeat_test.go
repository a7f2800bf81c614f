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

// TestAnnounceBeforeConnected checks that heartbeats are retried quickly while there is no connection.
func TestAnnounceBeforeConnected(t *testing.T) {
	broker, err := rabbitmq.New("amqp://localhost", "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), interval-time.Nanosecond)
		defer cancel()
		tries := 0
		Announce(ctx, broker, "localhost:12345", "ID", func() (int64, error) { tries++; return 0, nil }, nil)
		require.EqualValues(t, interval/retry, tries, "a heartbeat that could not be sent is not tried again after retry")
	})
}

// TestAnnounceWhenAsked checks that a roll call does not have to wait for the next heartbeat.
func TestAnnounceWhenAsked(t *testing.T) {
	broker, err := rabbitmq.New("amqp://localhost", "", nil, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), retry/2)
		defer cancel()
		tries, asked := 0, make(chan struct{}, 1)
		time.AfterFunc(retry/4, func() { asked <- struct{}{} })
		Announce(ctx, broker, "localhost:12345", "ID", func() (int64, error) { tries++; return 0, nil }, asked)
		require.Equal(t, 2, tries, "a value from asked does not end the pause")
	})
}
