package app

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/service"
)

// TestSettingsStayText checks that a shell gets each value as it is, and runs nothing in it.
func TestSettingsStayText(t *testing.T) {
	const value = "it's\t$(echo ran); `echo ran` \"b\" *"
	path := filepath.Join(t.TempDir(), "store.env")
	require.NoError(t, os.WriteFile(path, []byte("A = "+value+"\r\nexport B=secret\r\n"), 0o600))

	var stdout, stderr strings.Builder
	code := Run(t.Context(), service.System{
		Args:   []string{"gostore-admin", "settings", path},
		Getenv: func(string) string { return "" },
		Stdout: &stdout,
		Stderr: &stderr,
	})
	require.Zero(t, code, stderr.String())
	require.Contains(t, stderr.String(), "warning: "+path+": line 2 is ignored")
	require.NotContains(t, stdout.String()+stderr.String(), "secret")

	got, err := exec.Command("sh", "-c", `eval "$0"; printenv A`, stdout.String()).Output()
	require.NoError(t, err)
	require.Equal(t, value+"\n", string(got))
}
