package members

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"gostore/chapter12/apiservice/heartbeat"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/rs"
)

// An empty disk may be meant for another store on the same broker. If we moved shards there, they would be deleted with
// that store. So only a new store takes empty disks unasked, until it has six members. Others wait, and are not Live.

// admitted returns the data services that may join: those that name this store, those at the address of a member in
// down, and as many others as a new store lacks. All processes prefer the lowest addresses, so they invite the same.
func (m *Members) admitted(beats map[string]heartbeat.Beat, down []placement.Change) []placement.Change {
	byAddress := func(a, b heartbeat.Beat) int { return cmp.Compare(a.Address, b.Address) }
	var wanted, others []placement.Change
	for _, b := range slices.SortedFunc(maps.Values(beats), byAddress) {
		switch {
		case b.Weight == 0 || m.isMember(b.ID):
		case b.IsOurs || slices.ContainsFunc(down, func(c placement.Change) bool { return c.Address == b.Address }):
			wanted = append(wanted, b.Change)
		default:
			others = append(others, b.Change)
		}
	}
	if _, isUpgrading := beats[""]; isUpgrading || m.Map().Peak >= rs.Shards {
		return wanted
	}
	if len(beats) <= rs.ParityShards { // they may replace disks of a store that has lost its index, and is still starting
		return wanted
	}
	lacking := max(rs.Shards-len(m.Map().Members())-len(wanted), 0)
	return append(wanted, others[:min(lacking, len(others))]...)
}

func (m *Members) isMember(id string) bool { return m.Map().Member(id).Weight > 0 }

// logWaiting tells the operator when other disks are waiting than before.
func (m *Members) logWaiting(ctx context.Context) {
	waiting := m.Waiting()
	if len(waiting) > 0 && !slices.Equal(waiting, m.logged) {
		store, _ := m.Store(ctx) // known since the map was loaded
		m.log.Warn("empty disks are waiting: to add one, restart it with STORE_ID", "addresses", waiting, "store", store)
	}
	m.logged = waiting
}
