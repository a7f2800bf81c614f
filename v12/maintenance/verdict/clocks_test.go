package verdict

import (
	"strconv"
	"testing"
	"time"

	"gostore/chapter12/clock"
	"gostore/chapter12/maintenance/status"
)

// TestClocks checks that only the data services with a wrong clock are named, even if ours is wrong too.
func TestClocks(t *testing.T) {
	const hour = clock.Offset(time.Hour)
	for want, offsets := range map[string][]clock.Offset{
		`^ok`: {0, 0, 0, 0},
		`^failed.*\[the clock of data service 3 is 1h0m0s ahead of most data services\]`: {0, 0, 0, hour},
		`^failed.*\[the clock of data service 0 is 1h0m0s behind most data services\]`:   {0, hour, hour, hour},
		`^failed.*\[the clock of data service 2 is 1h0m0s ahead of that of maintenance`:  {0, 0, hour, hour},
	} {
		comparison := clock.Comparison{Began: ago(0), Offsets: map[string]clock.Offset{}, Voters: len(offsets)}
		for i, offset := range offsets {
			comparison.Offsets[strconv.Itoa(i)] = offset
		}
		requireCheck(t, want, checkClocks(status.Report{Time: ago(0), Clocks: comparison}))
	}
}
