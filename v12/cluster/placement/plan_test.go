package placement

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
)

// eachSituation calls check with shards on random data services, and an order that may lack some of
// those.
func eachSituation(t *testing.T, check func(before Locations, order Order)) {
	random := rand.New(rand.NewPCG(1, 2))

	for range 1000 {
		services := strings.Split("abcdefgh", "")
		before := randomLocations(random, services)

		random.Shuffle(len(services), func(i, j int) { services[i], services[j] = services[j], services[i] })
		numLive := 1 + random.IntN(len(services))

		live := order(strings.Join(services, ""))
		all := live.Addresses
		live.Addresses = all[:numLive]

		check(before, live)
		require.Equal(t, services, all, "the plan changes the order of its caller, or appends to it")
	}
}

// randomLocations puts some of the shards on some of the data services.
func randomLocations(random *rand.Rand, services []string) Locations {
	numHolders := 1 + random.IntN(len(services))
	shards := random.Perm(rs.Shards)
	numStored := random.IntN(rs.Shards + 1)

	var locations Locations
	for _, shard := range shards[:numStored] {
		locations[shard] = services[random.IntN(numHolders)]
	}
	return locations
}

// TestEveryRepairPlan checks that PlanRepair uses the first free data services, and moves nothing
// else.
func TestEveryRepairPlan(t *testing.T) {
	eachSituation(t, func(before Locations, order Order) {
		after := before.PlanRepair(large(), order)
		situation := fmt.Sprintf("%q in the order %q becomes %q", before, order.Addresses, after)

		needed := rs.Shards - before.NumNodes()
		var want []string
		for _, address := range order.Addresses {
			if before.ShardsOn(address) == 0 && len(want) < needed {
				want = append(want, address)
			}
		}

		var got []string
		for shard, address := range after {
			if address != before[shard] {
				got = append(got, address)
			}
		}

		require.ElementsMatch(t, want, got, "%s: the first free data services do not get one shard each", situation)
		require.Equal(t, before.NumNodes()+len(want), after.NumNodes(),
			"%s: a data service loses its only shard", situation)
		require.Equal(t, min(before.NumShards()+len(want), rs.Shards), after.NumShards(),
			"%s: missing shards do not come first", situation)
		require.Equal(t, before, before.PlanRepair(large(), Order{}),
			"PlanRepair changes %q, although there is no data service", before)
	})
}

// TestEveryWritePlan checks that PlanWrite adds to the plan of a repair, and keeps the shards
// spread evenly.
func TestEveryWritePlan(t *testing.T) {
	eachSituation(t, func(before Locations, order Order) {
		after := before.PlanWrite(large(), order)
		situation := fmt.Sprintf("%q in the order %q becomes %q", before, order.Addresses, after)

		// Start with the plan of a repair, and check the other shards as they are added to it.
		plan := before.PlanRepair(large(), order)
		for shard, address := range after {
			if plan[shard] != "" {
				require.Equal(t, plan[shard], address, "%s: that differs from PlanRepair in shard %d", situation, shard)
				continue
			}

			fewest := plan.ShardsOn(order.leastLoaded(plan, 0))
			require.Contains(t, order.Addresses, address,
				"%s: shard %d gets no data service of the order", situation, shard)
			require.Equal(t, fewest, plan.ShardsOn(address),
				"%s: shard %d does not go to a data service with the fewest", situation, shard)

			for i := shard; order.Addresses[i%len(order.Addresses)] != address; i++ {
				skipped := order.Addresses[i%len(order.Addresses)]
				require.Greater(t, plan.ShardsOn(skipped), fewest,
					"%s: the search for shard %d does not begin at its position", situation, shard)
			}

			plan[shard] = address
		}
	})
}
