package vitals

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"gostore/chapter12/internal/fresh"
	"gostore/common/hash"
	"gostore/common/rabbitmq"
)

const (
	// lifetime is how long an API service is remembered after its last heartbeat. It stores
	// nothing, so it may leave for good without notice.
	lifetime = 5 * time.Second
	// roundTime is how long it takes after connecting to hear from every API service.
	roundTime = 1500 * time.Millisecond
	// maxServices limits the memory that forged heartbeats can take.
	maxServices = 1000
)

// Summary is what maintenance knows about the API services.
type Summary struct {
	Complete bool      `json:"complete"` // the broker has worked long enough to hear from all
	Services []Service `json:"services"` // sorted by address
	Suspects int       `json:"suspects"` // of all API services
}

// Service is an API service that sends heartbeats. The times are those of the receiver's clock.
type Service struct {
	State
	Heard      time.Time `json:"heard"`
	ReadFailed time.Time `json:"readFailed,omitzero"` // when FailedReads last increased
}

// Monitor receives the heartbeats of the API services. It is safe for concurrent use.
type Monitor struct {
	broker  subscriber
	heard   fresh.Signal // after each heartbeat
	alerted fresh.Signal // after one with suspects, or with a new degraded write

	mu           sync.Mutex
	senders      map[string]*sender // by process
	lastDegraded time.Time
}

// sender is a Service with its suspects.
type sender struct {
	Service
	message  rabbitmq.Message // its last heartbeat, to reply to
	checked  time.Time        // when it last began to check itself
	pending  hashList         // wait to be verified; at most maxNamed
	verified hashList         // for the reply to its next heartbeat
}

// subscriber is implemented by rabbitmq.Client.
type subscriber interface {
	Subscribe(exchange string, handle func(context.Context, rabbitmq.Message))
	Reply(ctx context.Context, request rabbitmq.Message, body []byte) error
	ListeningSince() (time.Time, error)
}

// NewMonitor returns a monitor that listens while broker runs.
func NewMonitor(broker subscriber) *Monitor {
	m := &Monitor{broker: broker, senders: map[string]*sender{}}
	broker.Subscribe(exchange, m.hear)
	return m
}

// hear records a heartbeat, and replies if suspects of its sender have been verified.
func (m *Monitor) hear(ctx context.Context, message rabbitmq.Message) {
	beat, ok := parse(message)
	if !ok {
		return
	}

	verified := m.record(beat, message)
	m.heard.Notify()
	if len(verified) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()

	body, _ := json.Marshal(verified)      // cannot fail
	_ = m.broker.Reply(ctx, message, body) // without the reply, the sender names them again
}

// parse returns the heartbeat in a message, unless that is malformed or names no store. Messages
// that name another store do not get here.
func parse(message rabbitmq.Message) (beat heartbeat, ok bool) {
	if message.Store == "" || len(message.Body) > maxMessage {
		return heartbeat{}, false
	}
	if err := json.Unmarshal(message.Body, &beat); err != nil {
		return heartbeat{}, false
	}

	hasSender := beat.Process != "" && beat.Address != ""
	isWithinLimits := beat.Suspects <= maxSuspects && len(beat.Named) <= min(beat.Suspects, maxNamed)
	return beat, hasSender && isWithinLimits
}

// record remembers a heartbeat, and returns the sender's suspects that were verified since its
// previous one.
func (m *Monitor) record(beat heartbeat, message rabbitmq.Message) hashList {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.forgetSilent()
	from, isKnown := m.senders[beat.Process]
	if !isKnown {
		if len(m.senders) >= maxServices {
			return nil
		}
		from = &sender{}
		m.senders[beat.Process] = from
	}

	from.Heard = time.Now()
	from.message = message
	from.checked = from.Heard.Add(-max(beat.CheckAge, 0))

	if beat.DegradedWrites > from.DegradedWrites {
		m.lastDegraded = from.Heard
		m.alerted.Notify()
	}
	if beat.Suspects > 0 {
		m.alerted.Notify()
	}
	if isKnown && beat.FailedReads > from.FailedReads { // those in a first heartbeat may be weeks old
		from.ReadFailed = from.Heard
	}
	from.State = beat.State

	verified := from.verified
	from.verified = nil
	from.Suspects = max(from.Suspects-len(verified), 0)
	from.pending = slices.DeleteFunc(beat.Named, func(named hash.Hash) bool {
		return slices.Contains(verified, named)
	})
	return verified
}

// forgetSilent removes the API services without a recent heartbeat. The caller must hold mu.
func (m *Monitor) forgetSilent() {
	maps.DeleteFunc(m.senders, func(_ string, from *sender) bool {
		return time.Since(from.Heard) > lifetime
	})
}

// Summary returns the API services that have sent a heartbeat in the last few seconds. Call Refresh
// first, or an idle one does not count as ready.
func (m *Monitor) Summary() Summary {
	summary := Summary{Services: []Service{}} // [] in JSON, not null

	since, err := m.broker.ListeningSince()
	summary.Complete = err == nil && time.Since(since) >= roundTime

	m.mu.Lock()
	defer m.mu.Unlock()

	m.forgetSilent()
	for _, from := range m.senders {
		summary.Services = append(summary.Services, from.summary())
		summary.Suspects += from.Suspects
	}

	slices.SortFunc(summary.Services, func(a, b Service) int { return strings.Compare(a.Address, b.Address) })
	return summary
}

// Alerted returns a channel that is closed when a heartbeat next has suspects, or a new degraded
// write.
func (m *Monitor) Alerted() <-chan struct{} {
	return m.alerted.Next()
}

// LastDegraded returns when a heartbeat last reported a degraded write, or the zero time.
func (m *Monitor) LastDegraded() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lastDegraded
}

// TakeSuspects returns the suspects in the latest heartbeats, by process, each heartbeat's only
// once. Later heartbeats name them again until they are passed to MarkVerified.
func (m *Monitor) TakeSuspects() map[string][]hash.Hash {
	m.mu.Lock()
	defer m.mu.Unlock()

	suspects := map[string][]hash.Hash{}
	for process, from := range m.senders {
		if len(from.pending) > 0 {
			suspects[process] = from.pending
			from.pending = nil
		}
	}
	return suspects
}

// MarkVerified lets a process forget a suspect.
func (m *Monitor) MarkVerified(process string, blobHash hash.Hash) {
	m.mu.Lock()
	defer m.mu.Unlock()

	from, isKnown := m.senders[process]
	if !isKnown {
		return
	}

	from.verified = append(from.verified, blobHash)
	from.pending = slices.DeleteFunc(from.pending, func(named hash.Hash) bool { return named == blobHash })
}
