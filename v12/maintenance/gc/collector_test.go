package gc

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestIncompletePassIsRepeated checks that a short fault does not keep the store unhealthy until the next regular pass.
func TestIncompletePassIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(0)
		s.add(1, expected)
		s.set(doubt{readOnly: "2"})
		c := s.collector()
		go c.Run(t.Context())

		time.Sleep(2 * retryPause)
		synctest.Wait()
		require.NotEmpty(t, c.state.Get().Stopped)
		require.EqualValues(t, 2, c.state.Get().Passes, "the pauses must begin short, and double")

		s.set(doubt{})
		time.Sleep(retryPause)
		synctest.Wait()
		require.Empty(t, c.state.Get().Stopped)
	})
}
