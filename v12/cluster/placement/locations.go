package placement

import (
	"slices"

	"gostore/chapter12/rs"
)

// Locations maps each shard of a blob to the data service that holds it or should get it, or to ""
// if there is none. In a very short blob, some shards are only padding (zeros). They have no
// location.
//
// It is an array, so its methods work on a copy and never change the caller's value.
type Locations [rs.Shards]string

// PlanRepair assigns shards to the data services in order that have none yet. Each gets at most
// one: first the missing shards, then shards that share a data service with another one, because
// both would be lost together. If it can, a shard goes to its home: the data service where readers
// look first.
func (locs Locations) PlanRepair(layout rs.Layout, order Order) Locations {
	if len(order.Addresses) == 0 {
		return locs
	}
	locs = locs.assignHomes(layout, order)

	for {
		shard := locs.firstMissing(layout)
		if shard < 0 {
			shard = locs.firstSharing()
		}
		if shard < 0 {
			break // every shard has a data service of its own
		}

		address := order.leastLoaded(locs, 0) // 0: search from the first address
		if locs.ShardsOn(address) > 0 {
			break // every data service has a shard
		}
		locs[shard] = address
	}
	return locs
}

// assignHomes sends each missing shard to its home, if the home is available and has no shard yet.
// Once none is missing, it does the same for shards that share a data service.
func (locs Locations) assignHomes(layout rs.Layout, order Order) Locations {
	for shard, home := range order.homes {
		if locs.ShardsOn(home) > 0 || !slices.Contains(order.Addresses, home) {
			continue
		}

		isMissing := locs[shard] == ""
		mayMove := locs.ShardsOn(locs[shard]) > 1 && locs.firstMissing(layout) < 0
		if isMissing || mayMove {
			locs[shard] = home
		}
	}
	return locs
}

// PlanWrite gives every shard a location: first as many data services as possible get one each.
// Shards that are left over go to the data services with the fewest shards. order must not be
// empty.
//
// Ties are broken by position: shard i starts its search at order[i] and wraps around. So API
// services that store the same blob at the same time choose the same locations.
func (locs Locations) PlanWrite(layout rs.Layout, order Order) Locations {
	locs = locs.PlanRepair(layout, order)

	for shard, address := range locs {
		if address == "" && !layout.IsPadding(shard) {
			first := shard % len(order.Addresses)
			locs[shard] = order.leastLoaded(locs, first)
		}
	}
	return locs
}

// firstMissing returns the first shard that needs a location, or -1.
func (locs Locations) firstMissing(layout rs.Layout) int {
	for shard, address := range locs {
		if address == "" && !layout.IsPadding(shard) {
			return shard
		}
	}
	return -1
}

// firstSharing returns the first shard that shares its data service with another one, or -1.
func (locs Locations) firstSharing() int {
	for shard, address := range locs {
		if address != "" && locs.ShardsOn(address) > 1 {
			return shard
		}
	}
	return -1
}

// NumShards returns how many shards have a location.
func (locs Locations) NumShards() int {
	withoutLocation := locs.ShardsOn("")
	return rs.Shards - withoutLocation
}

// ShardsOn returns how many shards a data service has.
func (locs Locations) ShardsOn(address string) int {
	n := 0
	for _, holder := range locs {
		if holder == address {
			n++
		}
	}
	return n
}

// NumNodes returns how many different data services have shards.
func (locs Locations) NumNodes() int {
	n := 0
	for shard, address := range locs {
		alreadyCounted := slices.Contains(locs[:shard], address)
		if address != "" && !alreadyCounted {
			n++
		}
	}
	return n
}

// Merge returns locs plus the shards that the data service at address holds. It ignores invalid
// shard numbers.
//
// Two data services may hold the same shard, for example if one was down while the blob was
// uploaded again. Then Merge chooses the one that spreads the shards more evenly.
func (locs Locations) Merge(address string, shards []int) Locations {
	for _, shard := range shards {
		if shard < 0 || shard >= rs.Shards {
			continue
		}

		holder := locs[shard]
		spreadsBetter := locs.ShardsOn(holder) > locs.ShardsOn(address)+1
		if holder == "" || spreadsBetter {
			locs[shard] = address
		}
	}
	return locs
}
