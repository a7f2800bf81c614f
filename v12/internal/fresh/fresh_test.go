package fresh

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

var errFault = errors.New("injected fault")

// fact is a running Check, whose calls take a fixed time.
type fact struct {
	*Check
	calls atomic.Int64 // that have begun
	fails atomic.Bool
	stop  context.CancelFunc
}

// withFact runs test with fake time, when the first check has just succeeded.
func withFact(t *testing.T, takes time.Duration, test func(t *testing.T, f *fact)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fact{}
		f.Check = NewCheck(func(ctx context.Context) error {
			f.calls.Add(1)
			Wait(ctx, nil, takes)
			if f.fails.Load() {
				return errFault
			}
			return ctx.Err()
		}, 2*time.Second)
		require.ErrorIs(t, f.Last(), errNotChecked)

		ctx, stop := context.WithCancel(t.Context())
		f.stop = stop
		go f.Run(ctx)

		f.Refresh(ctx, time.Hour)
		require.NoError(t, f.Last())
		test(t, f)
	})
}

// callsAfter lets some time pass, and returns the number of calls so far.
func (f *fact) callsAfter(d time.Duration) int {
	time.Sleep(d)
	synctest.Wait()
	return int(f.calls.Load())
}

// timeAwait returns how long Await takes, and its result.
func (f *fact) timeAwait(ctx context.Context, maxAge time.Duration) (time.Duration, error) {
	began := time.Now()
	err := f.Await(ctx, maxAge)
	return time.Since(began), err
}

// TestCallersShareCheck fails if each of many requests causes a check of its own.
func TestCallersShareCheck(t *testing.T) {
	withFact(t, 100*time.Millisecond, func(t *testing.T, f *fact) {
		time.Sleep(10 * time.Second)
		f.fails.Store(true)

		errs := make([]error, 10)
		var callers sync.WaitGroup
		for i := range errs {
			callers.Go(func() { errs[i] = f.Await(t.Context(), time.Second) })
			time.Sleep(time.Millisecond)
		}
		callers.Wait()

		for _, err := range errs {
			require.ErrorIs(t, err, errFault)
		}
		require.Equal(t, 2, f.callsAfter(0))
	})
}

// TestAgeCountsFromStart fails if a slow response passes for a new one.
func TestAgeCountsFromStart(t *testing.T) {
	withFact(t, 3*time.Second, func(t *testing.T, f *fact) {
		waited, _ := f.timeAwait(t.Context(), 10*time.Second)
		require.Zero(t, waited)

		waited, _ = f.timeAwait(t.Context(), 3*time.Second)
		require.Equal(t, 3*time.Second, waited)
	})
}

// TestRunningCheckMayBeTooOld fails if a caller shares a check that began too long before its call.
// With an age of 0, that would break a proof that needs its reads in order.
func TestRunningCheckMayBeTooOld(t *testing.T) {
	const takes = 3 * time.Second

	for _, test := range []struct{ runningFor, maxAge, want time.Duration }{
		{0, 0, 2 * takes},
		{time.Second, time.Second, 2*takes - time.Second},
		{time.Second, 2 * time.Second, takes - time.Second},
	} {
		withFact(t, takes, func(t *testing.T, f *fact) {
			f.Soon()
			require.Equal(t, 2, f.callsAfter(test.runningFor))

			waited, err := f.timeAwait(t.Context(), test.maxAge)
			require.NoError(t, err)
			require.Equal(t, test.want, waited, "%+v", test)
		})
	}
}

// TestBusyCallerNeverWaits fails if a request is slow whenever a result expires, or if avoiding that
// takes many more checks.
func TestBusyCallerNeverWaits(t *testing.T) {
	withFact(t, 100*time.Millisecond, func(t *testing.T, f *fact) {
		for range 1000 {
			waited, _ := f.timeAwait(t.Context(), time.Second)
			require.Zero(t, waited)
			time.Sleep(10 * time.Millisecond)
		}
		require.LessOrEqual(t, f.callsAfter(0), 14)
	})
}

// TestOneCheckPerMinuteAtRest fails if an idle store checks more often, or not at all.
func TestOneCheckPerMinuteAtRest(t *testing.T) {
	withFact(t, time.Second, func(t *testing.T, f *fact) {
		require.Equal(t, 1+60, f.callsAfter(time.Hour))
	})
}

// TestWithin fails if a later deadline replaces an earlier one, or Soon is lost during a check.
func TestWithin(t *testing.T) {
	withFact(t, time.Second, func(t *testing.T, f *fact) {
		f.Within(5 * time.Second)
		f.Within(30 * time.Second)
		require.Equal(t, 1, f.callsAfter(4*time.Second))
		require.Equal(t, 2, f.callsAfter(time.Second))

		f.Soon()
		require.Equal(t, 3, f.callsAfter(time.Second))
	})
}

// TestFailedCheckIsRepeated fails if an idle store reports a fault for a minute after its end.
func TestFailedCheckIsRepeated(t *testing.T) {
	withFact(t, 0, func(t *testing.T, f *fact) {
		f.fails.Store(true)
		require.ErrorIs(t, f.Await(t.Context(), 0), errFault)
		require.Equal(t, 2+5, f.callsAfter(10*time.Second))

		f.fails.Store(false)
		require.Equal(t, 2+5+1, f.callsAfter(30*time.Second))
		require.NoError(t, f.Last())
	})
}

// TestTimeoutIsShared fails if a caller waits for two timeouts, or gets a quick failure from before
// its call.
func TestTimeoutIsShared(t *testing.T) {
	for takes, want := range map[time.Duration]time.Duration{
		5 * time.Second: 5 * time.Second,
		slowFailure / 2: slowFailure,
	} {
		withFact(t, takes, func(t *testing.T, f *fact) {
			f.fails.Store(true)
			f.Soon()
			synctest.Wait()

			waited, err := f.timeAwait(t.Context(), 0)
			require.ErrorIs(t, err, errFault)
			require.Equal(t, want, waited)
		})
	}
}

// TestRefreshSkipsFailingCheck fails if every report waits for a server that is known to hang.
func TestRefreshSkipsFailingCheck(t *testing.T) {
	withFact(t, 5*time.Second, func(t *testing.T, f *fact) {
		f.fails.Store(true)
		f.Refresh(t.Context(), 0)
		require.ErrorIs(t, f.Last(), errFault)

		began := time.Now()
		f.Refresh(t.Context(), 0)
		require.Zero(t, time.Since(began))
	})
}

// TestCallerLeaves fails if a client that disconnects must wait, or cancels the check of the others.
func TestCallerLeaves(t *testing.T) {
	withFact(t, 3*time.Second, func(t *testing.T, f *fact) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, f.Await(ctx, 0), context.DeadlineExceeded)

		require.NoError(t, f.Await(t.Context(), 2*time.Second))
		require.Equal(t, 2, f.callsAfter(0))
	})
}

// TestStop fails if a request hangs when the program stops.
func TestStop(t *testing.T) {
	withFact(t, 3*time.Second, func(t *testing.T, f *fact) {
		f.Soon()
		synctest.Wait()
		time.AfterFunc(time.Second, f.stop)

		waited, err := f.timeAwait(t.Context(), 0)
		require.Error(t, err)
		require.Equal(t, time.Second, waited)

		require.ErrorIs(t, f.Await(t.Context(), 0), errStopped)
	})
}

// TestContinueWaitsOnce fails if a slow check delays each read of a body, or if a body that resumes
// after a pause uses an old fact.
func TestContinueWaitsOnce(t *testing.T) {
	const takes = 1500 * time.Millisecond

	withFact(t, takes, func(t *testing.T, f *fact) {
		time.Sleep(10 * time.Second)
		began := time.Now()
		f.Continue(t.Context(), time.Second)
		require.Equal(t, takes, time.Since(began))

		for range 100 {
			time.Sleep(100 * time.Millisecond)
			f.Continue(t.Context(), time.Second)
		}
		require.Equal(t, takes+10*time.Second, time.Since(began))
		require.GreaterOrEqual(t, f.callsAfter(0), 8, "the checks do not go on")
	})
}
