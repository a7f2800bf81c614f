package budget

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func forcedCollections() uint32 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.NumForcedGC
}

// TestTrim fails if a service keeps its memory after a burst that follows a long rest, or collects
// garbage while it is busy or idle.
func TestTrim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		go b.Trim(t.Context())

		for range 2 {
			before := forcedCollections()
			time.Sleep(time.Hour)
			b.addUsed(2 * busyBytes)
			time.Sleep(time.Minute + time.Second)
			require.Equal(t, before, forcedCollections())

			b.addUsed(-2 * busyBytes)
			time.Sleep(2 * trimInterval)
			require.Greater(t, forcedCollections(), before)
		}
	})
}
