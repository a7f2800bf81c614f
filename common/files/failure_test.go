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

// TestFailureOutlastsTheNextFsync fails one fsync. Later ones succeed, but that does not prove that the disk works.
func TestFailureOutlastsTheNextFsync(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	synctest.Test(t, func(t *testing.T) {
		w := NewWatched(d)
		go w.Watch(t.Context(), slog.New(slog.DiscardHandler))
		begun, err := d.Create(-1)
		require.NoError(t, err)
		require.Error(t, d.noteFailure(failedFsync(syscall.EIO)))
		require.Error(t, begun.CommitOrUndo("begun"), "another fsync may have received the error of this commit")
		requireHas(t, d, "begun", false)

		time.Sleep(recoveryTime - probeInterval/2)
		require.ErrorContains(t, w.Ready(), "input/output error")
		require.Error(t, save(d, "name", strings.NewReader("content")))
		time.Sleep(2 * probeInterval)
		require.NoError(t, w.Ready())
		require.NoError(t, save(d, "name", strings.NewReader("content")))
		require.Empty(t, ls(t, root, "temp"))

		require.Error(t, d.noteFailure(failedFsync(syscall.EIO)))
		time.Sleep(2*recoveryTime - probeInterval)
		require.Error(t, w.Ready(), "a disk that fails again has to wait longer")
		time.Sleep(3 * probeInterval)
		require.NoError(t, w.Ready())
	})
}

// TestWhatCountsAsFailure checks that a full or read-only disk keeps its own error, which clients get as a 507.
func TestWhatCountsAsFailure(t *testing.T) {
	for cause, fails := range map[syscall.Errno]bool{
		syscall.ENOSPC: false, syscall.EDQUOT: false, syscall.EROFS: false, syscall.EIO: true, syscall.ESTALE: true,
	} {
		d := open(t, t.TempDir())
		require.ErrorIs(t, d.noteFailure(failedFsync(cause)), cause)
		require.Equal(t, fails, d.Failure() != nil, cause)
	}
}

// TestFullOnlyInFsync checks that a disk gets no new files if only its fsync says that it is full, as on NFS.
func TestFullOnlyInFsync(t *testing.T) {
	w := NewWatched(open(t, t.TempDir()))
	w.measure(failedFsync(syscall.ENOSPC))
	free, err := w.Free()
	require.NoError(t, err)
	require.Zero(t, free)
	require.ErrorIs(t, w.Ready(), syscall.ENOSPC)
}
