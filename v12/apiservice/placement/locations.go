package placement

import (
	"slices"

	"gostore/chapter12/rs"
)

// Locations maps each shard of a blob to the data service that holds it or should get it, or to "" if there is none.
// Shards that contain only padding have no location.
type Locations [rs.Shards]string

// PlanRepair assigns shards to the data services in order that have none yet. Each gets at most one: first the missing
// shards, then shards that share a data service with another one, because both would be lost together. A shard goes
// to its home if it can.
func (locs Locations) PlanRepair(l rs.Layout, order Order) Locations {
	isShared := func(holder string) bool { return holder != "" && locs.ShardsOn(holder) > 1 }
	for shard, home := range order.homes {
		mayMove := locs[shard] == "" || isShared(locs[shard]) && locs.missing(l) < 0
		if mayMove && locs.ShardsOn(home) == 0 && slices.Contains(order.Addresses, home) {
			locs[shard] = home
		}
	}
	for {
		shard := locs.missing(l)
		if shard < 0 {
			shard = slices.IndexFunc(locs[:], isShared)
		}
		if shard < 0 || len(order.Addresses) == 0 || locs.ShardsOn(order.least(locs, 0)) > 0 {
			return locs
		}
		locs[shard] = order.least(locs, 0)
	}
}

// PlanWrite gives every shard a location: first as many data services as possible get one each. Shards that are left
// over go to the data services with the fewest shards. Ties are broken by position: shard i starts its search at
// order[i] and wraps around. So API services that store the same blob at the same time choose the same locations.
// order must not be empty.
func (locs Locations) PlanWrite(l rs.Layout, order Order) Locations {
	locs = locs.PlanRepair(l, order)
	for shard, address := range locs {
		if address == "" && !l.IsPadding(shard) {
			locs[shard] = order.least(locs, shard%len(order.Addresses))
		}
	}
	return locs
}

// missing returns the first shard that needs a location, or −1.
func (locs Locations) missing(l rs.Layout) int {
	for shard, address := range locs {
		if address == "" && !l.IsPadding(shard) {
			return shard
		}
	}
	return -1
}

// NumShards returns how many shards have a location.
func (locs Locations) NumShards() int { return rs.Shards - locs.ShardsOn("") }

// ShardsOn returns how many shards a data service has.
func (locs Locations) ShardsOn(address string) (n int) {
	for _, holder := range locs {
		if holder == address {
			n++
		}
	}
	return n
}

// NumNodes returns how many different data services have shards.
func (locs Locations) NumNodes() int {
	holders := slices.DeleteFunc(locs[:], func(address string) bool { return address == "" })
	slices.Sort(holders)
	return len(slices.Compact(holders))
}

// Merge returns locs with the shards that a data service holds. Two data services may hold the same shard, for example
// if one was down while the blob was uploaded again. Then Merge chooses the one that spreads the shards more evenly. It
// ignores invalid shard numbers.
func (locs Locations) Merge(address string, shards []int) Locations {
	for _, shard := range shards {
		if shard < 0 || shard >= rs.Shards {
			continue
		}
		if other := locs[shard]; other == "" || locs.ShardsOn(other) > locs.ShardsOn(address)+1 {
			locs[shard] = address
		}
	}
	return locs
}

// MergeMissing returns locs with those shards of a data service that no other one has. While fewer than four data
// services hold shards, it takes over others too. Use it for slow data services.
func (locs Locations) MergeMissing(address string, shards []int) Locations {
	if locs.NumNodes() < rs.DataShards {
		return locs.Merge(address, shards)
	}
	for _, shard := range shards {
		if shard >= 0 && shard < rs.Shards && locs[shard] == "" {
			locs[shard] = address
		}
	}
	return locs
}
