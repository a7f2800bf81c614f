package verdict

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/health/status"
)

// TestLag checks that a store that is behind gets either a warning or a failed check.
func TestLag(t *testing.T) {
	for lag, want := range map[time.Duration]struct {
		check       string
		numWarnings int
	}{
		0:          {`^ok`, 0},
		maxLag:     {`^ok`, 1},
		3 * maxLag: {`^failed.*the store's time is 3.0 days behind.*confirm-date`, 0},
	} {
		report := status.Report{Time: ago(0)}
		report.Clocks = clock.Comparison{
			Began:   ago(0),
			Offsets: map[string]clock.Offset{"a": 0, "b": 0, "c": 0},
			Lags:    map[string]time.Duration{"a": lag, "b": lag, "c": lag},
		}

		requireCheck(t, want.check, checkClocks(report))
		require.Len(t, LagWarnings(report), want.numWarnings, lag)
	}
}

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
