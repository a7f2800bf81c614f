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

		require.Equal(t, test.want, deflated(saved, saved[1:3], beats), name)
		require.Equal(t, test.saved, saved, name)
		require.False(t, beats["a"].Differs(saved[1]), "%s: a must not join again with another weight", name)
	}
}
