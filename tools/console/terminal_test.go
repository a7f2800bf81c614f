package console

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestCloseEndsABusyShell checks that a command which never ends cannot hang the test that has given up on it. A
// program that runs beside it must get the chance to stop.
func TestCloseEndsABusyShell(t *testing.T) {
	dir := t.TempDir()
	terminal, err := Open(dir, os.Environ())
	require.NoError(t, err)
	require.NoError(t, terminal.Begin(`sh -c 'trap "touch stopped; exit" TERM; echo up; while :; do sleep 0.1; done'`))
	require.NoError(t, terminal.Await(t.Context(), func(printed string) bool { return strings.Contains(printed, "up") }))

	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	_, err = terminal.Run(ctx, "echo waiting; until false; do sleep 0.1; done", func(string) { giveUp() })
	require.ErrorIs(t, err, context.Canceled)
	require.NoError(t, terminal.Close())
	require.FileExists(t, filepath.Join(dir, "stopped"))
}
