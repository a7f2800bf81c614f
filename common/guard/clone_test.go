package guard

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/files"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
)

// start returns the guard of a data service on root that cannot reach its broker.
func start(t *testing.T, root string) *Guard {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	broker, err := rabbitmq.New("amqp://localhost", "", nil, metrics.New(), log)
	require.NoError(t, err)

	dir, err := files.Open(root)
	require.NoError(t, err)
	defer func() { require.NoError(t, dir.Close()) }()

	return New(broker, "localhost:1", root, dir, log)
}

// TestID checks that a root keeps its ID. Every start but the first must listen for clones.
func TestID(t *testing.T) {
	root := t.TempDir()
	first := start(t, root)
	second := start(t, root)

	require.Equal(t, first.DiskID(), second.DiskID())
	require.NoError(t, first.Ready())
	require.Error(t, second.Ready())
}

// TestCorruptID checks that two roots with the same damage do not become clones.
func TestCorruptID(t *testing.T) {
	for _, content := range []string{"", "ABC", strings.Repeat("\x00", idLength)} {
		rootA := t.TempDir()
		rootB := t.TempDir()
		for _, root := range []string{rootA, rootB} {
			require.NoError(t, os.WriteFile(filepath.Join(root, "id"), []byte(content), 0o600))
		}

		guardA := start(t, rootA)
		guardB := start(t, rootB)
		require.NotEqual(t, guardA.DiskID(), guardB.DiskID())

		restartedA := start(t, rootA)
		require.Equal(t, guardA.DiskID(), restartedA.DiskID())
	}
}

// TestAwaitWithoutBroker checks that time without a connection does not count, and that the service
// can still stop.
func TestAwaitWithoutBroker(t *testing.T) {
	root := t.TempDir()
	start(t, root) // creates the ID, so that the next start has to listen

	synctest.Test(t, func(t *testing.T) {
		guard := start(t, root)
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()

		require.NoError(t, guard.detector.listen(ctx))
		guard.Await(ctx)
		require.Error(t, guard.Ready())
	})
}
