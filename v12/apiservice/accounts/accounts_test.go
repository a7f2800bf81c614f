package accounts

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMistakes reads files that do not mean what their author thinks. Each would leave a key working.
func TestMistakes(t *testing.T) {
	for _, content := range []string{
		`[{"key": "a", "secret": "s", "disabled": true}]`, `[{"key": "a"}]`, `[{"key": "a", "secret": "s"}] []`,
		`[{"key": "a", "secret": "old"}, {"key": "a", "secret": "new"}]`, "",
	} {
		file := filepath.Join(t.TempDir(), "accounts.json")
		require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		_, err := Read(file)
		require.Error(t, err, content)
	}
}
