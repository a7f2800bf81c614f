package vitals

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"gostore/chapter12/es"
	"gostore/common/hash"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// Reporter sends the heartbeats of an API service. It is safe for concurrent use.
type Reporter struct {
	broker  requester
	process string
	address string
	check   func() error

	degradedWrites *metrics.Counter
	failedReads    *metrics.Counter

	mu          sync.Mutex
	writeFailed time.Time // zero if the latest write has succeeded
	failures    failures
	suspects    map[hash.Hash]bool
	urgent      chan struct{} // the first suspect does not wait for the next heartbeat
}

// requester is implemented by rabbitmq.Client.
type requester interface {
	Request(ctx context.Context, exchange string, body []byte) (<-chan rabbitmq.Message, error)
}

// NewReporter returns the reporter of the API service at address. check returns why that cannot
// serve clients, and must not block.
func NewReporter(broker requester, address string, check func() error, stats *metrics.Set) *Reporter {
	return &Reporter{
		broker:         broker,
		process:        rand.Text(),
		address:        address,
		check:          check,
		degradedWrites: stats.DegradedWrites(),
		failedReads:    stats.FailedReads(),
		suspects:       map[hash.Hash]bool{},
		urgent:         make(chan struct{}, 1),
	}
}

// Run sends a heartbeat every second, until ctx is done.
func (r *Reporter) Run(ctx context.Context) {
	for ctx.Err() == nil {
		r.beat(ctx)
	}
}

// beat sends one heartbeat, and reads replies until the next one is due.
func (r *Reporter) beat(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()

	body, _ := json.Marshal(r.nextHeartbeat()) // cannot fail
	replies, err := r.broker.Request(ctx, exchange, body)
	if err != nil {
		<-ctx.Done() // the broker's client logs the cause
		return
	}

	for {
		select {
		case reply := <-replies:
			r.forgetVerified(reply.Body)
		case <-r.urgent:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (r *Reporter) nextHeartbeat() heartbeat {
	beat := heartbeat{Process: r.process}
	beat.Address = r.address
	beat.KnownFormat = es.Format
	beat.DegradedWrites = r.degradedWrites.Get()
	beat.FailedReads = r.failedReads.Get()
	if err := r.check(); err != nil {
		beat.Problem = fmt.Sprintf("%.500s", err)
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	beat.WriteFailed = time.Since(r.writeFailed) < failedWriteAge
	beat.FailingWith = r.failures.ongoing()

	// The order of a map varies, so suspects that cannot be verified do not hide the others.
	beat.Suspects = len(r.suspects)
	for blobHash := range r.suspects {
		if len(beat.Named) == maxNamed {
			break
		}
		beat.Named = append(beat.Named, blobHash)
	}
	return beat
}

// forgetVerified removes the suspects that a reply lists. It ignores a malformed reply.
func (r *Reporter) forgetVerified(reply []byte) {
	var verified hashList
	if err := json.Unmarshal(reply, &verified); err != nil {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	for _, blobHash := range verified {
		delete(r.suspects, blobHash)
	}
}

// NoteWrite records whether the data services have stored a blob. They may refuse it although their
// heartbeats show nothing wrong, for example because of a quota or a firewall.
func (r *Reporter) NoteWrite(isStored bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if isStored {
		r.writeFailed = time.Time{}
	} else {
		r.writeFailed = time.Now()
	}
}

// CountDegradedWrite counts a blob that was stored less safely than promised.
func (r *Reporter) CountDegradedWrite() { r.degradedWrites.Inc() }

// CountFailedRead counts a read of a blob that has failed through no fault of the client.
func (r *Reporter) CountFailedRead() { r.failedReads.Inc() }

// AddSuspect asks maintenance to verify the files of a blob. It does not wait for that.
func (r *Reporter) AddSuspect(blobHash hash.Hash) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if len(r.suspects) == 0 {
		select {
		case r.urgent <- struct{}{}:
		default: // already signaled
		}
	}
	if len(r.suspects) < maxSuspects {
		r.suspects[blobHash] = true
	}
}
