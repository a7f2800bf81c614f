// Package heartbeat tells the API services that this data service is alive.
package heartbeat

import (
	"context"
	"fmt"
	"time"

	"gostore/common/rabbitmq"
)

// exchange is the RabbitMQ exchange that reaches all API services. Each message is an address, the
// number of free bytes and the ID of a disk.
const exchange = "apiServers"

const (
	// interval is the time from one heartbeat to the next.
	interval = time.Second
	// retryPause is the pause after a heartbeat that could not be sent. It is short, so that API
	// services soon notice a new data service.
	retryPause = interval / 10
)

// Announce sends a heartbeat every second, until ctx is done. A heartbeat has the address, free
// space and disk ID of this data service.
func Announce(ctx context.Context, broker *rabbitmq.Client, address, id string, free func() (int64, error)) {
	for ctx.Err() == nil {
		pause := sendHeartbeat(ctx, broker, address, id, free)

		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// sendHeartbeat broadcasts one heartbeat, and returns how long to wait before the next. If free
// returns an error it sends nothing, so that API services use other data services.
func sendHeartbeat(ctx context.Context, broker *rabbitmq.Client, address, id string,
	free func() (int64, error)) time.Duration {
	freeBytes, err := free()
	if err != nil {
		return interval
	}

	message := fmt.Appendf(nil, "%s %d %s", address, freeBytes, id)
	if err := broker.Broadcast(ctx, exchange, message); err != nil {
		return retryPause
	}
	return interval
}
