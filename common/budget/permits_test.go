package budget

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func takePermit(t *testing.T, b *Budget, cost Cost) (free func()) {
	t.Helper()
	ctx := requestOf(t, b, "")
	_, err := Take(ctx, cost)
	require.NoError(t, err)
	return TakePermit(ctx)
}

// TestPermits uses up the permits of long requests. The next long one must wait, but not a short one.
func TestPermits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		began := time.Now()
		for range longPermits {
			time.AfterFunc(time.Millisecond, takePermit(t, b, Cost{}))
		}

		takePermit(t, b, Cost{Short: true})
		require.Zero(t, time.Since(began))

		takePermit(t, b, Cost{})
		require.Equal(t, time.Millisecond, time.Since(began))
	})
}

// TestHungSteps checks that steps which hang give up their permits, and only once.
func TestHungSteps(t *testing.T) {
	for cost, permits := range map[Cost]int{{Short: false}: longPermits, {Short: true}: shortPermits} {
		synctest.Test(t, func(t *testing.T) {
			b := newBudget()
			began := time.Now()
			for range permits + 1 {
				free := takePermit(t, b, cost)
				defer free() // the semaphore panics if it gets too many permits back
			}
			require.Equal(t, maxStep, time.Since(began))
		})
	}
}

// TestSlowWrites lets the small PUTs of one owner wait for a slow disk. They must hold back that
// owner's next PUT, but no GET, and no other owner.
func TestSlowWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		began := time.Now()
		beginStep := func(ctx context.Context) (free func()) {
			_, err := Take(ctx, Cost{Short: true})
			require.NoError(t, err)
			return TakePermit(ctx)
		}
		for range writePermits / 2 {
			time.AfterFunc(5*maxStep, beginStep(requestWithBody(t, b, "ann", "body")))
		}

		beginStep(requestOf(t, b, "ann"))
		beginStep(requestOf(t, b, "bob"))
		beginStep(requestWithBody(t, b, "bob", "body"))
		require.Zero(t, time.Since(began))

		beginStep(requestWithBody(t, b, "ann", "body"))
		require.Equal(t, 5*maxStep, time.Since(began))
	})
}
