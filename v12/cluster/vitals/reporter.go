package vitals

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"gostore/chapter12/format"
	"gostore/chapter12/internal/fresh"
	"gostore/common/hash"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// Reporter sends the heartbeats of an API service. It is safe for concurrent use.
type Reporter struct {
	broker    requester
	process   string
	address   string
	checks    []Check
	selfCheck *fresh.Check

	degradedWrites *metrics.Counter
	failedReads    *metrics.Counter

	mu          sync.Mutex
	checked     time.Time // when the last self-check began
	writeFailed time.Time // zero if the latest write has succeeded
	failures    failures
	suspects    map[hash.Hash]bool
	urgent      chan struct{} // a self-check and the first suspect do not wait for the next heartbeat
}

// requester is implemented by rabbitmq.Client.
type requester interface {
	Notify(ctx context.Context, exchange string, body []byte) (<-chan rabbitmq.Message, error)
}

// Check is one thing that an API service needs to serve clients.
type Check struct {
	Problem func() error          // returns what is known to be wrong, without waiting
	Refresh func(context.Context) // brings that up to date; nil if it always is
}

// NewReporter returns the reporter of the API service at address. It reports the first problem of
// the checks.
func NewReporter(broker requester, address string, checks []Check, stats *metrics.Set) *Reporter {
	r := &Reporter{
		broker:         broker,
		process:        rand.Text(),
		address:        address,
		checks:         checks,
		checked:        time.Now(),
		degradedWrites: stats.DegradedWrites(),
		failedReads:    stats.FailedReads(),
		suspects:       map[hash.Hash]bool{},
		urgent:         make(chan struct{}, 1),
	}
	r.selfCheck = fresh.NewCheck(r.checkSelf, interval)
	return r
}

// Run sends a heartbeat every second, until ctx is done.
func (r *Reporter) Run(ctx context.Context) {
	background := service.NewGroup(ctx)
	defer background.Stop()
	background.Go(r.selfCheck.Run)

	for ctx.Err() == nil {
		r.beat(ctx)
	}
}

// checkSelf refreshes all checks, and sends the result. It never fails.
func (r *Reporter) checkSelf(ctx context.Context) error {
	began := time.Now()

	var refreshes sync.WaitGroup
	for _, check := range r.checks {
		if check.Refresh != nil {
			refreshes.Go(func() { check.Refresh(ctx) })
		}
	}
	refreshes.Wait()

	r.mu.Lock()
	defer r.mu.Unlock()

	r.checked = began
	r.beatSoon()
	return nil
}

// problem returns why this API service cannot serve clients, or nil.
func (r *Reporter) problem() error {
	for _, check := range r.checks {
		if err := check.Problem(); err != nil {
			return err
		}
	}
	return nil
}

// beatSoon sends the next heartbeat without a pause.
func (r *Reporter) beatSoon() {
	select {
	case r.urgent <- struct{}{}:
	default: // already signaled
	}
}

// beat sends one heartbeat, and reads replies until the next one is due.
func (r *Reporter) beat(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()

	body, _ := json.Marshal(r.nextHeartbeat()) // cannot fail
	replies, err := r.broker.Notify(ctx, exchange, body)
	if err != nil {
		<-ctx.Done() // the broker's client logs the cause
		return
	}

	for {
		select {
		case reply := <-replies:
			if string(reply.Body) == checkRequest {
				r.selfCheck.Soon()
			} else {
				r.forgetVerified(reply.Body)
			}
		case <-r.urgent:
			if len(replies) == 0 {
				return
			}
			r.beatSoon() // after the reply, or maintenance would verify its suspects again
		case <-ctx.Done():
			return
		}
	}
}

func (r *Reporter) nextHeartbeat() heartbeat {
	beat := heartbeat{Process: r.process}
	beat.Address = r.address
	beat.KnownFormat = format.Current
	beat.DegradedWrites = r.degradedWrites.Get()
	beat.FailedReads = r.failedReads.Get()

	r.mu.Lock()
	defer r.mu.Unlock()

	beat.CheckAge = time.Since(r.checked)
	if err := r.problem(); err != nil {
		beat.Problem = fmt.Sprintf("%.500s", err)
	}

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

// CountDegradedWrite counts a blob that was stored less safely than promised. If the process ends
// before its next heartbeat, that blob is left to the next regular count.
func (r *Reporter) CountDegradedWrite() { r.degradedWrites.Inc() }

// CountFailedRead counts a read of a blob that has failed through no fault of the client.
func (r *Reporter) CountFailedRead() { r.failedReads.Inc() }

// AddSuspect asks maintenance to verify the files of a blob. It does not wait for that.
func (r *Reporter) AddSuspect(blobHash hash.Hash) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if len(r.suspects) == 0 {
		r.beatSoon()
	}
	if len(r.suspects) < maxSuspects {
		r.suspects[blobHash] = true
	}
}
