// Package locate finds objects. It asks the homes of the shards, and all data services only if that is not enough.
package locate

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/apiservice/members"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/rs"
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
	// maxInFlight limits how many requests from one API service can wait for replies at the same time. More would only
	// queue up in the broker and time out there.
	maxInFlight = 8
)

// answer is the reply of a data service. Data services reply even if they do not have the object.
type answer struct {
	Address string `json:"address"`
	Shards  []int  `json:"shards"`
}

// Locator finds objects. It is safe for concurrent use.
type Locator struct {
	broker   *rabbitmq.Client
	members  *members.Members
	peers    *peer.Client
	counts   metrics.Locates
	log      *slog.Logger
	inFlight chan struct{} // a semaphore
}

// NewLocator returns a Locator. It asks homes through peers, and everybody through broker. While a broker alarm is
// active, it uses peers for both.
func NewLocator(broker *rabbitmq.Client, dataServices *members.Members, peers *peer.Client,
	counts metrics.Locates, log *slog.Logger) *Locator {
	return &Locator{broker, dataServices, peers, counts, log, make(chan struct{}, maxInFlight)}
}

// Locate returns which data services hold the shards of an object. If some are not at home, it asks all live data
// services. If one has just died or is overloaded, Locate waits for the whole timeout. complete is false then, because
// that data service may hold the missing shards. The error can be returned to the client.
func (l *Locator) Locate(ctx context.Context, b rs.Blob) (found placement.Locations, complete bool, err error) {
	return l.locate(ctx, b, placement.Locations{}, timeout)
}

func (l *Locator) locate(ctx context.Context, b rs.Blob, except placement.Locations, wait time.Duration) (
	found placement.Locations, complete bool, err error) {
	defer l.counts.Took.UpdateDuration(time.Now())
	found, _ = l.askHomes(ctx, b)
	for shard := range found {
		if found[shard] == except[shard] {
			found[shard] = ""
		}
	}
	if found.NumShards() == b.Stored() {
		return found, true, nil
	}
	return l.askEverybody(ctx, b, found, except, wait)
}

// LocateForWrite returns where the shards of a blob are, before a PUT. If no home has a shard, the blob is most likely
// new, so it asks nobody else. If it is not new, it is stored twice until maintenance has removed the old shards.
func (l *Locator) LocateForWrite(ctx context.Context, b rs.Blob) (placement.Locations, error) {
	defer l.counts.Took.UpdateDuration(time.Now())
	found, replied := l.askHomes(ctx, b)
	if found.NumShards() == b.Stored() || found.NumShards() == 0 && replied {
		return found, nil
	}
	found, _, err := l.askEverybody(ctx, b, found, placement.Locations{}, timeout)
	return found, err
}

// askHomes returns the shards that are at home, and whether any home has replied. It asks over HTTP, and skips homes
// that were slow recently.
func (l *Locator) askHomes(ctx context.Context, b rs.Blob) (found placement.Locations, replied bool) {
	ctx, cancel := context.WithTimeout(ctx, timeout/2)
	defer cancel()
	var answers [rs.Shards]answer
	var asking sync.WaitGroup
	for shard, home := range l.members.Homes(b) {
		if home == "" || l.peers.IsSlow(home) {
			continue
		}
		asking.Go(func() {
			body, err := l.peers.Locate(ctx, home, hash.Hash(b.Hash()).Hex())
			if err == nil && json.Unmarshal(body, &answers[shard]) == nil && slices.Contains(answers[shard].Shards, shard) {
				found[shard] = home
			}
		})
	}
	asking.Wait()
	return found, slices.ContainsFunc(answers[:], func(a answer) bool { return a.Address != "" })
}

// askEverybody adds the shards that all live data services hold to those at home.
func (l *Locator) askEverybody(ctx context.Context, b rs.Blob, atHome, except placement.Locations, wait time.Duration) (
	found placement.Locations, complete bool, err error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	live, incomplete := l.members.Live()
	replies, err := l.request(ctx, hash.Hash(b.Hash()).Hex(), live)
	if err != nil {
		return atHome, false, err
	}
	ctx, cancel := context.WithTimeout(ctx, wait) // starts when the request has been sent
	defer cancel()
	found, slow, complete := l.holders(ctx, replies, live, atHome, except)
	for _, a := range slow {
		found = found.MergeMissing(a.Address, a.Shards)
	}
	if found.NumShards() < b.Needed() {
		err = incomplete // unknown data services may hold more
	}
	return found, complete && incomplete == nil, err
}

// holders reads replies until all data services in live have replied, or ctx is done. It ignores malformed replies. It
// also ignores replies from addresses without heartbeats, because nothing vouches for such an address. slow
// contains the replies of data services that were slow recently, perhaps because a disk hangs.
func (l *Locator) holders(ctx context.Context, replies <-chan rabbitmq.Message,
	live []string, atHome, except placement.Locations) (found placement.Locations, slow []answer, complete bool) {
	found, silent := atHome, map[string]bool{}
	for _, address := range live {
		silent[address] = true
	}
	for len(silent) > 0 {
		select {
		case <-ctx.Done():
			l.counts.Missing.Add(len(silent))
			return found, slow, false
		case reply := <-replies:
			var a answer
			if err := json.Unmarshal(reply.Body, &a); err != nil {
				l.log.WarnContext(ctx, "malformed reply from a data service", "error", err)
				continue
			}
			a.Shards = slices.DeleteFunc(a.Shards, func(n int) bool { return n >= 0 && n < rs.Shards && except[n] == a.Address })
			switch {
			case !silent[a.Address]:
			case l.peers.IsSlow(a.Address):
				slow = append(slow, a)
			default:
				found = found.Merge(a.Address, a.Shards)
			}
			delete(silent, a.Address)
		}
	}
	return found, slow, true
}

// Retrying returns a function that locates an object for a reader, without the copies in except. The reader can call it
// again if it finds too few intact shards. After the third call, or two equal results, it returns rs.ErrTooFewShards.
// The first call waits only half as long: if one data service has just stopped, the others usually have enough shards.
func (l *Locator) Retrying(b rs.Blob) func(context.Context, placement.Locations) (placement.Locations, error) {
	waits, last := []time.Duration{timeout / 2, timeout, timeout}, placement.Locations{}
	return func(ctx context.Context, except placement.Locations) (found placement.Locations, err error) {
		if len(waits) == 0 {
			return found, rs.ErrTooFewShards
		}
		found, complete, err := l.locate(ctx, b, except, waits[0])
		if waits = waits[1:]; complete && found == last {
			waits = nil
		}
		last = found
		return found, err
	}
}

// request asks all data services and returns a channel with their replies. During an alarm, the broker accepts no
// messages, so request asks each data service over HTTP instead.
func (l *Locator) request(ctx context.Context, name string, live []string) (<-chan rabbitmq.Message, error) {
	select {
	case l.inFlight <- struct{}{}:
		context.AfterFunc(ctx, func() { <-l.inFlight })
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	replies, err := l.broker.Request(ctx, exchange, []byte(name))
	if !errors.Is(err, rabbitmq.ErrAlarm) {
		return replies, err
	}
	answers := make(chan rabbitmq.Message, len(live))
	for _, address := range live {
		go func() {
			if body, err := l.peers.Locate(ctx, address, name); err == nil {
				answers <- rabbitmq.Message{Body: body}
			}
		}()
	}
	return answers, nil
}
