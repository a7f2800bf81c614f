package heartbeat

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFreeForRepairs checks that clients never count on the reserve.
func TestFreeForRepairs(t *testing.T) {
	withMonitor(t, func(t *testing.T, monitor *Monitor) {
		send(t, monitor, "localhost:2 0 NEW 1 rack 7 30")

		require.EqualValues(t, 30, monitor.FreeForRepairs("localhost:2"))
		require.Zero(t, monitor.Free("localhost:2"))
	})
}
