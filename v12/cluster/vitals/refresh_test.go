package vitals

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/internal/fresh"
	"gostore/common/rabbitmq"
)

// laterFault is a Check that notices a fault only when it is refreshed.
type laterFault struct {
	takes     time.Duration
	isFaulty  atomic.Bool
	isNoticed atomic.Bool
	refreshes atomic.Int64
}

func (f *laterFault) check() Check {
	problem := func() error {
		if f.isNoticed.Load() {
			return errors.New("outdated index")
		}
		return nil
	}
	refresh := func(ctx context.Context) {
		f.refreshes.Add(1)
		fresh.Wait(ctx, nil, f.takes)
		f.isNoticed.Store(f.isFaulty.Load())
	}
	return Check{Problem: problem, Refresh: refresh}
}

// timeRefresh returns how long Refresh takes, up to two seconds.
func timeRefresh(t *testing.T, monitor *Monitor) time.Duration {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()

	began := time.Now()
	monitor.Refresh(ctx)
	return time.Since(began)
}

// TestRefreshFindsNewProblem fails if a report calls an idle API service ready because of an old
// check, or if that checks itself more than once a minute.
func TestRefreshFindsNewProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := &fakeBroker{}
		monitor := NewMonitor(broker)
		fault := &laterFault{takes: 10 * time.Millisecond}
		_, stop := startReporter(t, broker, fault.check())
		defer stop()

		time.Sleep(2*fresh.RestInterval + 30500*time.Millisecond)
		require.EqualValues(t, 3, fault.refreshes.Load())

		fault.isFaulty.Store(true)
		require.Equal(t, fault.takes, timeRefresh(t, monitor))
		require.Equal(t, "outdated index", monitor.Summary().Services[0].Problem)

		require.Zero(t, timeRefresh(t, monitor), "the check is young enough")
	})
}

// TestHungSelfCheck fails if an API service counts as ready while its check hangs.
func TestHungSelfCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := &fakeBroker{}
		monitor := NewMonitor(broker)
		_, stop := startReporter(t, broker, (&laterFault{takes: time.Hour}).check())
		defer stop()

		time.Sleep(maxCheckAge + interval/2)
		require.Contains(t, monitor.Summary().Services[0].Problem, "ask again")
	})
}

// TestRefreshWaitsOnlyIfUseful fails if a report waits for an API service that has just checked
// itself, or for one that has stopped.
func TestRefreshWaitsOnlyIfUseful(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		monitor := NewMonitor(&fakeBroker{})
		monitor.hear(t.Context(), rabbitmq.Message{Store: "ours", Body: []byte(`{"process":"p","address":"host:1"}`)})
		require.Zero(t, timeRefresh(t, monitor))
		require.Empty(t, monitor.Summary().Services[0].Problem)

		time.Sleep(roundTime + time.Millisecond)
		require.Zero(t, timeRefresh(t, monitor))
	})
}
