package placement

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func addresses(n int) (list []string) {
	for i := range n {
		list = append(list, fmt.Sprintf("localhost:%d", 12345+i))
	}
	return list
}

// TestOrderDoesNotDependOnTheListsOrder checks that API services agree, however their lists of data services are
// sorted.
func TestOrderDoesNotDependOnTheListsOrder(t *testing.T) {
	list := addresses(6)
	want := Order("content", list)
	require.Equal(t, addresses(6), list, "Order changes the slice of its caller")
	require.ElementsMatch(t, list, want, "Order does not return every address exactly once")
	for range 20 {
		rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
		require.Equal(t, want, Order("content", list), "the result depends on the order of the addresses")
	}
}

// TestOrderOfTheOthersStays checks that the order of the other data services stays the same when one leaves.
func TestOrderOfTheOthersStays(t *testing.T) {
	list := addresses(6)
	all := Order("content", list)
	for i := range list {
		without := slices.Delete(slices.Clone(list), i, i+1)
		want := slices.DeleteFunc(slices.Clone(all), func(a string) bool { return a == list[i] })
		require.Equal(t, want, Order("content", without), "the others change their order when a data service leaves")
	}
}

// TestContentSpreads checks that each of six data services comes first for about a sixth of all objects.
func TestContentSpreads(t *testing.T) {
	const blobs = 6000
	first := map[string]int{}
	for i := range blobs {
		first[Order(fmt.Sprint(i), addresses(6))[0]]++
	}
	require.Len(t, first, 6, "some data services come first for no blob")
	for address, n := range first {
		require.InDelta(t, blobs/6, n, blobs/6/5, "%s comes first for %d of %d blobs", address, n, blobs)
	}
}

// TestHighestWeightFirst checks the order itself. API services of different versions must agree on it.
func TestHighestWeightFirst(t *testing.T) {
	order := Order("content", addresses(300))
	for i := range order[1:] {
		require.Positive(t, bytes.Compare(weight("content", order[i]), weight("content", order[i+1])),
			"the addresses are not sorted by their whole weight, the highest first")
	}
}
