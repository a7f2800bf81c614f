package heartbeat

import (
	"context"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/httpd"
	"gostore/common/rabbitmq"
)

// CheckStore returns es.ErrLost if the data services belong to a store whose metadata is lost.
//
// A service that finds Elasticsearch empty creates a new store, with a new ID. Only the data
// services can tell that this was a mistake: their heartbeats name a store with the same index name
// (ES_INDEX), but another ID.
func (m *Monitor) CheckStore(ctx context.Context) error {
	ourStore, err := m.Store(ctx)
	if err != nil {
		return err
	}

	index, _, _ := strings.Cut(ourStore, "/") // "INDEX/ID"
	servicesByStore := m.Stores(index)

	// Up to two empty disks may have joined a store that was created by mistake.
	ourServices := servicesByStore[ourStore]
	if ourServices > rs.ParityShards {
		return nil
	}

	for _, services := range servicesByStore {
		if services > ourServices {
			return es.ErrLost
		}
	}
	return nil
}

// Stores returns the number of live data services of each store with this ES_INDEX. The key is the
// store's identity, "INDEX/ID".
func (m *Monitor) Stores(index string) map[string]int {
	m.mu.Lock()
	defer m.mu.Unlock()

	for address, owner := range m.owners {
		if time.Since(owner.heard) > lifetime {
			delete(m.owners, address)
		}
	}

	servicesByStore := map[string]int{}
	for _, owner := range m.owners {
		if strings.HasPrefix(owner.store, index+"/") {
			servicesByStore[owner.store]++
		}
	}
	return servicesByStore
}

// OtherReleases returns the addresses of the live data services with another format, sorted. They
// belong to store, or have an empty disk.
func (m *Monitor) OtherReleases(store string) []string {
	m.mu.Lock()
	defer m.mu.Unlock()

	var addresses []string
	for address, owner := range m.owners {
		mayBeOurs := owner.store == store || owner.store == ""
		if mayBeOurs && !owner.hasOurFormat && time.Since(owner.heard) <= lifetime {
			addresses = append(addresses, address)
		}
	}
	slices.Sort(addresses)
	return addresses
}

// explainNoneAlive returns the error for an empty list of live data services.
func (m *Monitor) explainNoneAlive() error {
	m.mu.Lock()
	store := m.joined.store
	m.mu.Unlock()

	if others := m.OtherReleases(store); len(others) > 0 {
		return httpd.Unavailable("the data services run another release, such as %s: install this one there", others[0])
	}
	return httpd.Unavailable("no data service is alive")
}

// owner is the store that a data service has named in its last heartbeat.
type owner struct {
	store        string
	hasOurFormat bool
	heard        time.Time
}

// recordOwner records the store that a heartbeat names. It ignores other messages.
func (m *Monitor) recordOwner(message rabbitmq.Message) {
	address, ok := parseAddress(message)
	if !ok {
		return
	}
	_, hasOurFormat := parse(message)

	m.mu.Lock()
	defer m.mu.Unlock()

	_, known := m.owners[address]
	if !known && len(m.owners) >= maxServices {
		return
	}

	m.owners[address] = owner{store: message.Store, hasOurFormat: hasOurFormat, heard: time.Now()}
}

// joinedStore is the store whose heartbeats the monitor accepts. A recovery changes it.
type joinedStore struct {
	store   string
	since   time.Time
	ignored []string // the addresses of its data services whose heartbeats were ignored before that
}

// noteStore notices if an accepted heartbeat is the first one of its store. Call it before hear, so
// that Heard never takes this data service for the only one.
func (m *Monitor) noteStore(store string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if store == "" || store == m.joined.store {
		return
	}

	m.joined = joinedStore{store: store, since: time.Now()}
	for address, owner := range m.owners {
		if owner.store == store && owner.hasOurFormat {
			m.joined.ignored = append(m.joined.ignored, address)
		}
	}
}

// awaitsIgnored reports whether the next heartbeat of an ignored data service is still due. Until
// then that service would look dead, and maintenance would rebuild its shards. The caller must hold mu.
func (m *Monitor) awaitsIgnored() bool {
	if time.Since(m.joined.since) >= roundTime {
		return false
	}

	for _, address := range m.joined.ignored {
		if _, isHeard := m.last[address]; !isHeard {
			return true
		}
	}
	return false
}
