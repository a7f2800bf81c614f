// Package locate finds objects by asking all data services concurrently.
package locate

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gostore/chapter8/apiservice/placement"
	"gostore/chapter8/rs"
	"gostore/common/metrics"
	"gostore/common/peer"
	"gostore/common/rabbitmq"
)

// exchange delivers a message to all data services. The message contains the name to look for.
const exchange = "dataServers"

const (
	// timeout is how long a live data service may take to reply.
	timeout = time.Second
	// maxInFlight limits how many requests from one API service can wait for replies at the same
	// time. More would only queue up in the broker and time out there.
	maxInFlight = 8
)

// answer is the reply of a data service. Data services reply even if they do not have the object.
type answer struct {
	Address string `json:"address"`
	Shards  []int  `json:"shards"`
}

// Locator finds objects. It is safe for concurrent use.
type Locator struct {
	broker     *rabbitmq.Client
	live       func() ([]string, error) // with an error, the list may be incomplete
	dataClient *peer.Client
	counts     metrics.Locates
	log        *slog.Logger

	inFlight chan struct{} // a semaphore
}

// NewLocator returns a Locator that asks the data services in live.
// dataClient knows which data services are slow.
// It also carries the requests while the broker accepts no messages.
func NewLocator(broker *rabbitmq.Client, live func() ([]string, error), dataClient *peer.Client,
	counts metrics.Locates, log *slog.Logger) *Locator {
	return &Locator{
		broker:     broker,
		live:       live,
		dataClient: dataClient,
		counts:     counts,
		log:        log,
		inFlight:   make(chan struct{}, maxInFlight),
	}
}

// Locate asks all live data services which shards of a blob they hold. complete reports whether all
// data services are known and have replied, which normally takes about a millisecond.
//
// If a data service has just died or is overloaded, Locate waits for the whole timeout. complete is
// false then, because that data service may hold the missing shards. An HTTP handler can return the
// error as it is. Even with an error, locations has the shards that were found.
func (l *Locator) Locate(ctx context.Context, hexHash string) (
	locations placement.Locations, complete bool, err error) {
	return l.locateWithin(ctx, hexHash, placement.Locations{}, timeout)
}

// locateWithin is like Locate, but waits up to broadcastWait for the replies after it has asked all
// data services.
// except has the addresses at which the caller could not read a shard. Those copies are left out,
// so that another copy of the shard can be found.
func (l *Locator) locateWithin(ctx context.Context, hexHash string, except placement.Locations,
	broadcastWait time.Duration) (locations placement.Locations, complete bool, err error) {
	start := time.Now()
	defer l.counts.Took.UpdateDuration(start)

	ctx, endRequest := context.WithCancel(ctx)
	defer endRequest()

	// liveErr means that there may be more data services. The known ones may still be enough.
	live, liveErr := l.live()

	replies, err := l.sendRequest(ctx, hexHash, live)
	if err != nil {
		return placement.Locations{}, false, err
	}

	ctx, cancel := context.WithTimeout(ctx, broadcastWait) // starts when the request has been sent
	defer cancel()

	locations, slowReplies, complete := l.collectHolders(ctx, replies, live, except)

	// Use slow data services only where the others are not enough.
	for _, reply := range slowReplies {
		locations = locations.MergeMissing(reply.Address, reply.Shards)
	}

	if liveErr != nil {
		if locations.NumShards() < rs.DataShards {
			return locations, false, liveErr // unknown data services may hold more
		}
		complete = false
	}
	return locations, complete, nil
}

// collectHolders reads replies until all data services in live have replied, or ctx is done.
// complete is false if ctx ended the wait. The replies of data services that were slow recently,
// perhaps because a disk hangs, go into slowReplies instead of locations.
//
// It ignores malformed replies. It also ignores replies from addresses that are not in live:
// without heartbeats, nothing shows that they are data services.
func (l *Locator) collectHolders(ctx context.Context, replies <-chan rabbitmq.Message, live []string,
	except placement.Locations) (locations placement.Locations, slowReplies []answer, complete bool) {
	silent := map[string]bool{} // the data services that have not replied yet
	for _, address := range live {
		silent[address] = true
	}

	for len(silent) > 0 {
		select {
		case <-ctx.Done():
			l.counts.Missing.Add(len(silent))
			return locations, slowReplies, false

		case message := <-replies:
			var reply answer
			if err := json.Unmarshal(message.Body, &reply); err != nil {
				l.log.WarnContext(ctx, "malformed reply from a data service", "error", err)
				continue
			}
			if !silent[reply.Address] {
				continue // it is not live, or has replied before
			}

			reply.removeCopies(except)
			if l.dataClient.IsSlow(reply.Address) {
				slowReplies = append(slowReplies, reply)
			} else {
				locations = locations.Merge(reply.Address, reply.Shards)
			}
			delete(silent, reply.Address)
		}
	}
	return locations, slowReplies, true
}

// removeCopies removes a shard from the answer if unwanted has the same address for that shard.
func (a *answer) removeCopies(unwanted placement.Locations) {
	a.Shards = slices.DeleteFunc(a.Shards, func(shard int) bool {
		isValid := shard >= 0 && shard < rs.Shards
		return isValid && unwanted[shard] == a.Address
	})
}

// Retrying returns a function that locates a blob for a reader. The reader can call it again if it
// finds too few intact shards, and pass the copies that it could not use as except. After the third
// call, or once all data services have replied and nothing has changed, further calls return
// rs.ErrTooFewShards.
func (l *Locator) Retrying(hexHash string) func(context.Context, placement.Locations) (placement.Locations, error) {
	// The first call waits only half as long: if one data service has just stopped, the others
	// usually have enough shards.
	waits := []time.Duration{timeout / 2, timeout, timeout}
	var previous placement.Locations

	return func(ctx context.Context, except placement.Locations) (placement.Locations, error) {
		if len(waits) == 0 {
			return placement.Locations{}, rs.ErrTooFewShards
		}
		broadcastWait := waits[0]
		waits = waits[1:]

		locations, complete, err := l.locateWithin(ctx, hexHash, except, broadcastWait)
		if complete && locations == previous {
			waits = nil // another call would find nothing new
		}
		previous = locations
		return locations, err
	}
}

// sendRequest asks all data services and returns a channel with their replies. It waits while
// maxInFlight other requests are open. The caller must cancel ctx to end the request.
func (l *Locator) sendRequest(ctx context.Context, hexHash string, live []string) (<-chan rabbitmq.Message, error) {
	select {
	case l.inFlight <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	releasePermit := func() { <-l.inFlight }
	context.AfterFunc(ctx, releasePermit)

	replies, err := l.broker.Request(ctx, exchange, []byte(hexHash))
	if errors.Is(err, rabbitmq.ErrAlarm) { // the broker accepts no messages
		return l.sendOverHTTP(ctx, hexHash, live), nil
	}
	return replies, err
}

// sendOverHTTP asks the data services in live without the broker, and returns a channel with their
// replies.
func (l *Locator) sendOverHTTP(ctx context.Context, hexHash string, live []string) <-chan rabbitmq.Message {
	replies := make(chan rabbitmq.Message, len(live))
	for _, address := range live {
		go func() {
			body, err := l.dataClient.Locate(ctx, address, hexHash)
			if err != nil {
				return // the data service counts as silent
			}
			replies <- rabbitmq.Message{Body: body}
		}()
	}
	return replies
}
