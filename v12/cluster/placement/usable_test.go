package placement_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
)

// TestUsable checks how much of each disk can be filled. Racks are letters.
func TestUsable(t *testing.T) {
	for _, test := range []struct {
		racks   string
		weights []int64
		want    []int
	}{
		{"abcdef", []int64{4, 4, 4, 4, 4, 4}, []int{100, 100, 100, 100, 100, 100}},
		{"abcdef", []int64{4, 4, 4, 4, 8, 16}, []int{100, 100, 100, 100, 50, 25}},
		{"abcdefg", []int64{5, 5, 5, 5, 5, 5, 12}, []int{100, 100, 100, 100, 100, 100, 50}},
		{"abcdefg", []int64{4, 4, 4, 4, 4, 4, 0}, []int{100, 100, 100, 100, 100, 100, 0}},
		{"aabbcccc", []int64{4, 4, 4, 4, 4, 4, 4, 4}, []int{100, 100, 100, 100, 50, 50, 50, 50}},
		{"aabbbbbb", []int64{4, 4, 4, 4, 4, 4, 4, 4}, []int{100, 100, 100, 100, 100, 100, 100, 100}},
	} {
		var changes []placement.Change
		for i, weight := range test.weights {
			changes = append(changes, placement.Change{ID: fmt.Sprint(i), Domain: test.racks[i : i+1], Weight: weight})
		}
		usable := placement.NewMap(changes).Usable()
		for i, want := range test.want {
			require.Equal(t, want, usable[fmt.Sprint(i)], "disk %d of %v in %s", i, test.weights, test.racks)
		}
	}
}
