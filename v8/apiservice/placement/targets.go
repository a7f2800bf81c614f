package placement

import (
	"slices"
	"sync"

	"gostore/chapter8/rs"
)

// Targets records which data service gets each shard of a blob. If a data service refuses a shard,
// perhaps because it has just died, another one replaces it. Targets is safe for concurrent use.
type Targets struct {
	mu         sync.Mutex
	locations  Locations
	candidates []string // data services that can replace others
}

// NewTargets returns targets that start with locations. Replacements come from candidates, which
// may be nil. The candidate with the fewest shards is chosen, and among equals the first.
func NewTargets(locations Locations, candidates []string) *Targets {
	return &Targets{locations: locations, candidates: slices.Clone(candidates)}
}

// Replace returns the data service that gets a shard after another one has refused it. It returns
// "" if fewer than four data services are left, because a PUT needs four.
// It chooses the candidate with the fewest shards, and never again the one that refused.
func (t *Targets) Replace(shard int, refused string) string {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.candidates = slices.DeleteFunc(t.candidates, func(address string) bool { return address == refused })
	if len(t.candidates) < rs.DataShards {
		return ""
	}

	replacement := t.locations.leastLoaded(t.candidates)
	t.locations[shard] = replacement
	return replacement
}
