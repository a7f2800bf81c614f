package gc

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/health/status"
	"gostore/chapter12/rs"
)

const (
	year = 365 * 24 * time.Hour
	// silent is the offset of a data service that does not respond.
	silent = time.Duration(-1)
	// noHeartbeats is the offset of a member that is down.
	noHeartbeats = time.Duration(-2)
)

// voters has the offset of each member's clock from ours.
type voters []time.Duration

func (v voters) Live() ([]string, error) {
	var addresses []string
	for i, offset := range v {
		if offset != noHeartbeats {
			addresses = append(addresses, strconv.Itoa(i))
		}
	}
	return addresses, nil
}

func (v voters) Map() *placement.Map {
	var changes []placement.Change
	for i := range v {
		changes = append(changes, placement.Change{ID: strconv.Itoa(i), Weight: 1})
	}
	return placement.NewMap(changes)
}

// clockAmong returns a confirmed clock, and data services whose clocks are ahead of it by these
// offsets.
func clockAmong(offsets ...time.Duration) *WallClock {
	return &WallClock{
		checkedAt:    time.Now(),
		steadyAt:     time.Now().Round(0),
		DataServices: voters(offsets),
		Date: func(_ context.Context, address string) (time.Time, time.Duration, error) {
			i, err := strconv.Atoi(address)
			if offsets[i] == silent {
				err = errors.New("no response")
			}
			return time.Now().Add(offsets[i]), 0, err
		},
	}
}

// TestMostMustAgree checks that one wrong machine can neither confirm a clock nor stop expiry.
func TestMostMustAgree(t *testing.T) {
	const maxSkew = clock.Tolerance
	const over = maxSkew + time.Second
	for name, test := range map[string]struct {
		offsets []time.Duration
		isRight bool
	}{
		"just within the limit":    {[]time.Duration{maxSkew, maxSkew, -maxSkew, -maxSkew}, true},
		"ours is behind":           {[]time.Duration{over, over, over, over}, false},
		"ours is ahead":            {[]time.Duration{-over, -over, -over, -over}, false},
		"one of four is wrong":     {[]time.Duration{0, 0, 0, year}, true},
		"half are wrong":           {[]time.Duration{0, 0, 0, year, year, year}, false},
		"two of six are silent":    {[]time.Duration{0, 0, 0, 0, silent, silent}, true},
		"half are silent":          {[]time.Duration{0, 0, 0, silent, silent, silent}, false},
		"two of six are down":      {[]time.Duration{0, 0, 0, 0, noHeartbeats, noHeartbeats}, true},
		"half are down":            {[]time.Duration{0, 0, 0, noHeartbeats, noHeartbeats, noHeartbeats}, false},
		"only one machine is left": {[]time.Duration{0, 0}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := clockAmong(test.offsets...)
			require.Equal(t, test.isRight, w.check(t.Context()) == nil, name)
			require.Equal(t, test.isRight, w.Now().Equal(time.Now()), name)
		})
	}
}

// TestWrongClockSeesNoOrphans checks that a wrong clock neither ends the wait for an unexpected orphan, nor starts or
// forgets one. Expected orphans do not depend on it.
func TestWrongClockSeesNoOrphans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(0)
		s.add(1, unexpected)
		require.NoError(t, s.collector().RunOnce(t.Context()))
		time.Sleep(orphanAge)
		s.add(1, unexpected)
		s.add(1, expected)
		c := s.collector()
		c.clock = clockAmong(year, year, year)
		require.ErrorIs(t, c.RunOnce(t.Context()), errGarbageRemains)
		require.Equal(t, 2*rs.Shards, s.count())
		time.Sleep(orphanAge)
		require.NoError(t, s.collector().RunOnce(t.Context()))
		require.Equal(t, rs.Shards, s.count(), "only the first was seen with a right clock")
	})
}

// TestWrongClockEndsNoWait restarts maintenance while a data service seems to have been down for a year.
func TestWrongClockEndsNoWait(t *testing.T) {
	for name, test := range map[string]struct {
		offset  time.Duration
		saved   string
		numDown int
	}{
		"the clock is right":   {0, "", 0},
		"the clock is ahead":   {-year, "", 1},
		"the clock was behind": {0, "the clock says", 1},
	} {
		since := time.Now().Add(-year)
		state := status.NewState(nil, nil)
		state.Update(func(r *status.Report) {
			r.ExpiryPaused = test.saved
			r.DownSince = map[string]*time.Time{"down": &since}
		})
		c := &Collector{clock: clockAmong(test.offset, test.offset, test.offset), state: state, log: slog.New(slog.DiscardHandler)}
		c.CheckDownSince(t.Context())
		state.NoteUp(nil, time.Hour)
		require.Equal(t, test.numDown, state.NumDown(nil), name)
	}
}

// TestUnseenTimeEndsNoWait is like TestWrongClockEndsNoWait, for a store that has booted a year ahead.
func TestUnseenTimeEndsNoWait(t *testing.T) {
	since := time.Now().Add(-year)
	state := status.NewState(nil, nil)
	state.Update(func(r *status.Report) { r.DownSince = map[string]*time.Time{"down": &since} })

	c := &Collector{clock: clockAmong(0, 0, 0), state: state, log: slog.New(slog.DiscardHandler)}
	c.clock.Date = func(context.Context, string) (time.Time, time.Duration, error) { return time.Now(), year, nil }
	c.CheckDownSince(t.Context())

	state.NoteUp(nil, time.Hour)
	require.Equal(t, 1, state.NumDown(nil))
}

// TestCanceledCheckIsNoWrongClock stops maintenance while it asks for the time. If the report then called the clock
// wrong, the next start would wait the full DEAD_AGE again.
func TestCanceledCheckIsNoWrongClock(t *testing.T) {
	c := newStore(0).collector()
	c.clock = clockAmong(silent, silent, silent)

	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	require.Error(t, c.checkClock(ctx))
	require.Empty(t, c.state.Get().ExpiryPaused)
}
