package members

import (
	"context"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
)

// updatedChanges returns the changes in the map, followed by those that the heartbeats call for. It
// invites the data services that may join. heard has the addresses that send heartbeats.
//
// The map is the history of the store's members. Each change sets the weight of a data service: its
// share of all shards, or 0 if it leaves.
func (m *Members) updatedChanges(ctx context.Context, heard []string) []placement.Change {
	trueBeats := m.beatsByID(heard)
	beats := withInflatedWeights(trueBeats, m.Map())

	// If a disk has a new address, correct its existing changes. That moves no shards, because
	// the ID of a disk decides which shards it gets, not its address.
	changes := slices.Clone(m.Map().Changes)
	for i, change := range changes {
		if beat, isUp := beats[change.ID]; isUp {
			changes[i].Address = beat.Address
		}
	}

	var down []placement.Change
	for _, member := range m.Map().Members() {
		beat, isUp := beats[member.ID]
		if !isUp {
			down = append(down, member)
		} else if beat.Differs(member) { // in its weight or its failure domain, such as its rack
			changes = append(changes, beat.Change)
		}
	}

	admitted := m.admitted(beats, down)
	joins := m.inviteAll(ctx, admitted)
	departures := m.departures(down, joins)

	m.isSettled.Store(len(down) == 0 && len(admitted) == 0)
	changes = slices.Concat(changes, departures, joins)
	return deflated(changes, trueBeats)
}

// beatsByID returns the newest heartbeat of each disk at these addresses.
func (m *Members) beatsByID(addresses []string) map[string]heartbeat.Beat {
	beats := map[string]heartbeat.Beat{}
	for _, address := range addresses {
		beat := m.Last(address)

		// A disk that has just moved still seems alive at its old address too.
		if beat.Heard.After(beats[beat.ID].Heard) {
			beats[beat.ID] = beat
		}
	}
	return beats
}

// inviteAll invites data services concurrently, and returns those that have agreed to join. If two
// stores share a broker, both hear a new data service. It belongs to the first one that invites it,
// and refuses the other.
func (m *Members) inviteAll(ctx context.Context, candidates []placement.Change) []placement.Change {
	var mu sync.Mutex // protects joins
	var joins []placement.Change

	var invitations sync.WaitGroup
	for _, candidate := range candidates {
		invitations.Go(func() {
			id, err := m.invite(ctx, candidate.Address)
			if err != nil || id != candidate.ID {
				return
			}

			mu.Lock()
			defer mu.Unlock()
			joins = append(joins, candidate)
		})
	}
	invitations.Wait()

	return joins
}

// departures returns a change with weight 0 for each member in down that will not come back: a new
// disk joins at its address, or it has been down for DeadAge. DeadAge applies only if at least six
// members are up, and more are up than down. Otherwise the network has probably failed.
//
// It records in m.downSince when it first saw each member in down, and forgets those that are back.
func (m *Members) departures(down, joins []placement.Change) []placement.Change {
	numUp := len(m.Map().Members()) - len(down)
	enoughAreUp := numUp >= rs.Shards && numUp > len(down)
	deadAgeApplies := m.DeadAge > 0 && enoughAreUp

	var changes []placement.Change
	downSince := map[string]time.Time{}
	for _, member := range down {
		since, wasDown := m.downSince[member.ID]
		if !wasDown {
			since = time.Now()
		}
		downSince[member.ID] = since

		isReplaced := hasAddress(joins, member.Address)
		isDead := deadAgeApplies && time.Since(since) >= m.DeadAge
		if isReplaced || isDead {
			member.Weight = 0
			changes = append(changes, member)
		}
	}

	m.downSince = downSince
	return changes
}

// hasAddress reports whether one of the changes is about a data service at this address.
func hasAddress(changes []placement.Change, address string) bool {
	for _, change := range changes {
		if change.Address == address {
			return true
		}
	}
	return false
}
