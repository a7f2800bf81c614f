package status

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestGap checks that a gap never lets go of a hash that was not read.
func TestGap(t *testing.T) {
	require.False(t, Gap{}.After("0", "2", true).IsOpen())

	gap := Gap{}.After("2", "4", false).After("6", "8", false)
	require.Equal(t, Gap{From: "2", To: "8"}, gap)
	require.Equal(t, gap, gap.After("0", "1", true))
	require.Equal(t, gap, gap.After("3", "g", true))
	require.Equal(t, Gap{From: "5", To: "8"}, gap.After("2", "5", true))
	require.False(t, gap.After("2", "8", true).IsOpen())
}
