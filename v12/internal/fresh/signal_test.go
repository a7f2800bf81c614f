package fresh

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestSignal fails if a goroutine misses a change, or is woken by one that it has already seen.
func TestSignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var signal Signal
		signal.Notify()
		first, second := signal.Next(), signal.Next()

		began := time.Now()
		signal.Notify()
		Wait(t.Context(), first, time.Minute)
		Wait(t.Context(), second, time.Minute)
		require.Zero(t, time.Since(began))

		Wait(t.Context(), signal.Next(), time.Minute)
		require.Equal(t, time.Minute, time.Since(began))
	})
}
