// Package members gives all processes of a store the same map of its data services. The map is a
// document in Elasticsearch. Every API service and maintenance program reads it whenever the
// heartbeats change, and adds what they say. An old map costs time, but loses nothing: a shard that
// is not at home (on the data service where the map wants it) is found by asking all data services.
package members

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/es"
	"gostore/chapter12/internal/chansync"
	"gostore/chapter12/internal/fresh"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

const (
	// syncInterval is the shortest pause between two syncs.
	syncInterval = 2 * time.Second
	// retryPause is the pause after a conflict, and while the data services are not known.
	retryPause = 50 * time.Millisecond
)

var errNoHeartbeats = errors.New("the heartbeats are not known")

// Members knows which data services belong to the store, and which of them are alive. It is safe
// for concurrent use.
type Members struct {
	*heartbeat.Monitor

	// DeadAge is how long a member may be down before it counts as having left. 0 means forever. Set
	// it before Run.
	DeadAge time.Duration

	invite  func(ctx context.Context, address string) (id string, err error)
	log     *slog.Logger
	current atomic.Pointer[placement.Map]

	// isSettled means that only other heartbeats can change the map: no member is down, and no
	// invitation has failed.
	isSettled atomic.Bool

	mu            chansync.Mutex // held by Sync
	document      *es.Document
	downSince     map[string]time.Time // by ID
	loggedWaiting []string             // addresses of the waiting disks, so that they are logged once
}

// savedMap is the content of the document.
type savedMap struct {
	Changes []placement.Change `json:"changes"`
}

// New returns members with an empty map. document is where all processes store the map. invite
// binds a data service to this store and returns its ID.
func New(dataServices *heartbeat.Monitor, document *es.Document,
	invite func(ctx context.Context, address string) (id string, err error), log *slog.Logger) *Members {
	m := &Members{Monitor: dataServices, document: document, invite: invite, log: log}
	m.current.Store(placement.NewMap(nil))
	dataServices.IsMember = m.isMember
	return m
}

// Map returns the map. The pointer changes only if the map does.
func (m *Members) Map() *placement.Map { return m.current.Load() }

// Homes returns the addresses at which the map wants a blob's shards. A shard has "" if it has no
// home, if its home is down, or if the blob is too short to need that shard.
func (m *Members) Homes(blob rs.Blob) placement.Locations {
	blobHash := hash.Hash(blob.Hash())

	var locations placement.Locations
	for shard, home := range m.Map().Homes(blobHash) {
		if home.ID == "" || blob.IsPadding(shard) {
			continue
		}

		isUp := m.Last(home.Address).ID == home.ID // the last heartbeat there came from this disk
		if isUp {
			locations[shard] = home.Address
		}
	}
	return locations
}

// Order returns the data services with space for a shard of a blob, in the order to try them. If
// there are fewer than needed, it returns all live ones.
func (m *Members) Order(blob rs.Blob, needed int) (placement.Order, error) {
	addresses, err := m.Choose(blob.MaxShardSize(), needed)
	if err != nil {
		return placement.Order{}, err
	}
	return m.orderOf(blob, addresses), nil
}

// OrderForRepair is like Order, but counts the half of a disk's reserve that repairs may use.
func (m *Members) OrderForRepair(blob rs.Blob, needed int) (placement.Order, error) {
	addresses, err := m.ChooseForRepair(blob.MaxShardSize(), needed)
	if err != nil {
		return placement.Order{}, err
	}
	return m.orderOf(blob, addresses), nil
}

// orderOf puts data services into the order in which to try them for a blob.
func (m *Members) orderOf(blob rs.Blob, addresses []string) placement.Order {
	candidates := make([]placement.Change, len(addresses))
	for i, address := range addresses {
		// The heartbeat may name a new failure domain, such as a rack. Use the one in the map, as
		// the homes do.
		candidate := m.Last(address).Change
		candidate.Domain = m.Map().Member(candidate.ID).Domain
		candidates[i] = candidate
	}

	blobHash := hash.Hash(blob.Hash())
	return placement.NewOrder(blobHash, m.Homes(blob), candidates)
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
		changed := m.Changed()

		pause := syncInterval
		err := m.Sync(ctx)
		if errors.Is(err, es.ErrConflict) || errors.Is(err, errNoHeartbeats) {
			pause = retryPause
		} else if err != nil && ctx.Err() == nil {
			m.log.Warn("cannot update the map of the data services", "error", err)
		}
		fresh.Wait(ctx, nil, pause)

		if err == nil && m.isSettled.Load() {
			fresh.Wait(ctx, changed, fresh.RestInterval-pause)
		}
	}
}

// Sync reads the map, adds what the heartbeats say, and saves the map if it has changed. It returns
// es.ErrConflict if another process has saved the map in the meantime.
func (m *Members) Sync(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	if err := m.Ready(); err != nil {
		m.downSince = nil // no member can be heard, so none is known to be down
	}
	heard, err := m.Heard()
	if err != nil || len(heard) == 0 {
		return errNoHeartbeats
	}

	var saved savedMap
	if err := m.document.Load(ctx, &saved); err != nil {
		return err
	}

	// If the index was lost, empty disks must not join the new store that has taken its place.
	if err := m.CheckStore(ctx); err != nil {
		return err
	}

	// If the saved map is shorter, an old snapshot was restored, and ours is newer.
	if len(saved.Changes) >= len(m.Map().Changes) {
		m.setMap(saved.Changes)
	}

	changes := m.updatedChanges(ctx, heard)
	if !slices.Equal(changes, saved.Changes) {
		if err := m.document.Save(ctx, savedMap{Changes: changes}); err != nil {
			return err
		}
		m.logNewChanges(changes)
		m.setMap(changes)
	}

	m.logWaiting(ctx)
	return nil
}

// Load reads the map once, for a command that must not change it. Such a command does not call Run.
func (m *Members) Load(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	var saved savedMap
	if err := m.document.Load(ctx, &saved); err != nil {
		return err
	}

	m.setMap(saved.Changes)
	return nil
}

// logNewChanges logs the changes that the current map does not have yet.
func (m *Members) logNewChanges(changes []placement.Change) {
	numKnown := len(m.Map().Changes)
	for _, change := range changes[numKnown:] {
		m.log.Info("the map has changed",
			"address", change.Address, "id", change.ID, "weight", change.Weight, "domain", change.Domain)
	}
}

// setMap replaces the current map by one with these changes, unless it has them already.
func (m *Members) setMap(changes []placement.Change) {
	if !slices.Equal(changes, m.Map().Changes) {
		m.current.Store(placement.NewMap(changes))
		m.NotifyChange()
	}
}
