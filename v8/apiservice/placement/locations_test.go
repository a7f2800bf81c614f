package placement

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter8/rs"
)

// six returns the locations of a blob with one shard on each of six data services.
func six() Locations { return Locations{"a", "b", "c", "d", "e", "f"} }

// order returns one data service for each letter.
func order(letters string) []string { return strings.Split(letters, "") }

// TestOneShardAService checks that PlanWrite gives six data services a shard each, and four at most
// two each.
func TestOneShardAService(t *testing.T) {
	got := Locations{}.PlanWrite(order("abcdef"))
	require.Equal(t, six(), got, "the six shards are not on the six data services, in their order")

	got = Locations{}.PlanWrite(order("abcd"))
	require.Equal(t, Locations{"a", "b", "c", "d", "a", "b"}, got,
		"the shards that are left over are not on the data services with the fewest")

	got = Locations{"a", "", "b", "c", "d", ""}.PlanWrite(order("abcd"))
	require.Equal(t, Locations{"a", "b", "b", "c", "d", "c"}, got,
		"the search for shard i does not begin at position i of the order")
}

// TestConcurrentPlansAgree checks that every shard gets the same location, no matter which shards
// are already stored.
func TestConcurrentPlansAgree(t *testing.T) {
	// Try every subset of the shards: bit i says whether shard i is stored.
	for subset := range 1 << rs.Shards {
		locations := six()
		for shard := range locations {
			if subset&(1<<shard) == 0 {
				locations[shard] = ""
			}
		}

		got := locations.PlanWrite(order("abcdef"))
		require.Equal(t, six(), got, "the location of a shard depends on which others are stored already")
	}
}

// TestPlanRepair checks that PlanRepair places missing shards first, then separates those that
// share a data service.
func TestPlanRepair(t *testing.T) {
	twoMissing := Locations{"a", "b", "c", "d", "", ""}

	got := twoMissing.PlanRepair(order("abcdef"))
	require.Equal(t, six(), got, "missing shards do not go to the data services without one")

	got = twoMissing.PlanRepair(order("abcde"))
	require.Equal(t, Locations{"a", "b", "c", "d", "e", ""}, got,
		"a missing shard does not go to the data service without one")

	got = twoMissing.PlanRepair(order("dcba"))
	require.Equal(t, twoMissing, got, "a data service gets a second shard")

	got = Locations{"a", "b", "c", "d", "a", "b"}.PlanRepair(order("abcdef"))
	require.Equal(t, Locations{"e", "f", "c", "d", "a", "b"}, got,
		"shards that share a data service are not moved in the order of their numbers")

	got = Locations{"a", "a", "b", "b", "c", "c"}.PlanRepair(order("cd"))
	require.Equal(t, Locations{"d", "a", "b", "b", "c", "c"}, got,
		"the first shard that shares a data service does not move to the free one")

	got = Locations{"a", "", "c", "d", "e", "a"}.PlanRepair(order("abcde"))
	require.Equal(t, Locations{"a", "b", "c", "d", "e", "a"}, got,
		"a missing shard does not come before one that shares a data service")
}

// TestSurplusCopiesSpread checks that duplicate shards do not crowd an object onto fewer than four
// data services, whatever the order of the replies.
func TestSurplusCopiesSpread(t *testing.T) {
	replies := map[string][]int{
		"a": {0, 3, 5, 6, -1}, // the last two are invalid
		"b": {1, 2, 4},
		"c": {0, 1},
		"d": {2},
		"e": {3},
		"f": {4},
	}

	for range 100 {
		var locations Locations
		for _, i := range rand.Perm(rs.Shards) {
			address := six()[i]
			locations = locations.Merge(address, replies[address])
		}

		require.Equal(t, rs.Shards, locations.NumShards(), "a shard is missing from %q", locations)
		require.GreaterOrEqual(t, locations.NumNodes(), rs.DataShards, "too few data services in %q", locations)
	}
}

// TestTwoOfSixAreReplaced checks that two of six data services may refuse a shard, but not three.
func TestTwoOfSixAreReplaced(t *testing.T) {
	targets := NewTargets(six(), order("abcdef"))

	for _, shard := range []int{0, 3} {
		replacement := targets.Replace(shard, six()[shard])
		require.NotContains(t, []string{"", "a", "d"}, replacement)
	}

	require.Equal(t, 4, targets.locations.NumNodes())
	for _, address := range targets.locations {
		require.LessOrEqual(t, targets.locations.ShardsOn(address), 2, "the shards are not spread evenly")
	}

	replacement := targets.Replace(1, "b")
	require.Empty(t, replacement, "a data service is replaced, although only three are left")
}

// TestNothingReplacesATargetOfARepair checks that there are no replacements without an order.
func TestNothingReplacesATargetOfARepair(t *testing.T) {
	targets := NewTargets(six(), nil)

	replacement := targets.Replace(4, "e")
	require.Empty(t, replacement)
}
