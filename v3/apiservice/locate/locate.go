// Package locate finds objects by asking all data services concurrently.
package locate

import (
	"context"
	"encoding/json"
	"log/slog"
	"time"

	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// exchange delivers a message to all data services. The message contains the name to look for.
const exchange = "dataServers"

const (
	// timeout is how long a live data service may take to reply.
	timeout = time.Second
	// attempts is how many times Find asks before it gives up.
	attempts = 3
	// maxInFlight limits how many requests from one API service can wait for replies at the same
	// time. More would only queue up in the broker and time out there.
	maxInFlight = 8
)

// answer is the reply of a data service. Data services reply even if they do not have the object.
type answer struct {
	Address string `json:"address"`
	Found   bool   `json:"found"`
}

// Locator finds objects. It is safe for concurrent use.
type Locator struct {
	broker *rabbitmq.Client
	live   func() ([]string, error) // with an error, the list may be incomplete
	counts metrics.Locates
	log    *slog.Logger

	inFlight chan struct{} // a semaphore
}

// NewLocator returns a Locator that asks the data services in live.
func NewLocator(broker *rabbitmq.Client, live func() ([]string, error),
	counts metrics.Locates, log *slog.Logger) *Locator {
	return &Locator{
		broker:   broker,
		live:     live,
		counts:   counts,
		log:      log,
		inFlight: make(chan struct{}, maxInFlight),
	}
}

// Locate asks all live data services for an object and returns the address of the first one that
// has it, or "". Normally that takes about a millisecond.
//
// If none has it and some do not reply, Locate waits for the whole timeout. complete is false if a
// data service that is silent or still unknown may have the object. An HTTP handler can return the
// error as it is.
func (l *Locator) Locate(ctx context.Context, name string) (address string, complete bool, err error) {
	start := time.Now()
	defer l.counts.Took.UpdateDuration(start)

	ctx, endRequest := context.WithCancel(ctx)
	defer endRequest()

	// liveErr means that there may be more data services. The known ones may still be enough.
	live, liveErr := l.live()

	replies, err := l.sendRequest(ctx, name)
	if err != nil {
		return "", false, err
	}

	ctx, cancel := context.WithTimeout(ctx, timeout) // starts when the request has been sent
	defer cancel()

	address, complete = l.firstHolder(ctx, replies, live)

	if liveErr != nil {
		if address == "" {
			return "", false, liveErr // an unknown data service may hold it
		}
		complete = false
	}
	return address, complete, nil
}

// firstHolder reads replies until a data service in live has the object, all have replied, or ctx
// is done. complete is false if ctx ended the wait.
//
// It ignores malformed replies. It also ignores replies from addresses that are not in live:
// without heartbeats, nothing shows that they are data services.
func (l *Locator) firstHolder(ctx context.Context, replies <-chan rabbitmq.Message, live []string) (
	holder string, complete bool) {
	silent := map[string]bool{} // the data services that have not replied yet
	for _, address := range live {
		silent[address] = true
	}

	for len(silent) > 0 {
		select {
		case <-ctx.Done():
			l.counts.Missing.Add(len(silent))
			return "", false

		case message := <-replies:
			var reply answer
			if err := json.Unmarshal(message.Body, &reply); err != nil {
				l.log.WarnContext(ctx, "malformed reply from a data service", "error", err)
				continue
			}
			if !silent[reply.Address] {
				continue // it is not live, or has replied before
			}

			if reply.Found {
				return reply.Address, true
			}
			delete(silent, reply.Address)
		}
	}
	return "", true
}

// Find calls Locate up to three times, until it has found the object or all data services have
// replied.
func (l *Locator) Find(ctx context.Context, name string) (address string, complete bool, err error) {
	for range attempts {
		address, complete, err = l.Locate(ctx, name)
		if err != nil {
			return "", false, err
		}
		if address != "" || complete {
			return address, complete, nil
		}
	}
	return "", false, nil
}

// sendRequest asks all data services and returns a channel with their replies. It waits while
// maxInFlight other requests are open. The caller must cancel ctx to end the request.
func (l *Locator) sendRequest(ctx context.Context, name string) (<-chan rabbitmq.Message, error) {
	select {
	case l.inFlight <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	releasePermit := func() { <-l.inFlight }
	context.AfterFunc(ctx, releasePermit)

	return l.broker.Request(ctx, exchange, []byte(name))
}
