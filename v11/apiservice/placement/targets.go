package placement

import (
	"slices"
	"sync"

	"gostore/chapter11/rs"
)

// Targets records which data service gets each shard of a blob. If a data service refuses a shard,
// perhaps because it has just died, another one replaces it. Targets is safe for concurrent use.
type Targets struct {
	mu        sync.Mutex
	locations Locations
	order     Order    // data services that can replace others
	refused   []string // addresses of the data services that have refused a shard
}

// NewTargets returns targets that start with locations. Replacements come from order.
func NewTargets(locations Locations, order Order) *Targets {
	return &Targets{locations: locations, order: order}
}

// Replace returns the data service that gets a shard after another one has refused it. It returns
// "" if fewer than four data services are left, because a PUT needs four.
func (t *Targets) Replace(shard int, refused string) string {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.locations[shard] = ""
	t.refused = append(t.refused, refused)

	t.order = t.order.Without(func(address string) bool { return address == refused })
	t.skipDomainIfDown(t.order.domains[refused])
	if len(t.order.Addresses) < rs.DataShards {
		return ""
	}

	replacement := t.order.leastLoaded(t.locations, 0)
	t.locations[shard] = replacement
	return replacement
}

// skipDomainIfDown stops using a failure domain after more than MaxPerDomain refusals, if six data
// services remain. The whole rack seems to be down, and each of its data services could cost a
// timeout. The caller holds t.mu.
func (t *Targets) skipDomainIfDown(domain string) {
	if t.order.countInDomain(t.refused, domain) <= MaxPerDomain {
		return
	}

	others := t.order.Without(func(address string) bool { return t.order.domains[address] == domain })
	if len(others.Addresses) >= rs.Shards {
		t.order = others
	}
}

// ViolatesDomains reports whether a write has reached its quorum only by putting more than
// MaxPerDomain shards in one failure domain. It returns false if the data services that have not
// failed are in too few domains to do better.
func (t *Targets) ViolatesDomains(stored Locations, quorum int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	holders := slices.Clone(stored[:])
	holders = slices.DeleteFunc(holders, func(address string) bool { return address == "" })
	if t.order.countWithinLimit(holders) >= quorum {
		return false
	}

	usable := t.order.Without(func(address string) bool {
		hasFailed := t.locations.ShardsOn(address) > stored.ShardsOn(address)
		notInMapYet := t.order.domains[address] == ""
		return hasFailed || notInMapYet
	})
	return usable.countWithinLimit(usable.Addresses) >= quorum
}
