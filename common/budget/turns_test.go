package budget

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestTurns uses up the turns of long requests. The next long one must wait, but not a short one.
func TestTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		takeTurn := func(cost Cost) (end func()) {
			ctx := requestOf(t, b, "")
			_, err := Take(ctx, cost)
			require.NoError(t, err)
			return TakeTurn(ctx)
		}

		began := time.Now()
		for range longTurns {
			time.AfterFunc(time.Second, takeTurn(Cost{}))
		}
		takeTurn(Cost{Short: true})
		require.Zero(t, time.Since(began))

		takeTurn(Cost{})
		require.Equal(t, time.Second, time.Since(began))
	})
}
