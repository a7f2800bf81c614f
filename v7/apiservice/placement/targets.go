package placement

import (
	"slices"
	"sync"

	"gostore/chapter7/rs"
)

// Targets records which data service gets each shard of a blob. If a data service refuses a shard,
// perhaps because it has just died, another one replaces it. Targets is safe for concurrent use.
type Targets struct {
	mu        sync.Mutex
	locations Locations
	order     []string // data services that can replace others, best first
}

// NewTargets returns targets that start with locations. Replacements come from order; if it is nil,
// there are none.
func NewTargets(locations Locations, order []string) *Targets {
	return &Targets{locations: locations, order: slices.Clone(order)}
}

// Replace returns the data service that gets a shard after another one has refused it. It returns
// "" if fewer than four data services are left, because a PUT needs four.
func (t *Targets) Replace(shard int, refused string) string {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.order = slices.DeleteFunc(t.order, func(address string) bool { return address == refused })
	if len(t.order) < rs.DataShards {
		return ""
	}

	replacement := t.locations.leastLoaded(t.order)
	t.locations[shard] = replacement
	return replacement
}
