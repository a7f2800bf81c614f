package clock

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
)

// The tests of jumps need another wall clock. They are in tests/admin/clocks.go.

const (
	day = 24 * time.Hour
	// silent is the offset of a data service that does not respond, and down that of a member without heartbeats.
	silent = time.Duration(-1)
	down   = time.Duration(-2)
	// hung is like silent, but the request times out.
	hung = time.Duration(-4)
)

// store has the offsets of its data services' clocks from ours.
type store struct {
	offsets []time.Duration
}

func (s *store) Live() ([]string, error) {
	var addresses []string
	for i, offset := range s.offsets {
		if offset != down {
			addresses = append(addresses, strconv.Itoa(i))
		}
	}
	return addresses, nil
}

func (s *store) Map() *placement.Map {
	var changes []placement.Change
	for i := range s.offsets {
		changes = append(changes, placement.Change{ID: strconv.Itoa(i), Weight: 1})
	}
	return placement.NewMap(changes)
}

func (s *store) date(ctx context.Context, address string) (time.Time, time.Duration, error) {
	i, err := strconv.Atoi(address)
	if s.offsets[i] == hung {
		<-ctx.Done()
		err = ctx.Err()
	}
	if s.offsets[i] == silent {
		err = errors.New("no response")
	}
	return time.Now().Add(s.offsets[i]), 0, err
}

// watcher returns a watcher that runs until the test ends.
func (s *store) watcher(t *testing.T) *Watcher {
	w := NewWatcher(s, s.date, slog.New(slog.DiscardHandler))
	go w.Run(t.Context())
	return w
}

// compareAgain waits for a new comparison, however young the last one is.
func compareAgain(t *testing.T, w *Watcher) {
	_ = w.check.Await(t.Context(), 0) // the tests look at the result
}

// TestOnlyAMajorityContradicts checks that neither silence nor data services that disagree can stop writes.
func TestOnlyAMajorityContradicts(t *testing.T) {
	for name, test := range map[string]struct {
		offsets []time.Duration
		want    time.Duration
	}{
		"within the tolerance":     {[]time.Duration{Tolerance, Tolerance, Tolerance, Tolerance}, 0},
		"ours is behind":           {[]time.Duration{0, 0, day, day, day, day}, -day},
		"ours is ahead":            {[]time.Duration{silent, down, -day, -day, -day, -day}, day},
		"a tie":                    {[]time.Duration{0, 0, 0, day, day, day}, 0},
		"they disagree":            {[]time.Duration{day, day, 2 * day, 2 * day, -day, -day}, 0},
		"half are silent":          {[]time.Duration{silent, silent, silent, day, day, day}, 0},
		"half are down":            {[]time.Duration{down, down, down, day, day, day}, 0},
		"two may share a machine":  {[]time.Duration{day, day}, 0},
		"there is no data service": {nil, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := (&store{test.offsets}).watcher(t)
			require.Equal(t, Offset(test.want), w.OwnOffset(), name)
			require.Equal(t, test.want != 0, w.Check() != nil, name)
		})
	}
}

// TestRestartEndsNoRefusal has a wrong clock that two of six data services share. Then the majority
// against it is lost. Only a correction, or the silence of all who contradict it, may end the refusal.
func TestRestartEndsNoRefusal(t *testing.T) {
	for name, test := range map[string]struct {
		offsets []time.Duration
		refuses bool
	}{
		"one restarts":           {[]time.Duration{0, 0, down, day, day, day}, true},
		"a machine is silent":    {[]time.Duration{0, 0, silent, silent, day, day}, true},
		"ours was corrected":     {[]time.Duration{0, 0, down, down, down, 0}, false},
		"theirs were corrected":  {[]time.Duration{0, 0, 0, 0, day, day}, false},
		"nobody contradicts now": {[]time.Duration{0, 0, down, down, down, down}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &store{[]time.Duration{0, 0, day, day, day, day}}
			w := s.watcher(t)
			require.Error(t, w.Check(), name)

			s.offsets = test.offsets
			compareAgain(t, w)
			require.Equal(t, test.refuses, w.Check() != nil, name)
			require.Equal(t, test.refuses, w.Problem() != nil, name)
		})
	}
}

// TestOldResponseIsNoClock freezes the process while the responses arrive.
func TestOldResponseIsNoClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late := func(context.Context, string) (time.Time, time.Duration, error) {
			time.Sleep(time.Hour)
			return time.Now(), 0, nil
		}
		require.Empty(t, Compare(t.Context(), &store{make([]time.Duration, 3)}, late).Offsets)
	})
}

// TestNewDataServicesAreAsked checks that no write slips through between the first heartbeats and the next comparison.
func TestNewDataServicesAreAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &store{[]time.Duration{down, down, down, down}}
		w := s.watcher(t)
		require.NoError(t, w.Check())

		s.offsets = []time.Duration{40 * day, 40 * day, 40 * day, 40 * day}
		require.ErrorContains(t, w.Check(), "the clock of this API service is 40.0 days behind most data services")
	})
}

// TestGrace fails if one hung data service delays requests for a whole timeout, or if a comparison
// gives up before a majority has confirmed our clock.
func TestGrace(t *testing.T) {
	const grace = 250 * time.Millisecond

	for name, test := range map[string]struct {
		offsets []time.Duration
		want    time.Duration
	}{
		"all respond":           {[]time.Duration{0, 0, 0, 0, 0, 0}, 0},
		"one hangs":             {[]time.Duration{0, 0, 0, 0, 0, hung}, grace},
		"half hang":             {[]time.Duration{0, 0, 0, hung, hung, hung}, timeout},
		"those down count too":  {[]time.Duration{0, 0, 0, hung, down, down}, timeout},
		"ours is not confirmed": {[]time.Duration{day, day, day, day, day, hung}, timeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &store{test.offsets}
			w := NewWatcher(s, s.date, slog.New(slog.DiscardHandler))
			w.Grace = grace

			comparison := w.ask(t.Context())
			require.Equal(t, test.want, time.Since(comparison.Began), name)
		})
	}
}

// TestFirstWriteAfterSilence fails if that write relies on an old comparison, or if a health check
// does not.
func TestFirstWriteAfterSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &store{[]time.Duration{0, 0, 0, 0}}
		w := s.watcher(t)
		time.Sleep(time.Hour + 30*time.Second)
		synctest.Wait()

		s.offsets = []time.Duration{day, day, day, day}
		require.NoError(t, w.Ready())
		require.Error(t, w.Check())
		require.Error(t, w.Ready())
	})
}

// TestHungMajorityDelaysOnlyOneRequest fails if reads that need no disk wait for each comparison.
func TestHungMajorityDelaysOnlyOneRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &store{[]time.Duration{0, 0, 0, hung, hung, hung}}
		w := s.watcher(t)
		require.Zero(t, w.OwnOffset())

		for _, pause := range []time.Duration{0, time.Second, 3 * time.Second, time.Hour} {
			time.Sleep(pause)
			began := time.Now()
			require.Zero(t, w.OwnOffset())
			require.Zero(t, time.Since(began), "after a pause of %v", pause)
		}
	})
}
