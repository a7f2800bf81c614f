// Package heartbeat tracks which data services are alive: those that have sent a heartbeat in the last few seconds.
package heartbeat

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gostore/common/httpd"
	"gostore/common/peer"
	"gostore/common/rabbitmq"
)

// exchange receives the heartbeats of data services. Each begins with an address and the number of free bytes.
const exchange = "apiServers"

// rollCall reaches all data services. They respond to any message with a heartbeat.
const rollCall = "rollCall"

const (
	// lifetime is how long a data service counts as alive after its last heartbeat.
	lifetime = 5 * time.Second
	// replyTime is how long data services may take to respond to a roll call.
	replyTime = 250 * time.Millisecond
	// roundTime is how long it takes to hear from every data service. Each sends a heartbeat once a second.
	// After a restart of the broker it may take half a second longer to reconnect.
	roundTime = 1500 * time.Millisecond
	// maxServices limits the memory that forged heartbeats can take.
	maxServices = 500
	// maxMessage is the maximum length of a heartbeat, in bytes. A DNS name has at most 253 bytes, a number 19, an ID 26.
	maxMessage = 400
)

// Monitor listens to heartbeats. It is safe for concurrent use.
type Monitor struct {
	broker *rabbitmq.Client
	asks   bool // see WithRollCall

	mu   sync.Mutex
	last map[string]beat // by address
}

// beat is the last heartbeat of a data service.
type beat struct {
	heard time.Time
	free  int64 // bytes
}

// NewMonitor returns a monitor that listens while broker runs.
func NewMonitor(broker *rabbitmq.Client) *Monitor {
	m := &Monitor{broker: broker, last: map[string]beat{}}
	broker.Subscribe(exchange, func(_ context.Context, beat rabbitmq.Message) { m.hear(beat.Body) })
	return m
}

// hear records a heartbeat. It ignores messages that do not begin with HOST:PORT, because the API service sends
// requests to that address.
func (m *Monitor) hear(body []byte) {
	if len(body) > maxMessage {
		return
	}
	address, free, ok := parse(string(body))
	if !ok {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.forgetDead()
	if _, known := m.last[address]; known || len(m.last) < maxServices {
		m.last[address] = beat{time.Now(), free}
	}
}

// parse returns the address and the free bytes in a heartbeat. It ignores further fields.
func parse(message string) (address string, free int64, ok bool) {
	address, rest, _ := strings.Cut(message, " ")
	number, _, _ := strings.Cut(rest, " ")
	n, err := strconv.ParseUint(number, 10, 63)
	return address, int64(n), err == nil && peer.IsAddress(address)
}

// forgetDead removes data services without a recent heartbeat. It removes none while the broker is unreachable or in
// an alarm, and for one lifetime afterwards, because heartbeats cannot arrive then. The caller must hold mu.
func (m *Monitor) forgetDead() {
	since, err := m.broker.Since()
	if err != nil || time.Since(since) <= lifetime {
		return
	}
	maps.DeleteFunc(m.last, func(_ string, b beat) bool { return time.Since(b.heard) > lifetime })
}

// Live returns the addresses of the live data services, sorted. If there may be others, incomplete is an error to send
// to the client, because an object on one of the others would look missing.
func (m *Monitor) Live() (addresses []string, incomplete error) {
	since, err := m.broker.Since()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.forgetDead()
	addresses = slices.Sorted(maps.Keys(m.last))
	switch {
	case err != nil:
		return addresses, err
	case time.Since(since) < m.settling():
		return addresses, httpd.Unavailable("just connected to the message broker, the data services are not known yet")
	case len(addresses) == 0:
		return nil, httpd.Unavailable("no data service is alive")
	}
	return addresses, nil
}

// WithRollCall makes m ask for heartbeats when it connects, so that it need not wait for the next ones. It returns m.
// Call it before the broker runs.
func (m *Monitor) WithRollCall() *Monitor {
	m.broker.Greet(rollCall)
	m.asks = true
	return m
}

// settling returns how long it takes after connecting to hear from every data service. If the broker was down, some of
// them may reconnect after us and miss the roll call.
func (m *Monitor) settling() time.Duration {
	if m.asks && !m.broker.Retried() {
		return replyTime
	}
	return roundTime
}

// Ready returns an error if Live may not know all data services.
func (m *Monitor) Ready() error {
	_, incomplete := m.Live()
	return incomplete
}

// Free returns how many bytes a data service has free, according to its last heartbeat.
func (m *Monitor) Free(address string) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last[address].free
}

// Choose returns the data services with space for size bytes of new content (−1: unknown), in random order. If there
// are fewer than n, it returns all live ones. A data service without space refuses the content.
func (m *Monitor) Choose(size int64, n int) ([]string, error) {
	live, err := m.Live()
	if err != nil {
		return nil, err
	}
	rand.Shuffle(len(live), func(i, k int) { live[i], live[k] = live[k], live[i] })
	m.mu.Lock()
	defer m.mu.Unlock()
	full := func(address string) bool { return m.last[address].free < max(size, 1) }
	if candidates := slices.DeleteFunc(slices.Clone(live), full); len(candidates) >= n {
		return candidates, nil
	}
	return live, nil
}
