package members

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/placement"
)

// TestDeflated checks that weights shrink all together or not at all, because anything else moves shards.
func TestDeflated(t *testing.T) {
	history := func(left, a, b int64) []placement.Change {
		return []placement.Change{{ID: "left", Weight: left}, {ID: "a", Weight: a}, {ID: "b", Weight: b}, {ID: "left"}}
	}
	beat := func(weight, inflation int64) heartbeat.Beat {
		return heartbeat.Beat{Change: placement.Change{Weight: weight}, Inflation: inflation}
	}
	inflated := history(244, 25600, 51200)
	corrected := history(1, 100, 200)

	for name, test := range map[string]struct {
		saved []placement.Change
		b     heartbeat.Beat
		want  []placement.Change
	}{
		"all are inflated":          {inflated, beat(200, 256), corrected},
		"they are corrected":        {corrected, beat(200, 256), corrected},
		"one is down":               {inflated, heartbeat.Beat{}, inflated},
		"one is an ordinary disk":   {inflated, beat(51200, 1), inflated},
		"one has another factor":    {inflated, beat(400, 128), inflated},
		"one has a WEIGHT from now": {inflated, beat(200, 1), inflated},
	} {
		saved := slices.Clone(test.saved)
		beats := map[string]heartbeat.Beat{"a": beat(100, 256), "b": test.b}

		require.Equal(t, test.want, deflated(saved, beats), name)
		require.Equal(t, test.saved, saved, name)
		require.False(t, beats["a"].Differs(saved[1]), "%s: a must not join again with another weight", name)
	}
}

// TestChangesFitInflatedMap lets a disk join and another change its domain, while a member is down. With its true
// weight, each would get a 256th of its share.
func TestChangesFitInflatedMap(t *testing.T) {
	beats := map[string]heartbeat.Beat{}
	for _, id := range []string{"moved", "joins"} {
		beats[id] = heartbeat.Beat{Change: placement.Change{ID: id, Weight: 100, Domain: "new"}, Inflation: 256}
	}

	inflated := placement.NewMap([]placement.Change{{ID: "moved", Weight: 25700}, {ID: "down", Weight: 25700}})
	fitting := withInflatedWeights(beats, inflated)
	require.Equal(t, placement.Change{ID: "moved", Weight: 25700, Domain: "new"}, fitting["moved"].Change)
	require.EqualValues(t, 25600, fitting["joins"].Weight)

	corrected := placement.NewMap([]placement.Change{{ID: "moved", Weight: 100}, {ID: "down", Weight: 100}})
	require.Equal(t, beats, withInflatedWeights(beats, corrected))
}
