package placement

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestOrderDoesNotDependOnTheListsOrder checks that API services agree, however their lists of data
// services are sorted.
func TestOrderDoesNotDependOnTheListsOrder(t *testing.T) {
	list := equalDisks(6)
	want := NewOrder(blob(0), Locations{}, list).Addresses
	require.Equal(t, equalDisks(6), list, "NewOrder changes the slice of its caller")
	require.Len(t, want, 6)

	for range 20 {
		rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
		got := NewOrder(blob(0), Locations{}, list).Addresses
		require.Equal(t, want, got, "the result depends on the order of the addresses")
	}
}

// TestOrderOfTheOthersStays checks that the order of the other data services stays the same when
// one leaves.
func TestOrderOfTheOthersStays(t *testing.T) {
	list := equalDisks(6)
	before := NewOrder(blob(0), Locations{}, list).Addresses

	for i, disk := range list {
		isLeaving := func(address string) bool { return address == disk.Address }
		others := slices.Delete(slices.Clone(list), i, i+1)
		want := slices.DeleteFunc(slices.Clone(before), isLeaving)

		got := NewOrder(blob(0), Locations{}, others).Addresses
		require.Equal(t, want, got, "the others change their order when a data service leaves")
	}
}

// TestContentSpreads checks that each of six data services comes first for about a sixth of all
// objects.
func TestContentSpreads(t *testing.T) {
	const (
		blobs     = 6000
		fairShare = blobs / 6
		tolerance = fairShare / 5
	)

	disks := equalDisks(6)
	timesFirst := map[string]int{}
	for i := range blobs {
		order := NewOrder(blob(i), Locations{}, disks).Addresses
		timesFirst[order[0]]++
	}

	require.Len(t, timesFirst, 6, "some data services never come first")
	for address, n := range timesFirst {
		require.InDelta(t, fairShare, n, tolerance, "%s comes first for %d of %d blobs", address, n, blobs)
	}
}

// TestHighestWeightFirst checks the order itself. API services of different versions must agree on
// it.
func TestHighestWeightFirst(t *testing.T) {
	disks := equalDisks(300)
	order := NewOrder(blob(0), Locations{}, disks).Addresses

	members := map[string]*member{}
	for _, disk := range disks {
		members[disk.Address] = newMember(&disk)
	}

	for i := 1; i < len(order); i++ {
		previous := members[order[i-1]].score(keyOf(blob(0)))
		current := members[order[i]].score(keyOf(blob(0)))
		require.GreaterOrEqual(t, previous, current, "the addresses are not sorted by their score, the highest first")
	}
}

// TestHandoffNodeIsTheNextHome checks that a shard need not move again if it is on a handoff node
// and its home leaves.
func TestHandoffNodeIsTheNextHome(t *testing.T) {
	all := threeRacks(9)
	before, after := NewMap(all), NewMap(append(slices.Clone(all), leaving(all[0])))
	for i := range 1000 {
		order := NewOrder(blob(i), addresses(before.Homes(blob(i))), all[1:])
		require.Equal(t, addresses(after.Homes(blob(i))), Locations{}.PlanWrite(large(), order))
	}
}

// TestScoreFollowsWeight checks that a data service has the highest score for a share of all blobs
// that is proportional to its weight.
func TestScoreFollowsWeight(t *testing.T) {
	const blobs = 30_000
	disks, first := equalDisks(4), map[string]float64{}
	for i := range disks {
		disks[i].Weight = int64(i + 1)
	}
	for i := range blobs {
		first[NewOrder(blob(i), Locations{}, disks).Addresses[0]]++
	}
	for _, d := range disks {
		require.InDelta(t, float64(d.Weight)/10, first[d.Address]/blobs, 0.01,
			"a data service with %d of 10 parts of the weight has the highest score for %.0f %% of the blobs",
			d.Weight, 100*first[d.Address]/blobs)
	}
}
