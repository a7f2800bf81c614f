package heartbeat

import (
	"context"
	"maps"
	"strings"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/rabbitmq"
)

// A service that finds Elasticsearch empty creates a new store, with a new ID. Only the data services can tell that
// this was a mistake: their heartbeats name a store with the same ES_INDEX, but another ID.

// CheckStore returns es.ErrLost if the data services belong to such a store. Two empty disks may have joined ours.
func (m *Monitor) CheckStore(ctx context.Context) error {
	ours, err := m.Store(ctx)
	index, _, _ := strings.Cut(ours, "/")
	stores := m.Stores(index)
	for _, n := range stores {
		if n > stores[ours] && stores[ours] <= rs.ParityShards {
			return es.ErrLost
		}
	}
	return err
}

// Stores returns the number of live data services of each store with this ES_INDEX, by the store's identity.
func (m *Monitor) Stores(index string) map[string]int {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.owners, func(_ string, o owner) bool { return time.Since(o.heard) > lifetime })
	stores := map[string]int{}
	for _, o := range m.owners {
		if strings.HasPrefix(o.store, index+"/") {
			stores[o.store]++
		}
	}
	return stores
}

type owner struct {
	store string
	heard time.Time
}

// noteOwner records the store that a heartbeat names. It ignores other messages.
func (m *Monitor) noteOwner(beat rabbitmq.Message) {
	address, _, ok := parse(string(beat.Body[:min(len(beat.Body), maxMessage)]))
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, known := m.owners[address]; ok && (known || len(m.owners) < maxServices) {
		m.owners[address] = owner{beat.Store, time.Now()}
	}
}
