// Package placement chooses the data services that store an object. Every shard has a home: the
// data service that should hold it, computed from the map of the store. If a home is down or full,
// another data service gets the shard.
package placement

import (
	"cmp"
	"slices"

	"gostore/common/hash"
)

// Order has the data services that can store the shards of a blob now. In the zero value there are
// none.
type Order struct {
	Addresses []string // highest score first
	homes     Locations
	domains   map[string]string // by address: its failure domain, such as its rack
}

// NewOrder sorts the available data services by their score for a blob: a number that looks random,
// but depends only on the blob and on the data service's ID and weight.
//
// All API services compute the same order without talking to each other, so equal objects that are
// uploaded at the same time end up in the same place.
func NewOrder(blobHash hash.Hash, homes Locations, available []Change) Order {
	blobKey := keyOf(blobHash)
	ranked := make([]slot, len(available))
	for i := range available {
		m := newMember(&available[i])
		ranked[i] = slot{member: m, score: m.score(blobKey)}
	}
	slices.SortFunc(ranked, func(a, b slot) int {
		return cmp.Compare(b.score, a.score) // highest first
	})

	order := Order{homes: homes, domains: make(map[string]string, len(available))}
	for _, service := range ranked {
		order.Addresses = append(order.Addresses, service.Address)
		order.domains[service.Address] = service.Domain
	}
	return order
}

// Without returns o without the data services for which drop returns true.
func (o Order) Without(drop func(address string) bool) Order {
	addresses := slices.Clone(o.Addresses)
	o.Addresses = slices.DeleteFunc(addresses, drop)
	return o
}

// leastLoaded returns the data service with the fewest shards in locations. If there are several,
// it returns the first whose domain is under its limit, or else the first. It starts its search at
// position first and wraps around. o must not be empty.
func (o Order) leastLoaded(locations Locations, first int) string {
	rotated := slices.Concat(o.Addresses[first:], o.Addresses[:first])

	best := rotated[0]
	for _, address := range rotated[1:] {
		if locations.ShardsOn(address) > locations.ShardsOn(best) {
			continue
		}

		hasFewerShards := locations.ShardsOn(address) < locations.ShardsOn(best)
		hasBetterDomain := o.isUnderLimit(locations, address) && !o.isUnderLimit(locations, best)
		if hasFewerShards || hasBetterDomain {
			best = address
		}
	}
	return best
}

// isUnderLimit reports whether the failure domain of a data service may get another shard.
func (o Order) isUnderLimit(locations Locations, address string) bool {
	return o.countInDomain(locations[:], o.domains[address]) < MaxPerDomain
}

// countInDomain returns how many of the addresses belong to a failure domain.
func (o Order) countInDomain(addresses []string, domain string) int {
	n := 0
	for _, address := range addresses {
		if d, known := o.domains[address]; known && d == domain {
			n++
		}
	}
	return n
}

// countWithinLimit counts the addresses, but at most MaxPerDomain of each failure domain.
func (o Order) countWithinLimit(addresses []string) int {
	n := 0
	perDomain := map[string]int{}
	for _, address := range addresses {
		domain := o.domains[address]
		perDomain[domain]++
		if perDomain[domain] <= MaxPerDomain {
			n++
		}
	}
	return n
}
