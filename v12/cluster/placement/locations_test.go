package placement

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
)

// six returns the locations of a blob with one shard on each of six data services.
func six() Locations { return Locations{"a", "b", "c", "d", "e", "f"} }

func large() rs.Layout { return rs.NewLayout(rs.StripeSize) }

// order returns data services without homes, each in a failure domain of its own. Data services are
// letters.
func order(letters string) Order { return inRacks(letters, letters) }

// inRacks returns data services without homes. Each is a letter, and the letter at the same
// position of racks is its failure domain.
func inRacks(letters, racks string) Order {
	o := Order{Addresses: strings.Split(letters, ""), domains: map[string]string{}}
	for i, address := range o.Addresses {
		o.domains[address] = racks[i : i+1]
	}
	return o
}

// TestOneShardAService checks that PlanWrite gives six data services a shard each, and four at most
// two each.
func TestOneShardAService(t *testing.T) {
	got := Locations{}.PlanWrite(large(), order("abcdef"))
	require.Equal(t, six(), got, "the six shards are not on the six data services, in their order")

	got = Locations{}.PlanWrite(large(), order("abcd"))
	require.Equal(t, Locations{"a", "b", "c", "d", "a", "b"}, got,
		"the shards that are left over are not on the data services with the fewest")

	got = Locations{"a", "", "b", "c", "d", ""}.PlanWrite(large(), order("abcd"))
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

		got := locations.PlanWrite(large(), order("abcdef"))
		require.Equal(t, six(), got, "the location of a shard depends on which others are stored already")
	}
}

// TestPlanRepair checks that PlanRepair places missing shards first, then separates those that
// share a data service.
func TestPlanRepair(t *testing.T) {
	twoMissing := Locations{"a", "b", "c", "d", "", ""}

	got := twoMissing.PlanRepair(large(), order("abcdef"))
	require.Equal(t, six(), got, "missing shards do not go to the data services without one")

	got = twoMissing.PlanRepair(large(), order("abcde"))
	require.Equal(t, Locations{"a", "b", "c", "d", "e", ""}, got,
		"a missing shard does not go to the data service without one")

	got = twoMissing.PlanRepair(large(), order("dcba"))
	require.Equal(t, twoMissing, got, "a data service gets a second shard")

	got = Locations{"a", "b", "c", "d", "a", "b"}.PlanRepair(large(), order("abcdef"))
	require.Equal(t, Locations{"e", "f", "c", "d", "a", "b"}, got,
		"shards that share a data service are not moved in the order of their numbers")

	got = Locations{"a", "a", "b", "b", "c", "c"}.PlanRepair(large(), order("cd"))
	require.Equal(t, Locations{"d", "a", "b", "b", "c", "c"}, got,
		"the first shard that shares a data service does not move to the free one")

	got = Locations{"a", "", "c", "d", "e", "a"}.PlanRepair(large(), order("abcde"))
	require.Equal(t, Locations{"a", "b", "c", "d", "e", "a"}, got,
		"a missing shard does not come before one that shares a data service")
}

// TestHomesComeFirst checks that a shard goes to its home if that is able and has no other shard.
func TestHomesComeFirst(t *testing.T) {
	o := order("gabcdef")
	o.homes = Locations{"f", "e", "d", "", "b", "full"}
	require.Equal(t, Locations{"f", "e", "d", "g", "b", "a"}, Locations{}.PlanWrite(large(), o))
	require.Equal(t, Locations{"g", "e", "d", "a", "b", "f"}, Locations{5: "f"}.PlanRepair(large(), o))
	o.homes = six()
	require.Equal(t, six(), Locations{"a", "b", "c", "d", "a", "b"}.PlanRepair(large(), o))
}

// TestPaddingHasNoLocation checks that a replacement is a data service without a copy.
func TestPaddingHasNoLocation(t *testing.T) {
	one, three := rs.NewLayout(1), rs.NewLayout(10<<10)
	require.Equal(t, Locations{0: "a", 4: "b", 5: "c"}, Locations{}.PlanWrite(one, order("abcdef")))
	require.Equal(t, Locations{"a", "b", "c", "", "d", "e"}, Locations{}.PlanWrite(three, order("abcdef")))
	require.Equal(t, Locations{0: "a", 4: "b", 5: "c"}, Locations{}.PlanWrite(one, order("abcd")))
	require.Equal(t, Locations{"a", "b", "c", "", "d", "b"}, Locations{}.PlanWrite(three, order("abcd")))
	require.Equal(t, Locations{0: "b", 4: "e", 5: "f"}, Locations{4: "e", 5: "f"}.PlanRepair(one, order("bcdef")))
	require.Equal(t, Locations{0: "c", 4: "a", 5: "b"}, Locations{0: "a", 4: "a", 5: "b"}.PlanRepair(one, order("abcdef")))
}

// TestHandoffNodesKeepDomainsApart checks that a handoff node comes from a rack that is under its
// limit, even if others rank higher.
func TestHandoffNodesKeepDomainsApart(t *testing.T) {
	racks := inRacks("abcdefghi", "AAABBBCCC")
	require.Equal(t, Locations{"a", "b", "d", "e", "g", "h"}, Locations{}.PlanWrite(large(), racks),
		"a rack gets a third shard, although another one is under its limit")
	targets := NewTargets(Locations{"a", "b", "d", "e", "g", "h"}, racks)
	require.Equal(t, "i", targets.Replace(4, "g"), "the replacement is not from the rack that is under its limit")
	require.Equal(t, "c", targets.Replace(5, "h"), "a data service gets a second shard, although another one has none")
}

// TestDeadRackIsSkipped checks that a PUT does not try every data service of a large rack that has
// just failed, and that it is acknowledged without that rack.
func TestDeadRackIsSkipped(t *testing.T) {
	targets := NewTargets(Locations{"a", "b", "d", "e", "g", "h"}, inRacks("abcdefghijklm", "AAABBBCCCCCCC"))
	require.Equal(t, "i", targets.Replace(4, "g"))
	require.Equal(t, "j", targets.Replace(5, "h"))
	require.Equal(t, "c", targets.Replace(4, "i"))
	require.Equal(t, "f", targets.Replace(5, "j"))
	require.False(t, targets.ViolatesDomains(targets.locations, 5))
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
	targets := NewTargets(six(), Order{})

	replacement := targets.Replace(4, "e")
	require.Empty(t, replacement)
}
