package clock

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// machine has a data service that advances its steady time once a minute.
type machine struct {
	wall   time.Time
	steady Steady
}

func newMachine() *machine {
	wall := time.Unix(2e9, 0)
	return &machine{wall: wall, steady: Steady{Time: wall}}
}

func (m *machine) run(length time.Duration) {
	for range length / time.Minute {
		m.wall = m.wall.Add(time.Minute)
		m.steady = m.steady.Advance(time.Minute, m.wall)
	}
}

// jump sets the clock, or switches the machine off for that long.
func (m *machine) jump(by time.Duration) {
	m.wall = m.wall.Add(by)
	m.steady = m.steady.Advance(0, m.wall)
}

func (m *machine) lag() time.Duration { return m.steady.Lag(m.wall) }

// TestSteadyCatchesUp fails if a store stays behind without its operator, or believes a date too soon.
func TestSteadyCatchesUp(t *testing.T) {
	for name, test := range map[string]struct {
		jumps []time.Duration
		takes time.Duration
	}{
		"off for a night":    {[]time.Duration{8 * time.Hour}, 8*time.Hour - Tolerance},
		"off for a month":    {[]time.Duration{30 * day}, trialTime},
		"a boot in the past": {[]time.Duration{-50 * year, 50 * year}, trialTime},
		"small jumps add up": {[]time.Duration{tenMinutes, tenMinutes}, 2*tenMinutes - Tolerance},
	} {
		m := newMachine()
		for _, by := range test.jumps {
			m.jump(by)
		}

		m.run(test.takes - time.Minute)
		require.Positive(t, m.lag(), name)
		m.run(time.Minute)
		require.Zero(t, m.lag(), name)
	}
}

// TestLateJumpHasItsOwnTrial boots with a wrong date just before the store has caught up.
func TestLateJumpHasItsOwnTrial(t *testing.T) {
	m := newMachine()
	m.jump(30 * day)
	m.run(trialTime - time.Minute)

	m.jump(year)
	m.run(time.Minute)
	require.Equal(t, year, m.lag())
}

// TestMachineThatSleepsAtNight fails if a store that runs eight hours a day falls ever further behind.
func TestMachineThatSleepsAtNight(t *testing.T) {
	m := newMachine()
	for range 365 {
		m.run(8 * time.Hour)
		m.jump(16 * time.Hour)
		require.Less(t, m.lag(), 30*day)
	}
}

// TestWrongDateCostsOnlyItsDuration sets wrong dates at random, for less than trialTime in all. The
// steady time may be ahead of the true time only by as long as they have lasted.
func TestWrongDateCostsOnlyItsDuration(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))

	for range 100 {
		m := newMachine()
		began := m.wall

		var passed time.Duration
		for range 20 {
			m.jump(time.Duration(random.Int64N(int64(3*year))) - year)
			length := time.Duration(random.IntN(300)) * time.Minute
			m.run(length)
			passed += length

			trueTime := began.Add(passed)
			require.LessOrEqual(t, m.steady.Time.Sub(trueTime), passed)
			require.False(t, m.steady.Time.After(m.wall))
		}
	}
}

// TestConfirmNeedsBothClocks fails if the operator's clock, or that of the data service, is enough.
func TestConfirmNeedsBothClocks(t *testing.T) {
	m := newMachine()
	m.jump(year)

	m.steady = m.steady.Confirm(m.wall.Add(-day), m.wall)
	require.Equal(t, day, m.lag())

	m.steady = m.steady.Confirm(m.wall.Add(day), m.wall)
	require.Equal(t, m.wall, m.steady.Time)
}

// TestMostDecideTheLag fails if a disk that was away delays the store, or if new disks end its lag.
func TestMostDecideTheLag(t *testing.T) {
	for name, test := range map[string]struct {
		lags map[string]time.Duration
		want time.Duration
	}{
		"one was away":     {map[string]time.Duration{"a": 0, "b": 0, "c": 0, "d": year}, 0},
		"half are new":     {map[string]time.Duration{"a": 0, "b": 0, "c": year, "d": year}, year},
		"too few are left": {map[string]time.Duration{"a": 0, "b": year}, year},
		"none responds":    {nil, 0},
	} {
		require.Equal(t, test.want, Comparison{Lags: test.lags, Voters: 4}.Lag(), name)
	}
}
