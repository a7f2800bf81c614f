// Package heartbeat tells the API services that this data service is alive.
package heartbeat

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"syscall"
	"time"

	"gostore/common/rabbitmq"
)

// exchange reaches all API services. Each message is an address, the number of free bytes and an Identity.
const exchange = "apiServers"

// rollCall receives a message from every API service that has just connected.
const rollCall = "rollCall"

const (
	// interval is the time from one heartbeat to the next.
	interval = time.Second
	// retry is the pause after a failed heartbeat. It is short, so that API services soon notice a new data service.
	retry = interval / 10
)

// Announce broadcasts the address, free space and Identity of this data service every second, and when asked, until ctx
// is done. While free returns an error it sends nothing, so that API services use other data services.
func Announce(ctx context.Context, broker *rabbitmq.Client, address, id string, free func() (int64, error),
	asked <-chan struct{}) {
	for ctx.Err() == nil {
		next := interval
		if bytes, err := free(); err == nil &&
			broker.Broadcast(ctx, exchange, fmt.Appendf(nil, "%s %d %s", address, bytes, id)) != nil {
			next = retry
		}
		select {
		case <-ctx.Done():
		case <-asked:
		case <-time.After(next):
		}
	}
}

// RollCalls returns a channel that receives a value when an API service asks for a heartbeat. Call it before broker
// runs.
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

// BySize is the weight of a data service whose operator has set none.
const BySize = -1

// IsValidDomain reports whether a heartbeat can carry this name of a failure domain. The empty name is valid.
func IsValidDomain(name string) bool {
	return regexp.MustCompile(`^[\w.-]{0,64}$`).MatchString(name)
}

// Identity returns what the heartbeats say for the map: "ID WEIGHT DOMAIN". With BySize, the weight is the size of the
// disk at root, in GiB. Without a domain, the data service is a failure domain of its own.
func Identity(id, root string, weight int64, domain string) (string, error) {
	if weight == BySize {
		var disk syscall.Statfs_t
		if err := syscall.Statfs(root, &disk); err != nil {
			return "", fmt.Errorf("statfs %s: %w", root, err)
		}
		weight = max(int64(disk.Blocks*uint64(disk.Bsize)>>30), 1)
	}
	return fmt.Sprint(id, " ", weight, " ", cmp.Or(domain, id)), nil
}
