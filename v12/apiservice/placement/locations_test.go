package placement

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
)

func six() Locations { return Locations{"a", "b", "c", "d", "e", "f"} }

func large() rs.Layout { return rs.NewLayout(rs.StripeSize) }

// order returns data services without homes, each in a failure domain of its own. Data services are letters.
func order(letters string) Order { return inRacks(letters, letters) }

// inRacks returns data services without homes. Each is a letter, and the letter at the same position of racks is its
// failure domain.
func inRacks(letters, racks string) Order {
	o := Order{Addresses: strings.Split(letters, ""), domains: map[string]string{}}
	for i, address := range o.Addresses {
		o.domains[address] = racks[i : i+1]
	}
	return o
}

// TestOneShardAService checks that PlanWrite gives six data services a shard each, and four at most two each.
func TestOneShardAService(t *testing.T) {
	require.Equal(t, six(), Locations{}.PlanWrite(large(), order("abcdef")),
		"the six shards are not on the six data services, in their order")
	four := Locations{}.PlanWrite(large(), order("abcd"))
	require.Equal(t, Locations{"a", "b", "c", "d", "a", "b"}, four,
		"the shards that are left over are not on the data services with the fewest")
	two := Locations{"a", "", "b", "c", "d", ""}.PlanWrite(large(), order("abcd"))
	require.Equal(t, Locations{"a", "b", "b", "c", "d", "c"}, two,
		"the search for shard i does not begin at position i of the order")
}

// TestConcurrentPlansAgree checks that every shard gets the same location, no matter which shards are already stored.
func TestConcurrentPlansAgree(t *testing.T) {
	for stored := range 1 << rs.Shards {
		located := six()
		for shard := range located {
			if stored>>shard&1 == 0 {
				located[shard] = ""
			}
		}
		require.Equal(t, six(), located.PlanWrite(large(), order("abcdef")),
			"the location of a shard depends on which others are stored already")
	}
}

// TestPlanRepair checks that PlanRepair places missing shards first, then separates those that share a data service.
func TestPlanRepair(t *testing.T) {
	four := Locations{"a", "b", "c", "d"}
	require.Equal(t, six(), four.PlanRepair(large(), order("abcdef")),
		"missing shards do not go to the data services without one")
	require.Equal(t, Locations{"a", "b", "c", "d", "e"}, four.PlanRepair(large(), order("abcde")),
		"a missing shard does not go to the data service without one")
	require.Equal(t, four, four.PlanRepair(large(), order("dcba")), "a data service gets a second shard")
	require.Equal(t, Locations{"e", "f", "c", "d", "a", "b"},
		Locations{"a", "b", "c", "d", "a", "b"}.PlanRepair(large(), order("abcdef")))
	require.Equal(t, Locations{"d", "a", "b", "b", "c", "c"},
		Locations{"a", "a", "b", "b", "c", "c"}.PlanRepair(large(), order("cd")))
	require.Equal(t, Locations{"a", "b", "c", "d", "e", "a"},
		Locations{"a", "", "c", "d", "e", "a"}.PlanRepair(large(), order("abcde")),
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
	require.Equal(t, Locations{0: "a", 4: "b", 5: "c"}, Locations{}.PlanWrite(one, order("abcd")))
	require.Equal(t, Locations{"a", "b", "c", "", "d", "b"}, Locations{}.PlanWrite(three, order("abcd")))
	require.Equal(t, Locations{0: "b", 4: "e", 5: "f"}, Locations{4: "e", 5: "f"}.PlanRepair(one, order("bcdef")))
	require.Equal(t, Locations{0: "c", 4: "a", 5: "b"}, Locations{0: "a", 4: "a", 5: "b"}.PlanRepair(one, order("abcdef")))
}

// TestHandoffNodesKeepDomainsApart checks that a handoff node comes from a rack that is under its limit, even if others
// rank higher.
func TestHandoffNodesKeepDomainsApart(t *testing.T) {
	racks := inRacks("abcdefghi", "AAABBBCCC")
	require.Equal(t, Locations{"a", "b", "d", "e", "g", "h"}, Locations{}.PlanWrite(large(), racks),
		"a rack gets a third shard, although another one is under its limit")
	targets := NewTargets(Locations{"a", "b", "d", "e", "g", "h"}, racks)
	require.Equal(t, "i", targets.Replace(4, "g"), "the replacement is not from the rack that is under its limit")
	require.Equal(t, "c", targets.Replace(5, "h"), "a data service gets a second shard, although another one has none")
}

// TestDeadRackIsSkipped checks that a PUT does not try every data service of a large rack that has just failed, and
// that it is acknowledged without that rack.
func TestDeadRackIsSkipped(t *testing.T) {
	targets := NewTargets(Locations{"a", "b", "d", "e", "g", "h"}, inRacks("abcdefghijklm", "AAABBBCCCCCCC"))
	require.Equal(t, "i", targets.Replace(4, "g"))
	require.Equal(t, "j", targets.Replace(5, "h"))
	require.Equal(t, "c", targets.Replace(4, "i"))
	require.Equal(t, "f", targets.Replace(5, "j"))
	require.False(t, targets.ViolatesDomains(targets.locations, 5))
}

// TestSurplusCopiesSpread checks that duplicate shards do not crowd an object onto fewer than four data services,
// whatever the order of the replies.
func TestSurplusCopiesSpread(t *testing.T) {
	answers := map[string][]int{"a": {0, 3, 5, 6, -1}, "b": {1, 2, 4}, "c": {0, 1}, "d": {2}, "e": {3}, "f": {4}}
	for range 100 {
		var p Locations
		for _, i := range rand.Perm(rs.Shards) {
			address := six()[i]
			p = p.Merge(address, answers[address])
		}
		require.Equal(t, rs.Shards, p.NumShards())
		require.GreaterOrEqual(t, p.NumNodes(), rs.DataShards, p)
	}
}

// TestMergeMissingSpreads checks that MergeMissing takes over a shard of another data service only while fewer than
// four hold any.
func TestMergeMissingSpreads(t *testing.T) {
	three := Locations{"a", "a", "a", "b", "a", "c"}
	require.Equal(t, Locations{"d", "d", "a", "b", "a", "c"}, three.MergeMissing("d", []int{0, 1}))
	four := Locations{"a", "a", "b", "c", "d", ""}
	require.Equal(t, Locations{"a", "a", "b", "c", "d", "e"}, four.MergeMissing("e", []int{0, 5}))
}

func TestTwoOfSixAreReplaced(t *testing.T) {
	targets := NewTargets(six(), order("abcdef"))
	for _, shard := range []int{0, 3} {
		require.NotContains(t, []string{"", "a", "d"}, targets.Replace(shard, six()[shard]))
	}
	require.Equal(t, 4, targets.locations.NumNodes())
	for _, address := range targets.locations {
		require.LessOrEqual(t, targets.locations.ShardsOn(address), 2, "spread over those that are left")
	}
	require.Empty(t, targets.Replace(1, "b"), "only two may be replaced")
}

func TestNothingReplacesATargetOfARepair(t *testing.T) {
	require.Empty(t, NewTargets(six(), Order{}).Replace(4, "e"))
}
