package es

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFollowing tries characters that have no valid successor. If Following returns a wrong name, listings miss keys or
// never end.
func TestFollowing(t *testing.T) {
	for prefix, want := range map[string]string{
		"photos/a/": "photos/a0", "photos/\ud7ff": "photos/\ue000", "photos/\U0010ffff\U0010ffff": "photos0",
	} {
		require.Equal(t, want, Following(prefix))
	}
}
