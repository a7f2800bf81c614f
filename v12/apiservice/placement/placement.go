// Package placement chooses the data services that store an object. Every shard has a home, computed from the map of
// the store. If a home is down or full, a handoff node gets the shard.
package placement

import (
	"cmp"
	"encoding/binary"
	"slices"

	"gostore/common/hash"
)

// Order has the data services that can store the shards of a blob now. In the zero value there are none.
type Order struct {
	Addresses []string // best first
	homes     Locations
	domains   map[string]string // by address
}

// NewOrder sorts the able data services by their score for a blob. All API services compute the same order without
// talking to each other, so equal objects that are uploaded at the same time end up in the same place.
func NewOrder(blob hash.Hash, homes Locations, able []Change) Order {
	order, ranked := Order{homes: homes, domains: make(map[string]string, len(able))}, make([]slot, len(able))
	for i := range able {
		m := newMember(&able[i])
		ranked[i] = slot{m, m.score(binary.BigEndian.Uint64(blob[:]))}
	}
	slices.SortFunc(ranked, func(a, b slot) int { return cmp.Compare(b.score, a.score) })
	for _, c := range ranked {
		order.Addresses, order.domains[c.Address] = append(order.Addresses, c.Address), c.Domain
	}
	return order
}

// Without returns o without the data services for which drop returns true.
func (o Order) Without(drop func(address string) bool) Order {
	o.Addresses = slices.DeleteFunc(slices.Clone(o.Addresses), drop)
	return o
}

// least returns the data service with the fewest shards in p. If there are several, it returns the first whose domain
// is under its limit, or else the first. It starts its search at position first and wraps around. o must not be empty.
func (o Order) least(p Locations, first int) string {
	isFull := func(address string) int { return min(o.inDomain(p[:], o.domains[address])/MaxPerDomain, 1) } // 0 or 1
	from := slices.Concat(o.Addresses[first:], o.Addresses[:first])
	return slices.MinFunc(from, func(a, b string) int { return cmp.Or(p.ShardsOn(a)-p.ShardsOn(b), isFull(a)-isFull(b)) })
}

// inDomain returns how many of the addresses belong to a domain.
func (o Order) inDomain(addresses []string, domain string) (n int) {
	for _, address := range addresses {
		if d, known := o.domains[address]; known && d == domain {
			n++
		}
	}
	return n
}

// count returns the number of addresses, but counts at most MaxPerDomain of each domain.
func (o Order) count(addresses []string) (n int) {
	seen := map[string]int{}
	for _, address := range addresses {
		if seen[o.domains[address]]++; seen[o.domains[address]] <= MaxPerDomain {
			n++
		}
	}
	return n
}
