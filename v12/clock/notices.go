package clock

import (
	"context"
	"encoding/json"
	"maps"
	"sync"
	"time"

	"gostore/common/rabbitmq"
)

// Maintenance can ask the data services for their time, but it does not know all API services and
// standbys. So a program that finds its own clock wrong says so. The notice has no time in it, so a
// delay in the broker cannot make a clock look wrong.

// exchange reaches all maintenance programs. Packages vitals and expiry use it too. Each ignores
// the others' messages, because they lack a field that it requires.
const exchange = "maintenance"

const (
	// noticeInterval is how often a program repeats its notice.
	noticeInterval = time.Second
	// noticeLifetime is how long a notice is remembered.
	noticeLifetime = 5 * time.Second

	// These limit the memory that forged messages can take.
	maxNotices = 1000
	maxMessage = 1 << 10 // bytes
)

// notice is the message of a program whose clock is wrong.
type notice struct {
	Program string `json:"program"`     // such as "API service host1:8888"
	Offset  Offset `json:"clockOffset"` // nanoseconds
}

// requester is implemented by rabbitmq.Client.
type requester interface {
	Request(ctx context.Context, exchange string, body []byte) (<-chan rabbitmq.Message, error)
}

// Announce tells maintenance whenever the clock of this program is wrong, until ctx is done.
func (w *Watcher) Announce(ctx context.Context, broker requester, program string) {
	for ctx.Err() == nil {
		offset := w.knownOffset()

		round, cancel := context.WithTimeout(ctx, noticeInterval)
		if offset != 0 {
			// Other stores on the broker would log a broadcast as the heartbeat of a foreign data
			// service. So this is a request, although nobody replies.
			body, _ := json.Marshal(notice{Program: program, Offset: offset}) // cannot fail
			_, _ = broker.Request(round, exchange, body)                      // the broker's client logs the cause
		}

		<-round.Done()
		cancel()
	}
}

// Monitor receives the notices of all programs. It is safe for concurrent use.
type Monitor struct {
	mu    sync.Mutex
	heard map[string]heardOffset // by program
}

type heardOffset struct {
	offset Offset
	when   time.Time
}

// subscriber is implemented by rabbitmq.Client.
type subscriber interface {
	Subscribe(exchange string, handle func(context.Context, rabbitmq.Message))
}

// NewMonitor returns a monitor that listens while broker runs.
func NewMonitor(broker subscriber) *Monitor {
	m := &Monitor{heard: map[string]heardOffset{}}
	broker.Subscribe(exchange, m.hear)
	return m
}

// hear records a notice, unless the message is malformed or names no store.
func (m *Monitor) hear(_ context.Context, message rabbitmq.Message) {
	if message.Store == "" || len(message.Body) > maxMessage {
		return
	}

	var received notice
	if err := json.Unmarshal(message.Body, &received); err != nil || received.Offset == 0 {
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	m.forgetOld()
	if len(m.heard) < maxNotices {
		m.heard[received.Program] = heardOffset{offset: received.Offset, when: time.Now()}
	}
}

// forgetOld removes the notices that are no longer repeated. The caller must hold mu.
func (m *Monitor) forgetOld() {
	maps.DeleteFunc(m.heard, func(_ string, heard heardOffset) bool { return time.Since(heard.when) > noticeLifetime })
}

// Wrong returns the programs that find their clocks wrong, each with its OwnOffset.
func (m *Monitor) Wrong() map[string]Offset {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.forgetOld()
	offsets := map[string]Offset{}
	for program, heard := range m.heard {
		offsets[program] = heard.offset
	}
	return offsets
}
