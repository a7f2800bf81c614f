package failedwrite

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestFlagEnds checks both sides: a flag that ends early lets retries leave shards, and one that
// never ends slows down every PUT.
func TestFlagEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f Flag
		require.False(t, f.IsRaised())

		f.Raise()
		f.Settle()
		require.True(t, f.IsRaised(), "a success right after a failure ends the flag")

		time.Sleep(time.Hour)
		require.True(t, f.IsRaised(), "the flag ends without a success")

		f.Settle()
		require.False(t, f.IsRaised())
	})
}
