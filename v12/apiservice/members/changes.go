package members

import (
	"context"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/apiservice/heartbeat"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/rs"
)

// update returns the changes in the map, followed by those that the heartbeats call for.
func (m *Members) update(ctx context.Context, heard []string) []placement.Change {
	beats := map[string]heartbeat.Beat{} // by ID, which is "" for our data services of an earlier chapter
	for _, address := range heard {
		// A disk that has just moved is still alive at its old address too.
		if b := m.Last(address); (b.ID != "" || b.IsOurs) && b.Heard.After(beats[b.ID].Heard) {
			beats[b.ID] = b
		}
	}
	changes := slices.Clone(m.Map().Changes)
	for i, c := range changes {
		if b, isUp := beats[c.ID]; isUp {
			changes[i].Address = b.Address // homes do not depend on it
		}
	}
	var down []placement.Change
	for _, member := range m.Map().Members() {
		switch b, isUp := beats[member.ID]; {
		case !isUp:
			down = append(down, member)
		case b.Differs(member):
			changes = append(changes, b.Change)
		}
	}
	joins := m.invited(ctx, m.admitted(beats, down))
	return slices.Concat(changes, m.gone(down, joins), joins)
}

// invited returns the new data services that have agreed to join. If two stores share a broker, both hear a new data
// service. It belongs to the first one that invites it, and refuses the other.
func (m *Members) invited(ctx context.Context, admitted []placement.Change) (joins []placement.Change) {
	var mu sync.Mutex
	var inviting sync.WaitGroup
	for _, c := range admitted {
		inviting.Go(func() {
			if id, err := m.invite(ctx, c.Address); err == nil && id == c.ID {
				mu.Lock()
				defer mu.Unlock()
				joins = append(joins, c)
			}
		})
	}
	inviting.Wait()
	return joins
}

// gone returns a change for each member in down that will not come back: a new disk joins at its address, or it has
// been down for DeadAge. That needs at least six members up, and more than half, or the network has probably failed.
// gone records in m.downSince when it first saw each member in down, and forgets those that are back.
func (m *Members) gone(down, joins []placement.Change) (changes []placement.Change) {
	up, downSince := len(m.Map().Members())-len(down), map[string]time.Time{}
	mayDie := m.DeadAge > 0 && up >= rs.Shards && up > len(down)
	for _, c := range down {
		since, wasDown := m.downSince[c.ID]
		if !wasDown {
			since = time.Now()
		}
		downSince[c.ID] = since
		isReplaced := slices.ContainsFunc(joins, func(other placement.Change) bool { return other.Address == c.Address })
		if isReplaced || mayDie && time.Since(since) >= m.DeadAge {
			c.Weight = 0
			changes = append(changes, c)
		}
	}
	m.downSince = downSince
	return changes
}
