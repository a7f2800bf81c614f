package doubt

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestDoubtEnds checks both sides: a doubt that ends early lets retries leave shards, and one that
// never ends slows down every PUT.
func TestDoubtEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Doubt
		require.False(t, d.IsRaised())

		d.Raise()
		d.Settle()
		require.True(t, d.IsRaised(), "a success right after a failure ends the doubt")

		time.Sleep(time.Hour)
		require.True(t, d.IsRaised(), "the doubt ends without a success")

		d.Settle()
		require.False(t, d.IsRaised())
	})
}
