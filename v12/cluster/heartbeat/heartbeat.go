// Package heartbeat tracks which data services are alive: those that have sent a heartbeat in the
// last few seconds.
package heartbeat

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/internal/fresh"
	"gostore/common/httpd"
	"gostore/common/rabbitmq"
)

// exchange receives the heartbeats of data services.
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
	maxServices = 1000
)

// Monitor listens to heartbeats. It is safe for concurrent use.
type Monitor struct {
	// IsMember reports whether the disk with this ID is in the cluster map, the shared record of
	// the store's data services. If IsMember is nil, all disks count as members. Set it before the
	// broker runs.
	IsMember func(id string) bool

	broker *rabbitmq.Client

	usesRollCall bool // it asks for heartbeats when it connects

	mu   sync.Mutex
	last map[string]Beat // by address

	lastCounters map[string]int64 // by the ID of the disk, even if it is dead

	owners map[string]owner // by address, for all stores
	joined joinedStore

	changed fresh.Signal
}

// Beat is the last heartbeat of a data service.
type Beat struct {
	placement.Change // what the cluster map should say about the data service

	Heard  time.Time
	Free   int64 // bytes that clients may still use
	IsOurs bool  // the disk is bound to this store, or STORE_ID names it

	Inflation int64 // the factor by which releases before 2.0 overstated the weight, if above 1

	Probed time.Time // the disk was probed no earlier, and Free is from then or later

	sender         string    // changes with the process, and with its connection
	isLate         bool      // the next heartbeat is overdue
	freeNoted      time.Time // by NoteProbe
	counter        int64     // see es.Counter
	freeForRepairs int64     // bytes
}

// IsRetiring reports whether the operator has set the weight, the data service's share of all
// shards, to 0. Such a data service accepts nothing new.
func (b Beat) IsRetiring() bool {
	return b.ID != "" && b.Weight == 0
}

// Differs reports whether member, the entry for this data service in the cluster map, is outdated.
func (b Beat) Differs(member placement.Change) bool {
	if !b.hasAbout(member.Weight) && !b.IsInflatedIn(member) {
		return true
	}

	getsShards := b.Weight > 0
	return getsShards && b.Domain != member.Domain
}

// hasAbout reports whether the data service has about this weight.
func (b Beat) hasAbout(weight int64) bool {
	tolerance := weight / 10 // the size of some file systems varies a little
	difference := b.Weight - weight
	return -tolerance <= difference && difference <= tolerance
}

// NewMonitor returns a monitor that listens while broker runs.
func NewMonitor(broker *rabbitmq.Client) *Monitor {
	m := &Monitor{
		broker:       broker,
		last:         map[string]Beat{},
		lastCounters: map[string]int64{},
		owners:       map[string]owner{},
	}

	broker.Overhear = m.recordOwner
	broker.Subscribe(exchange, func(_ context.Context, message rabbitmq.Message) {
		m.noteStore(message.Store)
		m.hear(message)
	})
	return m
}

// hear records a heartbeat, unless it is malformed or has another format.
func (m *Monitor) hear(message rabbitmq.Message) {
	beat, ok := parse(message)
	if !ok {
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	m.forgetDead()
	previous, known := m.last[beat.Address]
	if !known && len(m.last) >= maxServices {
		return
	}

	beat.Heard = time.Now()
	beat.keepProbe(previous)

	m.last[beat.Address] = beat
	m.noteCounter(beat)
	m.noticeChanges(previous, beat)
}

// Last returns the last heartbeat from an address. If none is remembered, only Address is set in
// the result.
func (m *Monitor) Last(address string) Beat {
	m.mu.Lock()
	defer m.mu.Unlock()

	last := m.last[address]
	last.Address = address
	return last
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
		if time.Since(last.Heard) > lifetime {
			delete(m.last, address)
			m.changed.Notify()
		}
	}
}

// Live returns the addresses of the live data services, sorted. If the list may be incomplete, it
// returns the list together with an error, because an object on an unknown data service would look
// missing. An empty list is an error too.
func (m *Monitor) Live() ([]string, error) {
	heard, err := m.Heard()
	live := slices.DeleteFunc(heard, m.isWaiting)
	if err != nil {
		return live, err
	}
	if len(live) == 0 {
		return nil, m.explainNoneAlive()
	}
	return live, nil
}

// Waiting returns the addresses of the empty disks that have not joined, sorted. They must get no
// request except an invitation to join, because any write would bind them to this store.
func (m *Monitor) Waiting() []string {
	heard, _ := m.Heard() // an incomplete list will do
	hasJoined := func(address string) bool { return !m.isWaiting(address) }
	return slices.DeleteFunc(heard, hasJoined)
}

// isWaiting reports whether the data service at address has an empty disk that has not joined.
func (m *Monitor) isWaiting(address string) bool {
	last := m.Last(address)
	if last.IsOurs || m.IsMember == nil {
		return false
	}
	return !m.IsMember(last.ID)
}

// Store returns the identity of the store.
func (m *Monitor) Store(ctx context.Context) (string, error) {
	return m.broker.Store(ctx)
}

// Heard returns the addresses of all data services that send heartbeats, sorted, including those
// that wait to join. If the list may be incomplete, it also returns an error.
func (m *Monitor) Heard() ([]string, error) {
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
	if m.awaitsIgnored() {
		return addresses, httpd.Unavailable("the store was just recovered, the data services are not known yet")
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

// Free returns how many bytes clients may still use on a data service, according to its last heartbeat.
func (m *Monitor) Free(address string) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()

	return m.last[address].Free
}

// Choose returns the data services with space for size bytes (-1: unknown), in random order. If
// there are fewer than needed, it returns all live ones. A data service without space then refuses
// the content itself.
// A retiring data service counts as having no space.
func (m *Monitor) Choose(size int64, needed int) ([]string, error) {
	return m.chooseBy(size, needed, func(last Beat) int64 { return last.Free })
}

// chooseBy is Choose with the space that free finds in a heartbeat.
func (m *Monitor) chooseBy(size int64, needed int, free func(Beat) int64) ([]string, error) {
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
		if free(last) >= minFree && !last.IsRetiring() {
			candidates = append(candidates, address)
		}
	}

	if len(candidates) < needed {
		return live, nil
	}
	return candidates, nil
}
