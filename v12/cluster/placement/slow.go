package placement

import "gostore/chapter12/rs"

// MergeMissing is Merge for a slow data service, which should be used as little as possible: it
// adds only the shards that have no location yet. But while fewer than four data services hold
// shards, it does the same as Merge.
func (locs Locations) MergeMissing(address string, shards []int) Locations {
	if locs.NumNodes() < rs.DataShards {
		return locs.Merge(address, shards)
	}

	for _, shard := range shards {
		if shard < 0 || shard >= rs.Shards {
			continue
		}
		if locs[shard] == "" {
			locs[shard] = address
		}
	}
	return locs
}
