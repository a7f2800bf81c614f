package maintenance

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// writeFiles creates files of one size in a directory of root.
func writeFiles(t *testing.T, root, dir string, count, size int) {
	require.NoError(t, os.MkdirAll(filepath.Join(root, dir), 0o700))
	for i := range count {
		require.NoError(t, os.WriteFile(filepath.Join(root, dir, fmt.Sprint(i)), make([]byte, size), 0o600))
	}
}

// TestFootprintCountsOwnFiles checks that garbage counts, that other files on the disk do not, and that a few files
// are all measured, however slow the disk is.
func TestFootprintCountsOwnFiles(t *testing.T) {
	root := t.TempDir()
	writeFiles(t, root, "objects/ab", 2, 100)
	writeFiles(t, root, "objects/cd", 1, 7)
	writeFiles(t, root, "temp", 1, 1000)
	writeFiles(t, root, "quarantine", 1, 10_000)
	writeFiles(t, root, "movies", 1, 1<<20)
	require.NoError(t, os.WriteFile(filepath.Join(root, "objects/ef"), nil, 0o600))

	got := measureRoot(t.Context(), root, []string{"ab", "cd", "ef", "ff"}, time.Time{})

	require.Equal(t, footprint{DiskBytes: got.DiskBytes, FileBytes: 11_207, Unreadable: 1}, got)
	require.Less(t, got.DiskBytes, int64(1<<20))
}

// TestFootprintEstimatesAfterDeadline checks that the sample stands for the rest of its partition, and for the others.
func TestFootprintEstimatesAfterDeadline(t *testing.T) {
	root := t.TempDir()
	writeFiles(t, root, "objects/00", 2*minSample, 10)
	writeFiles(t, root, "objects/01", 1, 10)
	partitions := []string{"00", "01"}

	exact := measureRoot(t.Context(), root, partitions, time.Now().Add(time.Hour))
	require.False(t, exact.IsEstimate)
	require.EqualValues(t, (2*minSample+1)*10, exact.FileBytes)

	estimate := measureRoot(t.Context(), root, partitions, time.Time{})
	require.True(t, estimate.IsEstimate)
	require.EqualValues(t, 4*minSample*10, estimate.FileBytes)
	require.InEpsilon(t, 2*exact.DiskBytes, estimate.DiskBytes, 0.05)
}
