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

// TestFailedWrite checks that a file that cannot be written is closed, and is not put in place.
func TestFailedWrite(t *testing.T) {
	dir := t.TempDir()
	readOnly, err := os.OpenFile(filepath.Join(dir, "temp"), os.O_CREATE|os.O_RDONLY, 0o600)
	require.NoError(t, err)

	path := filepath.Join(dir, "accounts.json")
	require.Error(t, writeAndRename(readOnly, []byte("[]"), path))
	require.NoFileExists(t, path)
	require.ErrorIs(t, readOnly.Close(), os.ErrClosed, "the temporary file is still open")
}
