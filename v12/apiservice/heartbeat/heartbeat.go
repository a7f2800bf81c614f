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

	"gostore/chapter12/apiservice/placement"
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
	maxServices = 1000
	// maxMessage is the maximum length of a heartbeat, in bytes. A DNS name has at most 253 bytes, a number 19, an ID 26,
	// a domain 64.
	maxMessage = 400
)

// Monitor listens to heartbeats. It is safe for concurrent use.
type Monitor struct {
	// IsMember reports whether the map has an ID. If it is nil, no data service waits. Set it before the broker runs.
	IsMember func(id string) bool

	broker *rabbitmq.Client
	asks   bool // see WithRollCall

	mu   sync.Mutex
	last map[string]Beat // by address

	owners map[string]owner // by address, for all stores
}

// Beat is the last heartbeat of a data service.
type Beat struct {
	placement.Change // what the map should say about it
	Heard            time.Time
	Free             int64 // bytes
	IsOurs           bool  // the disk is bound to this store, or STORE_ID names it
}

// IsRetiring reports whether the operator has set the weight to 0. Such a data service accepts nothing new.
func (b Beat) IsRetiring() bool { return b.ID != "" && b.Weight == 0 }

// Differs reports whether the map needs a change, if it has member for this data service. It ignores a change of the
// weight by up to a tenth, because the size of some file systems varies a little.
func (b Beat) Differs(member placement.Change) bool {
	return max(b.Weight-member.Weight, member.Weight-b.Weight) > member.Weight/10 ||
		b.Weight > 0 && b.Domain != member.Domain
}

// NewMonitor returns a monitor that listens while broker runs.
func NewMonitor(broker *rabbitmq.Client) *Monitor {
	m := &Monitor{broker: broker, last: map[string]Beat{}, owners: map[string]owner{}}
	broker.Overhear = m.noteOwner
	broker.Subscribe(exchange, func(_ context.Context, beat rabbitmq.Message) { m.hear(beat.Body, beat.Store != "") })
	return m
}

// hear records a heartbeat. It ignores messages that do not begin with HOST:PORT, because the API service sends
// requests to that address.
func (m *Monitor) hear(body []byte, isOurs bool) {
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
		m.last[address] = Beat{parseChange(address, string(body)), time.Now(), free, isOurs}
	}
}

// parse returns the address and the free bytes in a heartbeat. It ignores further fields.
func parse(message string) (address string, free int64, ok bool) {
	address, rest, _ := strings.Cut(message, " ")
	number, _, _ := strings.Cut(rest, " ")
	n, err := strconv.ParseUint(number, 10, 63)
	return address, int64(n), err == nil && peer.IsAddress(address)
}

// parseChange returns the last fields of the heartbeat "ADDRESS FREE ID WEIGHT DOMAIN". A data service of an earlier
// chapter sends no weight. It gets no ID here, and never joins the map.
func parseChange(address, message string) placement.Change {
	if fields := strings.Fields(message); len(fields) >= 5 {
		if weight, err := strconv.ParseUint(fields[3], 10, 63); err == nil {
			return placement.Change{ID: fields[2], Address: address, Domain: fields[4], Weight: int64(weight)}
		}
	}
	return placement.Change{Address: address}
}

// Last returns the last heartbeat from an address. If no data service is alive there, it has only that address.
func (m *Monitor) Last(address string) Beat {
	m.mu.Lock()
	defer m.mu.Unlock()
	last := m.last[address]
	last.Address = address
	return last
}

// forgetDead removes data services without a recent heartbeat. It removes none while the broker is unreachable or in
// an alarm, and for one lifetime afterwards, because heartbeats cannot arrive then. The caller must hold mu.
func (m *Monitor) forgetDead() {
	since, err := m.broker.Since()
	if err != nil || time.Since(since) <= lifetime {
		return
	}
	maps.DeleteFunc(m.last, func(_ string, b Beat) bool { return time.Since(b.Heard) > lifetime })
}

// Live returns the addresses of the live data services, sorted. If there may be others, incomplete is an error to send
// to the client, because an object on one of the others would look missing.
func (m *Monitor) Live() (addresses []string, incomplete error) {
	addresses, incomplete = m.Heard()
	if addresses = slices.DeleteFunc(addresses, m.isWaiting); len(addresses) == 0 && incomplete == nil {
		return nil, httpd.Unavailable("no data service is alive")
	}
	return addresses, incomplete
}

// Waiting returns the addresses of the empty disks that have not joined, sorted. They must get no request except an
// invitation, because any write would bind them to this store.
func (m *Monitor) Waiting() []string {
	addresses, _ := m.Heard()
	return slices.DeleteFunc(addresses, func(address string) bool { return !m.isWaiting(address) })
}

func (m *Monitor) isWaiting(address string) bool {
	b := m.Last(address)
	return !b.IsOurs && m.IsMember != nil && !m.IsMember(b.ID)
}

// Store returns the identity of the store.
func (m *Monitor) Store(ctx context.Context) (string, error) { return m.broker.Store(ctx) }

// Heard returns the addresses of all data services that send heartbeats, including the disks that are waiting.
// incomplete is an error for the client if there may be others.
func (m *Monitor) Heard() (addresses []string, incomplete error) {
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
	return m.last[address].Free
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
	full := func(address string) bool { return m.last[address].Free < max(size, 1) || m.last[address].IsRetiring() }
	if candidates := slices.DeleteFunc(slices.Clone(live), full); len(candidates) >= n {
		return candidates, nil
	}
	return live, nil
}
