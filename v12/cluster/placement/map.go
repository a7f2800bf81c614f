package placement

import (
	"maps"
	"slices"

	"github.com/zeebo/xxh3"
)

// Change says that a data service has joined the store or, with weight 0, has left it. A data
// service is identified by its directory (STORE_ROOT), not by its address, so a disk keeps its
// shards if it moves to another machine.
type Change struct {
	ID      string `json:"id"`      // from the file STORE_ROOT/id
	Address string `json:"address"` // where it was last heard
	Domain  string `json:"domain"`  // what may fail together with it, such as its machine or rack
	Weight  int64  `json:"weight"`  // its share of all shards, relative to the others
}

// Map is the history of a store's data services. Processes with the same map agree on where each
// shard belongs, without talking to each other. A Map is immutable.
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
	domain uint64 // hash of the failure domain's name
	leftAt int    // number of the event in which it has left, or 0
	*Change
}

func newMember(change *Change) *member {
	return &member{
		key:    xxh3.HashString(change.ID),
		weight: float64(change.Weight),
		domain: xxh3.HashString(change.Domain),
		Change: change,
	}
}

// NewMap returns the map with these changes. A member that joins again, with another weight or
// domain, leaves first.
func NewMap(changes []Change) *Map {
	m := &Map{Changes: changes, members: map[string]*member{}}

	var others []*member // all members, and a few that have left
	for i, change := range changes {
		if leaving := m.members[change.ID]; leaving != nil {
			leaving.leftAt = len(m.events)
			delete(m.members, change.ID)
			others = pruneFormerMembers(others, len(m.members))
			m.events = append(m.events, event{member: leaving, leaves: true, others: others})
		}

		if change.Weight > 0 {
			joining := newMember(&changes[i])
			m.members[change.ID] = joining
			m.Peak = max(m.Peak, len(m.members))
			others = append(others, joining)
			m.events = append(m.events, event{member: joining})
		}
	}
	return m
}

// pruneFormerMembers returns the list without the members that have left. It has to copy the list,
// because earlier events share it. To save memory, it returns the list unchanged while there is at
// most one former member for every eight current ones.
func pruneFormerMembers(list []*member, numCurrent int) []*member {
	numFormer := len(list) - numCurrent
	if numFormer <= numCurrent/8 {
		return list
	}

	list = slices.Clone(list)
	return slices.DeleteFunc(list, func(m *member) bool { return m.leftAt > 0 })
}

// Member returns the change with which a data service has joined. If it is not a member, the weight
// is 0.
func (m *Map) Member(id string) Change {
	if found := m.members[id]; found != nil {
		return *found.Change
	}
	return Change{}
}

// Members returns the data services that have not left, sorted by ID.
func (m *Map) Members() []Change {
	ids := slices.Sorted(maps.Keys(m.members))

	var members []Change
	for _, id := range ids {
		members = append(members, m.Member(id))
	}
	return members
}
