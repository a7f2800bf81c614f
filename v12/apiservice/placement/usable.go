package placement

import (
	"math"

	"gostore/chapter12/rs"
)

// Usable returns what percentage of each member's disk can be filled, by ID. A data service gets one shard of a blob,
// and a domain two if there are enough. So a disk or a domain that is much larger than the others stays partly empty.
func (m *Map) Usable() map[string]int {
	all, usable := m.Members(), map[string]int{}
	// fill returns the capacity of each domain in shards, and how many it gets, if the store has n objects.
	fill := func(n, perDomain float64) (capacity map[string]float64, total float64) {
		capacity = map[string]float64{}
		for _, u := range all {
			capacity[u.Domain] += min(float64(u.Weight), n) // in units of weight
		}
		for _, shards := range capacity {
			total += min(shards, perDomain*n)
		}
		return capacity, total
	}
	perDomain := float64(MaxPerDomain)
	if _, total := fill(1, perDomain); total < rs.Shards {
		perDomain = rs.Shards
	}
	n, capacity, total := math.Inf(1), map[string]float64{}, 0.0
	for range 100 { // n falls to the largest number of objects whose shards all fit
		capacity, total = fill(n, perDomain)
		n = total / rs.Shards
	}
	for _, u := range all {
		usable[u.ID] = int(math.Round(100 * min(1, n/float64(u.Weight)) * min(1, perDomain*n/capacity[u.Domain])))
	}
	return usable
}
