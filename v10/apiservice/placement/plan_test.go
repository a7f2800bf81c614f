package placement

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/rs"
)

// eachSituation calls check with shards on random data services, and an order that may lack some of those.
func eachSituation(t *testing.T, check func(before Locations, order []string)) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		services := strings.Split("abcdefgh", "")
		var before Locations
		holders := 1 + random.IntN(len(services))
		for _, shard := range random.Perm(rs.Shards)[:random.IntN(rs.Shards+1)] {
			before[shard] = services[random.IntN(holders)]
		}
		random.Shuffle(len(services), func(i, j int) { services[i], services[j] = services[j], services[i] })
		shuffled := slices.Clone(services)
		check(before, services[:1+random.IntN(len(services))])
		require.Equal(t, shuffled, services, "the plan changes the order of its caller, or appends to it")
	}
}

// TestEveryRepairPlan checks that PlanRepair uses the first free data services, and moves nothing else.
func TestEveryRepairPlan(t *testing.T) {
	eachSituation(t, func(before Locations, order []string) {
		after := before.PlanRepair(large(), order)
		free := slices.DeleteFunc(slices.Clone(order), func(address string) bool { return before.ShardsOn(address) > 0 })
		free = free[:min(len(free), rs.Shards-before.NumNodes())]
		var got []string
		for shard, address := range after {
			if address != before[shard] {
				got = append(got, address)
			}
		}
		require.ElementsMatch(t, free, got, "%q in the order %q becomes %q: the first free data services do not get one shard each", before, order, after)
		require.Equal(t, before.NumNodes()+len(free), after.NumNodes(), "%q becomes %q: a data service loses its only shard", before, after)
		require.Equal(t, min(before.NumShards()+len(free), rs.Shards), after.NumShards(), "%q becomes %q: missing shards do not come first", before, after)
		require.Equal(t, before, before.PlanRepair(large(), nil), "PlanRepair changes %q, although there is no data service", before)
	})
}

// TestEveryWritePlan checks that PlanWrite adds to the plan of a repair, and keeps the shards spread evenly.
func TestEveryWritePlan(t *testing.T) {
	eachSituation(t, func(before Locations, order []string) {
		after, plan := before.PlanWrite(large(), order), before.PlanRepair(large(), order)
		for shard, address := range after {
			if plan[shard] != "" {
				require.Equal(t, plan[shard], address, "%q in the order %q becomes %q: that differs from PlanRepair in shard %d", before, order, after, shard)
				continue
			}
			require.Contains(t, order, address, "%q in the order %q becomes %q: shard %d gets no data service of the order", before, order, after, shard)
			require.Equal(t, plan.ShardsOn(plan.least(order)), plan.ShardsOn(address),
				"%q in the order %q becomes %q: shard %d does not go to a data service with the fewest", before, order, after, shard)
			for i := shard; order[i%len(order)] != address; i++ {
				require.Greater(t, plan.ShardsOn(order[i%len(order)]), plan.ShardsOn(address),
					"%q in the order %q becomes %q: the search for shard %d does not begin at its position", before, order, after, shard)
			}
			plan[shard] = address
		}
	})
}
