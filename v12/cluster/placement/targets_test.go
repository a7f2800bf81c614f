package placement

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestCrowdedHomesAreAccepted checks that a write to the homes of a small blob succeeds. In too few
// racks they may be crowded, and another attempt would choose the same ones.
func TestCrowdedHomesAreAccepted(t *testing.T) {
	for _, c := range []struct {
		racks  string
		homes  Locations
		quorum int
	}{
		{"AAAAAABBB", Locations{"a", "b", "", "", "c", "d"}, 3},
		{"AAAAAABBB", Locations{"a", "b", "c", "", "d", "g"}, 4},
		{"AAAAAAABC", Locations{"a", "b", "c", "", "d", "h"}, 4},
		{"AAAABBBBC", Locations{"a", "b", "c", "", "e", "f"}, 5},
	} {
		targets := NewTargets(c.homes, inRacks("abcdefghi", c.racks))
		require.False(t, targets.ViolatesDomains(c.homes, c.quorum), "%q in the racks %s", c.homes, c.racks)
	}
}

// TestSmallBlobCountsDomains checks that a rack's third shard does not stand in for a failed one,
// if another attempt can do better.
func TestSmallBlobCountsDomains(t *testing.T) {
	targets := NewTargets(Locations{"a", "b", "c", "", "e", "f"}, inRacks("abcdefghi", "AAAABBBBC"))
	require.True(t, targets.ViolatesDomains(Locations{"a", "b", "c", "", "e", ""}, 4))
}
