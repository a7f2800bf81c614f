package placement

import (
	"maps"
	"slices"

	"github.com/zeebo/xxh3"
)

// Change says that a data service has joined the store or, with weight 0, has left it. A data service is identified by
// its STORE_ROOT, not by its address, so a disk keeps its shards if it moves to another machine.
type Change struct {
	ID      string `json:"id"`      // from the file STORE_ROOT/id
	Address string `json:"address"` // where it was last heard
	Domain  string `json:"domain"`  // what may fail together with it, such as its machine or rack
	Weight  int64  `json:"weight"`  // its share of all shards, relative to the others
}

// Map is the history of a store's data services. Processes with the same map compute the same homes without talking to
// each other. A Map is immutable.
type Map struct {
	Changes []Change
	Peak    int // the most members that the store has ever had

	events  []event
	members map[string]*member // by ID; those that have not left
}

// event is a change, in the form that is fastest to replay.
type event struct {
	*member
	leaves bool
	others []*member // if it leaves: all members at that time, and a few that had left
}

// member is a data service from the time it joins until it leaves.
type member struct {
	key    uint64 // hash of the ID
	weight float64
	domain uint64 // hash of the name
	left   int    // number of the event in which it has left, or 0
	*Change
}

func newMember(c *Change) *member {
	return &member{key: xxh3.HashString(c.ID), weight: float64(c.Weight), domain: xxh3.HashString(c.Domain), Change: c}
}

// NewMap returns the map with these changes. A member that joins again, with another weight or domain, leaves first.
func NewMap(changes []Change) *Map {
	m := &Map{Changes: changes, members: map[string]*member{}}
	var others []*member // events share this slice, so it is copied before anything is deleted
	for i, c := range changes {
		if old := m.members[c.ID]; old != nil {
			old.left = len(m.events)
			delete(m.members, c.ID)
			if len(others) > len(m.members)*9/8 {
				others = slices.DeleteFunc(slices.Clone(others), func(other *member) bool { return other.left > 0 })
			}
			m.events = append(m.events, event{member: old, leaves: true, others: others})
		}
		if c.Weight > 0 {
			m.members[c.ID] = newMember(&changes[i])
			m.Peak = max(m.Peak, len(m.members))
			others = append(others, m.members[c.ID])
			m.events = append(m.events, event{member: m.members[c.ID]})
		}
	}
	return m
}

// Member returns the change with which a data service has joined. If it is not a member, the weight is 0.
func (m *Map) Member(id string) Change {
	if found := m.members[id]; found != nil {
		return *found.Change
	}
	return Change{}
}

// Members returns the data services that have not left, sorted by ID.
func (m *Map) Members() (members []Change) {
	for _, id := range slices.Sorted(maps.Keys(m.members)) {
		members = append(members, m.Member(id))
	}
	return members
}
