package placement

import (
	"math"

	"gostore/chapter12/rs"
)

// Usable returns what percentage of each member's disk can be filled, by ID. A data service gets
// one shard of a blob, and a failure domain two if there are enough domains. So a disk or a domain
// that is much larger than the others stays partly empty.
//
// A failure domain is a group of data services that may fail together, such as a rack. A member's
// weight stands for the size of its disk.
func (m *Map) Usable() map[string]int {
	members := m.Members()

	// If not even one blob fits, there are too few domains, and their limit does not apply.
	perDomain := float64(MaxPerDomain)
	capacities := domainCapacities(members, 1) // for one blob
	if totalCapacity(capacities, perDomain) < rs.Shards {
		perDomain = rs.Shards
	}

	// Find the largest number of blobs whose shards all fit. Each round lowers the estimate.
	const rounds = 100
	numBlobs := math.Inf(1)
	for range rounds {
		capacities = domainCapacities(members, numBlobs)
		numBlobs = totalCapacity(capacities, perDomain*numBlobs) / rs.Shards
	}

	usable := map[string]int{}
	for _, disk := range members {
		shareOfDisk := min(1, numBlobs/float64(disk.Weight))
		shareOfDomain := min(1, perDomain*numBlobs/capacities[disk.Domain])
		usable[disk.ID] = int(math.Round(100 * shareOfDisk * shareOfDomain))
	}
	return usable
}

// domainCapacities returns how many shards the disks of each failure domain can hold, if a disk
// gets at most one shard of each blob. A shard takes one unit of weight.
func domainCapacities(members []Change, numBlobs float64) map[string]float64 {
	capacities := map[string]float64{}
	for _, disk := range members {
		capacities[disk.Domain] += min(float64(disk.Weight), numBlobs)
	}
	return capacities
}

// totalCapacity adds up the capacities of the domains, but counts at most limit shards for each.
func totalCapacity(capacities map[string]float64, limit float64) float64 {
	total := 0.0
	for _, shards := range capacities {
		total += min(shards, limit)
	}
	return total
}
