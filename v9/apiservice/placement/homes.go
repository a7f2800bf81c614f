package placement

import (
	"maps"
	"slices"
	"sync"

	"gostore/chapter9/rs"
	"gostore/common/hash"
)

// maxSeen limits the memory for the addresses of data services that never come back.
const maxSeen = 1000

// Homes computes which data service should hold each shard of a blob, so that small objects can be
// read without a search. API services that know the same data services compute the same homes. A
// data service that is down still counts, so shards on the others keep their homes. Homes is safe
// for concurrent use.
type Homes struct {
	known func() ([]string, error) // addresses of the live data services

	mu   sync.Mutex
	seen map[string]bool // addresses that have been live since the process started
}

// NewHomes returns homes on all data services that known has ever returned.
func NewHomes(known func() ([]string, error)) *Homes {
	return &Homes{known: known, seen: map[string]bool{}}
}

// Of returns the homes of a blob's shards, with "" for data services that are down. An error means
// that some data services are still unknown. Of then returns the homes too, but they may be wrong.
func (h *Homes) Of(blob rs.Blob) (Locations, error) {
	live, err := h.known()
	if len(live) == 0 {
		return Locations{}, err
	}

	addresses := h.addSeen(live)
	hexHash := hash.Hash(blob.Hash()).Hex()
	order := Order(hexHash, addresses)
	locations := Locations{}.PlanWrite(blob.Layout, order)

	for shard, address := range locations {
		if !slices.Contains(live, address) {
			locations[shard] = ""
		}
	}
	return locations, err
}

// addSeen records the live addresses, and returns them together with those that were live before.
func (h *Homes) addSeen(live []string) []string {
	h.mu.Lock()
	defer h.mu.Unlock()

	for _, address := range live {
		h.seen[address] = true
	}

	all := slices.Collect(maps.Keys(h.seen))
	if len(all) > maxSeen {
		clear(h.seen)
	}
	return all
}
