package placement

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// addresses returns the addresses of n data services.
func addresses(n int) []string {
	var list []string
	for i := range n {
		list = append(list, fmt.Sprintf("localhost:%d", 12345+i))
	}
	return list
}

// TestOrderDoesNotDependOnTheListsOrder checks that API services agree, however their lists of data
// services are sorted.
func TestOrderDoesNotDependOnTheListsOrder(t *testing.T) {
	list := addresses(6)
	want := Order("content", list)
	require.Equal(t, addresses(6), list, "Order changes the slice of its caller")
	require.ElementsMatch(t, list, want, "Order does not return every address exactly once")

	for range 20 {
		rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
		got := Order("content", list)
		require.Equal(t, want, got, "the result depends on the order of the addresses")
	}
}

// TestOrderOfTheOthersStays checks that the order of the other data services stays the same when
// one leaves.
func TestOrderOfTheOthersStays(t *testing.T) {
	list := addresses(6)
	before := Order("content", list)

	for _, leaving := range list {
		isLeaving := func(address string) bool { return address == leaving }
		others := slices.DeleteFunc(slices.Clone(list), isLeaving)
		want := slices.DeleteFunc(slices.Clone(before), isLeaving)

		require.Equal(t, want, Order("content", others), "the others change their order when a data service leaves")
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

	timesFirst := map[string]int{}
	for i := range blobs {
		order := Order(fmt.Sprint(i), addresses(6))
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
	order := Order("content", addresses(300))

	for i := 1; i < len(order); i++ {
		previous := weight("content", order[i-1])
		current := weight("content", order[i])
		require.Positive(t, bytes.Compare(previous, current),
			"the addresses are not sorted by their whole weight, the highest first")
	}
}
