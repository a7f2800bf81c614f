package ci

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyRunsInCI(t *testing.T) {
	t.Setenv("CI", "true")

	ran := false
	t.Run("slow", func(t *testing.T) {
		Only(t)
		ran = true
	})

	require.Equal(t, !testing.Short(), ran)
}

func TestSizeIsLargeInCI(t *testing.T) {
	t.Setenv("CI", "true")
	require.Equal(t, 1000, Size(1, 1000))
}
