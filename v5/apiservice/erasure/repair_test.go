package erasure

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter5/apiservice/placement"
	"gostore/chapter5/rs"
	"gostore/tools/ci"
)

// situation is what a repairer can learn about one blob. Each letter is a data service.
type situation struct {
	live       string
	located    string // the data service of each shard
	incomplete bool   // some data services do not reply to a locate
	onLocate   func() // runs during each locate; may be nil
}

// locationsOf returns locations in which shard i is on the data service named by letter i.
func locationsOf(letters string) placement.Locations {
	var locations placement.Locations
	for shard, letter := range letters {
		locations[shard] = string(letter)
	}
	return locations
}

// repairerAfterPut returns a repairer after a PUT that has stored the shards of a blob on the given
// data services.
func repairerAfterPut(stored string) *Repairer {
	repairer := NewRepairer(nil, nil, nil, nil, slog.New(slog.DiscardHandler))
	repairer.Remember(greetingBlob(), locationsOf(stored))
	return repairer
}

// runSpread runs RunSpread in a situation, and counts its locates and repairs. Repairs fail before
// they read a shard. Call it inside synctest.Test, where the duration takes no real time.
func runSpread(t *testing.T, repairer *Repairer, duration time.Duration, given situation) (locates, repairs int) {
	repairer.locate = func(context.Context, string) (placement.Locations, bool, error) {
		locates++
		if given.onLocate != nil {
			given.onLocate()
		}
		return locationsOf(given.located), !given.incomplete, nil
	}

	repairer.findCandidates = func(_ int64, atLeast int) ([]string, error) {
		if atLeast > 0 { // only Repair needs a data service
			repairs++
			return nil, errors.New("no repair in this test")
		}
		return strings.Split(given.live, ""), nil
	}

	ctx, cancel := context.WithTimeout(t.Context(), duration+time.Millisecond)
	defer cancel()
	repairer.RunSpread(ctx)

	return locates, repairs
}

// TestSpreadStepByStep checks that a blob is repaired whenever a data service comes back, and
// causes no requests in between.
func TestSpreadStepByStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		repairer := repairerAfterPut("abcdab")

		locates, _ := runSpread(t, repairer, time.Hour, situation{live: "abcd", located: "abcdab"})
		require.Zero(t, locates, "the blob is located, although no data service could take a shard")

		_, repairs := runSpread(t, repairer, time.Second, situation{live: "abcde", located: "abcdab"})
		require.Equal(t, 1, repairs, "the blob is not repaired once when a fifth data service is back")

		locates, _ = runSpread(t, repairer, time.Hour, situation{live: "abcde", located: "ebcdab"})
		require.Equal(t, 1, locates, "the result of the repair is not checked exactly once")

		_, repairs = runSpread(t, repairer, 3*time.Second, situation{live: "abcdef", located: "ebcdab"})
		require.Equal(t, 2, repairs, "the pauses are not short again after a repair has worked")

		runSpread(t, repairer, time.Minute, situation{live: "abcdef", located: "efcdab"})
		require.Empty(t, repairer.remembered, "a blob on six data services is not forgotten")
	})
}

// TestSpreadBacksOff checks that a repair that keeps failing is neither given up nor repeated all
// the time.
func TestSpreadBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		repairer := repairerAfterPut("abcde")
		oneShardMissing := situation{live: "abcdef", located: "abcde"}

		_, repairs := runSpread(t, repairer, time.Hour, oneShardMissing)
		require.Equal(t, 12, repairs, "the pause does not start at a second and double")

		hours := ci.Size(2, 5) // only a few, because the repairer wakes up every second
		_, repairs = runSpread(t, repairer, time.Duration(hours)*time.Hour, oneShardMissing)
		require.Equal(t, hours, repairs, "the pause does not stop growing at an hour")
	})
}

// TestSpreadForgets checks that a blob is forgotten if it needs no repair, but not if it is only
// unreachable.
func TestSpreadForgets(t *testing.T) {
	tests := map[string]struct {
		given          situation
		wantRemembered int
	}{
		"repaired by others": {given: situation{live: "abcdef", located: "efcdab"}, wantRemembered: 0},
		"removed":            {given: situation{live: "abcdef"}, wantRemembered: 0},
		"holders are down":   {given: situation{live: "ef"}, wantRemembered: 1},
		"no replies":         {given: situation{live: "abcdef", incomplete: true}, wantRemembered: 1},
		"three shards":       {given: situation{live: "abcdef", located: "abc"}, wantRemembered: 1},
	}

	synctest.Test(t, func(t *testing.T) {
		for name, test := range tests {
			repairer := repairerAfterPut("abcdab")
			_, repairs := runSpread(t, repairer, time.Minute, test.given)
			require.Zero(t, repairs, "%s: a useless repair is started", name)
			require.Len(t, repairer.remembered, test.wantRemembered, "%s: wrong number of remembered blobs", name)
		}

		repairer := repairerAfterPut("abcdab")
		putAgain := func() { repairer.Remember(greetingBlob(), locationsOf("abcde")) }
		runSpread(t, repairer, time.Second, situation{live: "abcdef", onLocate: putAgain})
		require.Len(t, repairer.remembered, 1, "a removed blob is forgotten, although a PUT has just stored it again")
	})
}

// TestRememberIsBounded checks that a long outage cannot use up the memory.
func TestRememberIsBounded(t *testing.T) {
	repairer := repairerAfterPut("abcdef")
	require.Empty(t, repairer.remembered, "a blob on six data services is remembered")

	for size := range int64(maxRemembered + 1) {
		blob := rs.NewBlob(size, greetingBlob().Hash()) // another size makes another blob
		repairer.Remember(blob, locationsOf("abcde"))
	}
	require.Len(t, repairer.remembered, maxRemembered)
}
