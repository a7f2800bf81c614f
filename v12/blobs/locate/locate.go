// Package locate finds objects. It first asks the home of each shard: the data service that should
// hold it. It asks all data services only if that is not enough.
package locate

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/cluster/members"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/budget"
	"gostore/common/hash"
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
	members    *members.Members
	dataClient *peer.Client
	counts     metrics.Locates
	log        *slog.Logger

	inFlight chan struct{} // a semaphore
}

// NewLocator returns a Locator. It asks homes through dataClient, and everybody through broker.
// dataClient knows which data services are slow.
// It also carries the requests while the broker accepts no messages.
func NewLocator(broker *rabbitmq.Client, dataServices *members.Members, dataClient *peer.Client,
	counts metrics.Locates, log *slog.Logger) *Locator {
	return &Locator{
		broker:     broker,
		members:    dataServices,
		dataClient: dataClient,
		counts:     counts,
		log:        log,
		inFlight:   make(chan struct{}, maxInFlight),
	}
}

// Locate returns which data services hold the shards of a blob. If some shards are not at home, it
// asks all live data services.
//
// If a data service has just died or is overloaded, Locate waits for the whole timeout. complete is
// false then, because that data service may hold the missing shards. An HTTP handler can return the
// error as it is. Even with an error, locations has the shards that were found.
func (l *Locator) Locate(ctx context.Context, blob rs.Blob) (
	locations placement.Locations, complete bool, err error) {
	return l.locateWithin(ctx, blob, placement.Locations{}, timeout)
}

// locateWithin is like Locate, but waits up to broadcastWait for the replies after it has asked all
// data services.
// except has the addresses at which the caller could not read a shard. Those copies are left out,
// so that another copy of the shard can be found.
func (l *Locator) locateWithin(ctx context.Context, blob rs.Blob, except placement.Locations,
	broadcastWait time.Duration) (locations placement.Locations, complete bool, err error) {
	start := time.Now()
	defer l.counts.Took.UpdateDuration(start)

	atHome, _ := l.askHomes(ctx, blob) // has its own timeout; which homes replied is irrelevant
	for shard := range atHome {
		if atHome[shard] == except[shard] {
			atHome[shard] = ""
		}
	}
	if atHome.NumShards() == blob.StoredShards() {
		return atHome, true, nil
	}

	return l.askEverybody(ctx, blob, atHome, except, broadcastWait)
}

// LocateForWrite returns where a PUT should look for the encoding of a blob. If no home has a
// shard, the blob is most likely new, so it asks no other data service. If it is not new, it is
// stored twice until maintenance has removed the old shards.
//
// For a new blob it returns the homes too, so that a PUT sends the same requests as for a stored
// one.
func (l *Locator) LocateForWrite(ctx context.Context, blob rs.Blob) (placement.Locations, error) {
	start := time.Now()
	defer l.counts.Took.UpdateDuration(start)

	atHome, replied := l.askHomes(ctx, blob)
	enoughAtHome := atHome.NumShards() >= blob.NeededShards()
	looksNew := atHome.NumShards() == 0 && replied.NumShards() > 0
	if enoughAtHome || looksNew {
		return replied, nil
	}

	// A PUT goes ahead even if some data services have not replied.
	locations, _, err := l.askEverybody(ctx, blob, atHome, placement.Locations{}, timeout)
	return locations, err
}

// LocateExcept is like Locate, but leaves out the copies at except, and looks for others.
func (l *Locator) LocateExcept(ctx context.Context, blob rs.Blob, except placement.Locations) (
	placement.Locations, error) {
	locations, _, err := l.locateWithin(ctx, blob, except, timeout) // a PUT does not need all replies
	return locations, err
}

// askHomes returns the shards that are at home, and the homes that have replied. It skips homes
// that were slow recently.
func (l *Locator) askHomes(ctx context.Context, blob rs.Blob) (atHome, replied placement.Locations) {
	freePermit := budget.TakePermit(ctx)
	defer freePermit()

	ctx, cancel := context.WithTimeout(ctx, timeout/2)
	defer cancel()

	hexHash := hash.Hash(blob.Hash()).Hex()
	homes := l.members.Homes(blob)

	var answers [rs.Shards]answer
	var requests sync.WaitGroup
	for shard, home := range homes {
		if home == "" || l.dataClient.IsSlow(home) {
			continue
		}
		requests.Go(func() {
			answers[shard] = l.askHome(ctx, home, hexHash)
		})
	}
	requests.Wait()

	for shard, reply := range answers {
		if reply.Address != "" {
			replied[shard] = homes[shard]
		}
		if slices.Contains(reply.Shards, shard) {
			atHome[shard] = homes[shard]
		}
	}
	return atHome, replied
}

// askHome asks one data service over HTTP. The answer is empty if it does not reply, and has no
// shards if its reply is malformed.
func (l *Locator) askHome(ctx context.Context, home, hexHash string) answer {
	body, err := l.dataClient.Locate(ctx, home, hexHash)
	if err != nil {
		return answer{}
	}

	var reply answer
	if err := json.Unmarshal(body, &reply); err != nil {
		return answer{Address: reply.Address}
	}
	return reply
}

// askEverybody asks all live data services, and returns their shards together with those in atHome.
// Its other parameters and its results are like those of locateWithin.
func (l *Locator) askEverybody(ctx context.Context, blob rs.Blob, atHome, except placement.Locations,
	broadcastWait time.Duration) (locations placement.Locations, complete bool, err error) {
	ctx, endRequest := context.WithCancel(ctx)
	defer endRequest()

	// liveErr means that there may be more data services. The known ones may still be enough.
	live, liveErr := l.members.Live()

	hexHash := hash.Hash(blob.Hash()).Hex()
	replies, err := l.sendRequest(ctx, hexHash, live)
	if err != nil {
		return atHome, false, err
	}

	ctx, cancel := context.WithTimeout(ctx, broadcastWait) // starts when the request has been sent
	defer cancel()

	locations, slowReplies, complete := l.collectHolders(ctx, replies, live, atHome, except)

	// Use slow data services only where the others are not enough.
	for _, reply := range slowReplies {
		locations = locations.MergeMissing(reply.Address, reply.Shards)
	}

	if liveErr != nil {
		if locations.NumShards() < blob.NeededShards() {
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
	atHome, except placement.Locations) (locations placement.Locations, slowReplies []answer, complete bool) {
	silent := map[string]bool{} // the data services that have not replied yet
	for _, address := range live {
		silent[address] = true
	}

	locations = atHome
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
func (l *Locator) Retrying(blob rs.Blob) func(context.Context, placement.Locations) (placement.Locations, error) {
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

		locations, complete, err := l.locateWithin(ctx, blob, except, broadcastWait)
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

// heartbeatRound is how long it takes to hear from every data service without a roll call.
const heartbeatRound = 1500 * time.Millisecond

// LocateAmongAll is like Locate, but does not trust a roll call, which a data service may have
// missed. If it finds nothing just after connecting, it waits for all heartbeats and asks again.
func (l *Locator) LocateAmongAll(ctx context.Context, blob rs.Blob) (
	locations placement.Locations, complete bool, err error) {
	listeningSince, _ := l.broker.ListeningSince() // Locate reports the error
	wait := heartbeatRound - time.Since(listeningSince)

	locations, complete, err = l.Locate(ctx, blob)
	looksAbsent := complete && locations.NumShards() == 0
	if !looksAbsent || wait <= 0 {
		return locations, complete, err
	}

	select {
	case <-ctx.Done():
		return locations, false, ctx.Err()
	case <-time.After(wait):
		return l.Locate(ctx, blob)
	}
}
