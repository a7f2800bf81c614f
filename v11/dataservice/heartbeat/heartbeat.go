// Package heartbeat tells the API services that this data service is alive.
package heartbeat

import (
	"context"
	"fmt"
	"regexp"
	"time"

	"gostore/common/files"
	"gostore/common/rabbitmq"
)

// exchange is the RabbitMQ exchange that reaches all API services. Each message is an address, the
// number of free bytes and an Identity.
const exchange = "apiServers"

// rollCall is the exchange on which an API service that has just connected asks for heartbeats.
const rollCall = "rollCall"

const (
	// interval is the time from one heartbeat to the next.
	interval = time.Second
	// retryPause is the pause after a heartbeat that could not be sent. It is short, so that API
	// services soon notice a new data service.
	retryPause = interval / 10
)

// Announce sends a heartbeat every second, until ctx is done. A heartbeat has the address, free
// space and Identity of this data service.
// A value from asked triggers an extra heartbeat.
func Announce(ctx context.Context, broker *rabbitmq.Client, address, identity string, free func() (int64, error),
	asked <-chan struct{}) {
	for ctx.Err() == nil {
		pause := sendHeartbeat(ctx, broker, address, identity, free)

		select {
		case <-ctx.Done():
		case <-asked:
		case <-time.After(pause):
		}
	}
}

// sendHeartbeat broadcasts one heartbeat, and returns how long to wait before the next. If free
// returns an error it sends nothing, so that API services use other data services.
func sendHeartbeat(ctx context.Context, broker *rabbitmq.Client, address, identity string,
	free func() (int64, error)) time.Duration {
	freeBytes, err := free()
	if err != nil {
		return interval
	}

	message := fmt.Appendf(nil, "%s %d %s", address, freeBytes, identity)
	if err := broker.Broadcast(ctx, exchange, message); err != nil {
		return retryPause
	}
	return interval
}

// RollCalls returns a channel that receives a value when an API service asks for a heartbeat. Call
// it before broker runs.
func RollCalls(broker *rabbitmq.Client) <-chan struct{} {
	asked := make(chan struct{}, 1)
	broker.Subscribe(rollCall, func(context.Context, rabbitmq.Message) {
		select {
		case asked <- struct{}{}:
		default: // one heartbeat reaches all that have asked
		}
	})
	return asked
}

// BySize is the weight of a data service whose operator has set none. A weight determines the data
// service's share of all shards.
const BySize = -1

const bytesPerGiB = 1 << 30

// IsValidDomain reports whether a heartbeat can carry this name of a failure domain: a group of
// disks that may fail together, such as a rack. The empty name is valid.
func IsValidDomain(name string) bool {
	return regexp.MustCompile(`^[\w.-]{0,64}$`).MatchString(name)
}

// Identity returns "ID WEIGHT DOMAIN", the part of a heartbeat that API services need to assign
// shards to this data service. With BySize, the weight is the size of the disk at root, in GiB.
// Without a domain, the data service is a failure domain of its own.
func Identity(id, root string, weight int64, domain string) (string, error) {
	if weight == BySize {
		disk, err := files.SpaceAt(root)
		if err != nil {
			return "", err
		}
		weight = max(disk.Size/bytesPerGiB, 1) // with 0, the disk would get no shards
	}

	if domain == "" {
		domain = id
	}
	return fmt.Sprintf("%s %d %s", id, weight, domain), nil
}
