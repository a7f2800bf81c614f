package stack

import (
	"context"
	"errors"
	"fmt"
)

// Request describes the servers that a caller wants.
type Request struct {
	Ways []Way // in order of preference; overridden by STACK in the environment
	// Dir is the directory of a pair that only callers with the same Dir share. Its data stays there. If Dir is empty,
	// all users of this source tree share a pair, whose data is deleted at the end.
	Dir string
	// Exclusive asks for a pair that nobody else uses until Close. It is ignored if Dir is set. A later exclusive
	// request may get the same pair with its data, and with both servers running.
	Exclusive bool
	// BrokerOnly asks for RabbitMQ only, because Elasticsearch takes longest to start. A shared pair may have both.
	BrokerOnly bool
	// Log receives a line with the chosen way, and one with the reason for each way that was unavailable.
	Log func(line string)
}

// Acquire returns a pair of servers, which runs until Close or the end of this process. It uses the first way that is
// available. If STACK forces an unavailable one, Acquire returns an error. Others may use the same servers, so callers
// must choose unique names for their exchanges and indices.
func Acquire(ctx context.Context, want Request) (Servers, error) {
	ways, err := chosen(want.Ways)
	if err != nil {
		return nil, err
	}
	var reasons []error
	for _, way := range ways {
		servers, err := acquire(ctx, way, want)
		if err == nil {
			want.Log(fmt.Sprintf("stack: %s: %s", way, servers.Versions()))
			return servers, nil
		}
		reasons = append(reasons, unavailable(way, err))
		if len(ways) > 1 {
			want.Log(reasons[len(reasons)-1].Error())
		}
	}
	return nil, errors.Join(reasons...)
}

// Expected returns the way that Acquire will try first. It starts nothing.
func Expected(ctx context.Context, want Request) (Way, error) {
	ways, err := chosen(want.Ways)
	if err != nil {
		return "", err
	}

	var reasons []error
	for _, way := range ways {
		err := checkAvailable(ctx, way, want)
		if err == nil {
			return way, nil
		}
		reasons = append(reasons, unavailable(way, err))
	}
	return "", errors.Join(reasons...)
}

// unavailable adds the way to an error, and the way out if STACK insists on real servers.
func unavailable(way Way, cause error) error {
	if way == Forced() && way != Embedded {
		return fmt.Errorf("stack: %s: unavailable: %w; unset STACK to allow the stand-ins", way, cause)
	}
	return fmt.Errorf("stack: %s: unavailable: %w", way, cause)
}

func acquire(ctx context.Context, way Way, want Request) (Servers, error) {
	if err := checkAvailable(ctx, way, want); err != nil {
		return nil, err
	}
	if way == Given {
		return connectGiven(ctx)
	}
	if want.Exclusive {
		return takeExclusiveLease(ctx, way, want)
	}
	return takeLease(ctx, way, want, 0)
}
