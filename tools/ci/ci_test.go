package ci

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestChanged(t *testing.T) {
	t.Setenv("CHANGED_FILES", "v10/rs/rs.go\ndocs/v2.md")
	for path, want := range map[string]bool{"v10": true, "v10/rs": true, "docs/v2.md": true, "v1": false, "v2": false} {
		require.Equal(t, want, Changed("common", path), path)
	}
	t.Setenv("CHANGED_FILES", "")
	require.False(t, Changed("v10"))
}

func TestSizeIsLargeInCI(t *testing.T) {
	t.Setenv("CI", "true")
	require.Equal(t, 1000, Size(1, 1000))
}
