package placement

import (
	"slices"
	"sync"

	"gostore/chapter12/rs"
)

// Targets records which data service gets each shard of a blob. If a data service refuses a shard,
// perhaps because it has just died, another one replaces it. Targets is safe for concurrent use.
type Targets struct {
	mu         sync.Mutex
	locations  Locations
	candidates Order    // data services that can replace others
	refused    []string // addresses of the data services that have refused a shard
}

// NewTargets returns targets that start with locations. Replacements come from candidates. If
// several of them would spread the shards equally well, the first is chosen.
func NewTargets(locations Locations, candidates Order) *Targets {
	return &Targets{locations: locations, candidates: candidates}
}

// Replace returns the data service that gets a shard after another one has refused it. It returns
// "" if fewer than four data services are left, because a PUT needs four.
// It chooses the candidate with the fewest shards, and never again the one that refused.
func (t *Targets) Replace(shard int, refused string) string {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.locations[shard] = ""
	t.refused = append(t.refused, refused)

	t.candidates = t.candidates.Without(func(address string) bool { return address == refused })
	t.skipDomainIfDown(t.candidates.domains[refused])
	if len(t.candidates.Addresses) < rs.DataShards {
		return ""
	}

	replacement := t.candidates.leastLoaded(t.locations, 0) // 0: search from the first candidate
	t.locations[shard] = replacement
	return replacement
}

// skipDomainIfDown stops using a failure domain after more than MaxPerDomain refusals, if six data
// services remain. The whole rack seems to be down, and each of its data services could cost a
// timeout. The caller holds t.mu.
//
// A failure domain is a group of data services that may fail together, such as a rack.
func (t *Targets) skipDomainIfDown(domain string) {
	if t.candidates.countInDomain(t.refused, domain) <= MaxPerDomain {
		return
	}

	others := t.candidates.Without(func(address string) bool { return t.candidates.domains[address] == domain })
	if len(others.Addresses) >= rs.Shards {
		t.candidates = others
	}
}

// ViolatesDomains reports whether a write has reached its quorum, the number of shards it must
// store, only by putting more than MaxPerDomain shards in one failure domain. It returns false if
// the data services that have not failed are in too few domains for another attempt to do better.
func (t *Targets) ViolatesDomains(stored Locations, quorum int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	holders := slices.Clone(stored[:])
	holders = slices.DeleteFunc(holders, func(address string) bool { return address == "" })
	if t.candidates.countWithinLimit(holders) >= quorum {
		return false
	}

	usable := t.candidates.Without(func(address string) bool {
		hasFailed := t.locations.ShardsOn(address) > stored.ShardsOn(address)
		notInMapYet := t.candidates.domains[address] == ""
		return hasFailed || notInMapYet
	})

	// Homes are spread over six slots, even if the blob is small and uses only some. It may use
	// all those that are over the limit, so the quorum must be able to do without them.
	slotsOverLimit := rs.Shards - usable.countWithinLimit(usable.Addresses)
	spareShards := t.locations.NumShards() - quorum
	return slotsOverLimit <= spareShards
}
