// Package members gives all processes of a store the same map of its data services. The map is a document in
// Elasticsearch. Every API service and maintenance program reads it every two seconds, and adds what the heartbeats
// say. An old map costs time, but loses nothing: a shard that is not at home is found by asking everybody.
package members

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gostore/chapter12/apiservice/heartbeat"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

const (
	interval = 2 * time.Second
	// retry is the pause after a conflict, and while the data services are not known.
	retry = 50 * time.Millisecond
)

var errUnheard = errors.New("the heartbeats are not known")

// Members knows which data services belong to the store, and which of them are alive. It is safe for concurrent use.
type Members struct {
	*heartbeat.Monitor
	// DeadAge is how long a member may be down before it counts as having left; 0: forever. Set it before Run.
	DeadAge time.Duration

	invite  func(ctx context.Context, address string) (id string, err error)
	log     *slog.Logger
	current atomic.Pointer[placement.Map]

	mu        sync.Mutex // held by Sync
	document  *es.Document
	downSince map[string]time.Time // by ID
	logged    []string             // see logWaiting
}

// New returns members with an empty map. invite binds a data service to this store and returns its ID.
func New(dataServices *heartbeat.Monitor, shared *es.Document, invite func(context.Context, string) (string, error),
	log *slog.Logger) *Members {
	m := &Members{Monitor: dataServices, document: shared, invite: invite, log: log}
	m.current.Store(placement.NewMap(nil))
	dataServices.IsMember = m.isMember
	return m
}

// Map returns the map. The pointer changes only if the map does.
func (m *Members) Map() *placement.Map { return m.current.Load() }

// Homes returns the homes of a blob's shards, with "" for padding, free slots, and homes that are down.
func (m *Members) Homes(b rs.Blob) (homes placement.Locations) {
	for shard, home := range m.Map().Homes(hash.Hash(b.Hash())) {
		if home.ID != "" && m.Last(home.Address).ID == home.ID && !b.IsPadding(shard) {
			homes[shard] = home.Address
		}
	}
	return homes
}

// Order returns the data services with space for a shard of a blob. If there are fewer than n, it returns all live
// ones.
func (m *Members) Order(b rs.Blob, n int) (placement.Order, error) {
	candidates, err := m.Choose(b.MaxShardSize(), n)
	able := make([]placement.Change, len(candidates))
	for i, address := range candidates {
		able[i] = m.Last(address).Change
		able[i].Domain = m.Map().Member(able[i].ID).Domain // homes know a new domain only once the map does
	}
	return placement.NewOrder(hash.Hash(b.Hash()), m.Homes(b), able), err
}

// CheckMap returns an error while the map is empty.
func (m *Members) CheckMap() error {
	if len(m.Map().Changes) == 0 {
		return httpd.Unavailable("the map of the data services is not known yet")
	}
	return nil
}

// Run keeps the map up to date until ctx is done.
func (m *Members) Run(ctx context.Context) {
	for ctx.Err() == nil {
		pause := interval
		if err := m.Sync(ctx); errors.Is(err, es.ErrConflict) || errors.Is(err, errUnheard) {
			pause = retry
		} else if err != nil && ctx.Err() == nil {
			m.log.Warn("cannot update the map of the data services", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// Sync reads the map, and adds what the heartbeats say. It returns es.ErrConflict if another process was faster.
func (m *Members) Sync(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.Ready() != nil {
		m.downSince = nil // no member can be heard, so none is known to be down
	}
	heard, err := m.Heard()
	if err != nil || len(heard) == 0 {
		return errUnheard
	}
	var saved struct {
		Changes []placement.Change `json:"changes"`
	}
	if err := m.document.Load(ctx, &saved); err != nil {
		return err
	}
	if err := m.CheckStore(ctx); err != nil { // or empty disks would join the wrong store
		return err
	}
	if len(saved.Changes) >= len(m.Map().Changes) { // otherwise an old snapshot was restored, and ours is newer
		m.use(saved.Changes)
	}
	changes := m.update(ctx, heard)
	if !slices.Equal(changes, saved.Changes) {
		if err := m.document.Save(ctx, map[string]any{"changes": changes}); err != nil {
			return err
		}
		for _, c := range changes[len(m.Map().Changes):] {
			m.log.Info("the map has changed", "address", c.Address, "id", c.ID, "weight", c.Weight, "domain", c.Domain)
		}
		m.use(changes)
	}
	m.logWaiting(ctx)
	return nil
}

func (m *Members) use(changes []placement.Change) {
	if !slices.Equal(changes, m.Map().Changes) {
		m.current.Store(placement.NewMap(changes))
	}
}
