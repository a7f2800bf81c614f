package clock

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	year       = 365 * day
	tenMinutes = 10 * time.Minute
	// unknown stands for the zero time from AtLeast, and for the error from AtMost.
	unknown = time.Duration(-3)
)

// TestBounds has three machines with two data services each. The first is ours. The bounds are offsets
// from our clock, and may be a second higher, because data services tell only whole seconds.
func TestBounds(t *testing.T) {
	for name, test := range map[string]struct {
		second, third   time.Duration
		atLeast, atMost time.Duration
	}{
		"all agree":   {0, 0, 0, 0},
		"one is down": {0, down, 0, 0},
		"two are":     {down, silent, unknown, 0},

		"ours is a little ahead":  {-tenMinutes, -tenMinutes, -tenMinutes, 0},
		"ours is a little behind": {tenMinutes, tenMinutes, 0, tenMinutes},
		"ours is far ahead":       {-year, -year, unknown, unknown},
		"ours is far behind":      {year, year, unknown, unknown},

		"another is a little ahead":  {tenMinutes, 0, 0, 0},
		"another is a little behind": {-tenMinutes, 0, 0, 0},
		"another is far ahead":       {year, 0, 0, 0},
		"another is far behind":      {-year, 0, 0, 0},

		// Without the third machine, either of the two may be wrong.
		"a little earlier there": {-tenMinutes, down, -tenMinutes, 0},
		"a little later there":   {tenMinutes, down, 0, tenMinutes},
		"far earlier there":      {-year, down, unknown, unknown},
		"far later there":        {year, down, unknown, unknown},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := (&store{[]time.Duration{0, 0, test.second, test.second, test.third, test.third}}).watcher(t)
			requireBound(t, test.atLeast, w.AtLeast(), name)

			atMost, err := w.AtMost()
			require.Equal(t, test.atMost == unknown, err != nil, name)
			requireBound(t, test.atMost, atMost, name)
		})
	}
}

// TestSilenceShortensNoDefault has a slow clock that two data services share. If only those respond in
// one round, a new version must not get a retention that counts from that clock.
func TestSilenceShortensNoDefault(t *testing.T) {
	for lag, want := range map[time.Duration]time.Duration{tenMinutes: tenMinutes, year: unknown} {
		synctest.Test(t, func(t *testing.T) {
			s := &store{[]time.Duration{0, 0, lag, lag, lag, lag}}
			w := s.watcher(t)
			compareAgain(t, w)

			s.offsets = []time.Duration{0, 0, silent, silent, silent, silent}
			compareAgain(t, w)

			atMost, err := w.AtMost()
			require.Equal(t, want == unknown, err != nil, lag)
			requireBound(t, want, atMost, lag.String())
		})
	}
}

func requireBound(t *testing.T, want time.Duration, got time.Time, name string) {
	t.Helper()
	switch want {
	case unknown:
		require.Zero(t, got, name)
	case 0:
		require.Zero(t, time.Until(got), name)
	default:
		require.Equal(t, want+resolution, time.Until(got), name)
	}
}

// world is three machines, of which one may have a wrong clock. The first is ours.
type world struct {
	errors     [3]time.Duration // how far each clock is ahead
	comparison Comparison
	heard      [3]int // how many data services of each have responded
}

// newWorld returns a comparison that has begun at a true time. Responses are late, are rounded down
// to seconds, and some are missing.
func newWorld(random *rand.Rand, began time.Time) world {
	var w world
	sizes := []time.Duration{0, 10 * time.Second, tenMinutes, Tolerance, 2 * Tolerance, year}
	sign := time.Duration(1 - 2*random.IntN(2))
	w.errors[random.IntN(3)] = sign * sizes[random.IntN(len(sizes))]

	disks := 2 + random.IntN(3)
	ourBegan := began.Add(w.errors[0])
	w.comparison = Comparison{Began: ourBegan, Offsets: map[string]Offset{}, Voters: 3 * disks}

	downMachine := random.IntN(6) // often none
	for i := range 3 * disks {
		machine := i % 3
		if machine == downMachine || random.IntN(10) == 0 {
			continue
		}

		delay := time.Duration(random.Int64N(int64(timeout)))
		theirs := began.Add(w.errors[machine] + delay).Truncate(resolution)
		w.comparison.Offsets[strconv.Itoa(i)] = Offset(theirs.Sub(ourBegan))
		w.heard[machine]++
	}
	return w
}

// TestBoundsInSimulation checks that one wrong machine neither ends a lock early nor shortens a default,
// by more than a comparison can measure. If all clocks are right, a lock must end without a margin.
func TestBoundsInSimulation(t *testing.T) {
	const precision = timeout + resolution
	random := rand.New(rand.NewPCG(1, 2))

	for range 5000 {
		began := time.Unix(2e9, random.Int64N(1e9))
		w := newWorld(random, began)
		about := fmt.Sprintf("%+v", w)

		trueNow := began.Add(time.Duration(random.Int64N(int64(maxAge + timeout))))
		ourNow := trueNow.Add(w.errors[0])
		atLeast := w.comparison.AtLeast(ourNow)
		atMost, err := w.comparison.AtMost(ourNow)

		require.LessOrEqual(t, atLeast.Sub(trueNow), precision, about)
		othersCanTell := w.heard[1]+w.heard[2] > 0
		if err == nil && othersCanTell {
			require.LessOrEqual(t, trueNow.Sub(atMost), precision, about)
		}

		allAreRight := slices.Equal(w.errors[:], []time.Duration{0, 0, 0})
		if allAreRight {
			require.NoError(t, err, about)
			require.Equal(t, trueNow, atMost, about)
		}
		if allAreRight && len(w.comparison.Offsets) >= w.comparison.Majority() {
			require.Equal(t, trueNow, atLeast, about)
		}
	}
}
