// Package heartbeat tracks which data services are alive: those that have sent a heartbeat in the
// last few seconds.
package heartbeat

import (
	"context"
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

// exchange receives the heartbeats of data services. Each begins with an address and the number of
// free bytes.
const exchange = "apiServers"

// rollCall is an exchange to all data services. They respond to any message with a heartbeat.
const rollCall = "rollCall"

const (
	// lifetime is how long a data service counts as alive after its last heartbeat.
	lifetime = 5 * time.Second
	// replyTime is how long data services may take to respond to a roll call.
	replyTime = 250 * time.Millisecond
	// roundTime is how long it takes to hear from every data service. Each sends a heartbeat once a
	// second. After a restart of the broker it may take half a second longer to reconnect.
	roundTime = 1500 * time.Millisecond
	// maxServices limits the memory that forged heartbeats can take.
	maxServices = 500
	// maxMessage is the maximum length of a heartbeat, in bytes. A DNS name has at most 253 bytes,
	// a number 19, an ID 26.
	maxMessage = 400
)

// Monitor listens to heartbeats. It is safe for concurrent use.
type Monitor struct {
	broker *rabbitmq.Client

	usesRollCall bool // it asks for heartbeats when it connects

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

	broker.Subscribe(exchange, func(_ context.Context, message rabbitmq.Message) {
		m.hear(message.Body)
	})
	return m
}

// hear records a heartbeat. It ignores messages that do not begin with HOST:PORT, because the API
// service sends requests to that address.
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
	_, known := m.last[address]
	if !known && len(m.last) >= maxServices {
		return
	}

	m.last[address] = beat{heard: time.Now(), free: free}
}

// parse returns the address and the free bytes in a heartbeat. It ignores further fields.
func parse(message string) (address string, free int64, ok bool) {
	address, rest, _ := strings.Cut(message, " ")
	if !peer.IsAddress(address) {
		return "", 0, false
	}

	digits, _, _ := strings.Cut(rest, " ")
	number, err := strconv.ParseUint(digits, 10, 63) // 63 bits fit into an int64
	if err != nil {
		return "", 0, false
	}
	return address, int64(number), true
}

// forgetDead removes data services without a recent heartbeat. Heartbeats cannot arrive while the
// broker is unreachable or refuses messages, so it removes none then, and for one lifetime
// afterwards. The caller must hold mu.
func (m *Monitor) forgetDead() {
	listeningSince, err := m.broker.ListeningSince()
	if err != nil {
		return
	}
	if time.Since(listeningSince) <= lifetime {
		return
	}

	for address, last := range m.last {
		if time.Since(last.heard) > lifetime {
			delete(m.last, address)
		}
	}
}

// Live returns the addresses of the live data services, sorted. If the list may be incomplete, it
// returns the list together with an error, because an object on an unknown data service would look
// missing. An empty list is an error too.
func (m *Monitor) Live() ([]string, error) {
	listeningSince, brokerErr := m.broker.ListeningSince()

	m.mu.Lock()
	defer m.mu.Unlock()

	m.forgetDead()
	var addresses []string
	for address := range m.last {
		addresses = append(addresses, address)
	}
	slices.Sort(addresses)

	if brokerErr != nil {
		return addresses, brokerErr
	}
	if time.Since(listeningSince) < m.timeToHearAll() {
		return addresses, httpd.Unavailable("just connected to the message broker, the data services are not known yet")
	}
	if len(addresses) == 0 {
		return nil, httpd.Unavailable("no data service is alive")
	}
	return addresses, nil
}

// WithRollCall makes m ask for heartbeats when it connects, so that it need not wait for the next
// ones. It returns m. Call it before the broker runs.
func (m *Monitor) WithRollCall() *Monitor {
	m.broker.Greet(rollCall)
	m.usesRollCall = true
	return m
}

// timeToHearAll returns how long it takes after connecting to hear from every data service. If the
// broker was down, some of them may reconnect after us and miss the roll call.
func (m *Monitor) timeToHearAll() time.Duration {
	brokerWasDown := m.broker.Retried()
	if m.usesRollCall && !brokerWasDown {
		return replyTime
	}
	return roundTime
}

// Ready returns an error if Live may not know all data services, or knows none.
func (m *Monitor) Ready() error {
	_, err := m.Live()
	return err
}

// Choose returns the data services with space for size bytes (-1: unknown), in random order. If
// there are fewer than needed, it returns all live ones. A data service without space then refuses
// the content itself.
func (m *Monitor) Choose(size int64, needed int) ([]string, error) {
	live, err := m.Live()
	if err != nil {
		return nil, err
	}
	rand.Shuffle(len(live), func(i, k int) {
		live[i], live[k] = live[k], live[i]
	})

	m.mu.Lock()
	defer m.mu.Unlock()

	minFree := max(size, 1) // skip a full disk even if the size is 0 or unknown
	candidates := make([]string, 0, len(live))
	for _, address := range live {
		last := m.last[address]
		if last.free >= minFree {
			candidates = append(candidates, address)
		}
	}

	if len(candidates) < needed {
		return live, nil
	}
	return candidates, nil
}
