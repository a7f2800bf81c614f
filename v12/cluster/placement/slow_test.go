package placement

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMergeMissingSpreads checks that MergeMissing takes over a shard of another data service only
// while fewer than four hold any.
func TestMergeMissingSpreads(t *testing.T) {
	onThree := Locations{"a", "a", "a", "b", "a", "c"}
	require.Equal(t, Locations{"d", "d", "a", "b", "a", "c"}, onThree.MergeMissing("d", []int{0, 1}))

	onFour := Locations{"a", "a", "b", "c", "d", ""}
	require.Equal(t, Locations{"a", "a", "b", "c", "d", "e"}, onFour.MergeMissing("e", []int{0, 5}))
}
