package chansync_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/internal/chansync"
)

// elapsed calls f three times at once, and returns how long that takes.
func elapsed(f func()) time.Duration {
	start := time.Now()

	var callers sync.WaitGroup
	for range 3 {
		callers.Go(f)
	}
	callers.Wait()
	return time.Since(start)
}

func TestHoldersTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu chansync.Mutex
		hold := func() {
			mu.Lock()
			defer mu.Unlock()

			assert.False(t, mu.TryLock())
			time.Sleep(time.Hour)
		}

		require.Equal(t, 3*time.Hour, elapsed(hold))
		require.True(t, mu.TryLock())
	})
}

func TestCallersShareOneCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slowly := func() int {
			time.Sleep(time.Hour)
			return 42
		}

		one := chansync.OnceValue(slowly)
		require.Equal(t, time.Hour, elapsed(func() { assert.Equal(t, 42, one()) }))

		two := chansync.OnceValues(func() (int, error) { return slowly(), nil })
		require.Equal(t, time.Hour, elapsed(func() { _, _ = two() }))
	})
}
