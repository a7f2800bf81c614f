package members

import (
	"cmp"
	"context"
	"slices"

	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
)

// admitted returns the data services that may join: those whose heartbeat names this store, those
// at the address of a member that is down, and as many other empty disks as a new store needs.
// beats has the newest heartbeat of each disk, by its ID. down has the members without a heartbeat.
// A disk with weight 0 wants no shards, and never joins.
//
// An empty disk may be meant for another store on the same broker. If we moved shards there, they
// would be deleted with that store. So only a new store takes empty disks unasked, until it has six
// members. Other empty disks wait, and do not count as live.
func (m *Members) admitted(beats map[string]heartbeat.Beat, down []placement.Change) []placement.Change {
	// All processes prefer the lowest addresses, so they admit the same disks.
	var wanted, others []placement.Change
	for _, beat := range sortedByAddress(beats) {
		if beat.Weight == 0 || m.isMember(beat.ID) {
			continue
		}
		if beat.IsOurs || hasAddress(down, beat.Address) {
			wanted = append(wanted, beat.Change)
		} else {
			others = append(others, beat.Change)
		}
	}

	hadSixMembers := m.Map().Peak >= rs.Shards
	if hadSixMembers {
		return wanted // the store is not new
	}

	// One or two empty disks do not prove that the store is new. They may be replacements in a
	// store that has lost its index, and whose other data services are still starting.
	if len(beats) <= rs.ParityShards {
		return wanted
	}

	numMembers := len(m.Map().Members())
	for _, other := range others {
		if numMembers+len(wanted) >= rs.Shards {
			break
		}
		wanted = append(wanted, other)
	}
	return wanted
}

func sortedByAddress(beats map[string]heartbeat.Beat) []heartbeat.Beat {
	var sorted []heartbeat.Beat
	for _, beat := range beats {
		sorted = append(sorted, beat)
	}

	slices.SortFunc(sorted, func(a, b heartbeat.Beat) int {
		return cmp.Compare(a.Address, b.Address)
	})
	return sorted
}

// isMember reports whether a data service has joined the store and has not left it.
func (m *Members) isMember(id string) bool {
	return m.Map().Member(id).Weight > 0
}

// logWaiting tells the operator which empty disks wait to join, if that has changed.
func (m *Members) logWaiting(ctx context.Context) {
	waiting := m.Waiting()
	if len(waiting) > 0 && !slices.Equal(waiting, m.loggedWaiting) {
		store, _ := m.Store(ctx) // cannot fail: the store's ID is known since the map was loaded
		m.log.Warn("empty disks are waiting: to add one, restart it with STORE_ID",
			"addresses", waiting, "store", store)
	}
	m.loggedWaiting = waiting
}
