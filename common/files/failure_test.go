package files

import (
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func failedFsync(cause error) error { return &os.PathError{Op: "sync", Path: "file", Err: cause} }

// TestFailureOutlastsTheNextFsync fails one fsync. Later ones succeed, but that does not prove that
// the disk works.
func TestFailureOutlastsTheNextFsync(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)

	synctest.Test(t, func(t *testing.T) {
		disk := NewWatched(dir)
		go disk.Watch(t.Context(), slog.New(slog.DiscardHandler))

		begun, err := dir.Create(-1)
		require.NoError(t, err)
		require.Error(t, dir.noteFailure(failedFsync(syscall.EIO)))
		require.Error(t, begun.CommitOrUndo("begun"), "another fsync may have received the error of this commit")
		requireHas(t, dir, "begun", false)

		time.Sleep(recoveryTime - probeInterval/2)
		require.ErrorContains(t, disk.Ready(), "input/output error")
		require.Error(t, save(dir, "name", strings.NewReader("content")))

		time.Sleep(2 * probeInterval)
		require.NoError(t, disk.Ready())
		require.NoError(t, save(dir, "name", strings.NewReader("content")))
		require.Empty(t, listDir(t, root, "temp"))

		require.Error(t, dir.noteFailure(failedFsync(syscall.EIO)))
		time.Sleep(2*recoveryTime - probeInterval)
		require.Error(t, disk.Ready(), "a disk that fails again has to wait longer")

		time.Sleep(3 * probeInterval)
		require.NoError(t, disk.Ready())
	})
}

// TestWhatCountsAsFailure checks that a full or read-only disk keeps its own error, which clients
// get as a 507.
func TestWhatCountsAsFailure(t *testing.T) {
	isFailure := map[syscall.Errno]bool{
		syscall.ENOSPC: false,
		syscall.EDQUOT: false,
		syscall.EROFS:  false,
		syscall.EIO:    true,
		syscall.ESTALE: true,
	}

	for cause, want := range isFailure {
		dir := openRoot(t, t.TempDir())
		require.ErrorIs(t, dir.noteFailure(failedFsync(cause)), cause)
		require.Equal(t, want, dir.Failure() != nil, cause)
	}
}

// TestFullOnlyInFsync checks that a disk gets no new files if only its fsync says that it is full,
// as on NFS.
func TestFullOnlyInFsync(t *testing.T) {
	dir := openRoot(t, t.TempDir())
	disk := NewWatched(dir)
	disk.measure(failedFsync(syscall.ENOSPC))

	free, err := disk.Free()
	require.NoError(t, err)
	require.Zero(t, free)
	require.ErrorIs(t, disk.Ready(), syscall.ENOSPC)
}
