package files

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func tempWith(t *testing.T, d *Dir, content string) *Temp {
	temp, err := d.Create(-1)
	require.NoError(t, err)
	_, err = temp.Append(strings.NewReader(content))
	require.NoError(t, err)
	return temp
}

// TestCommitCloses checks that a commit closes its file, whether it succeeds or not.
func TestCommitCloses(t *testing.T) {
	d := open(t, t.TempDir())
	temp := tempWith(t, d, "content")
	require.NoError(t, temp.Commit("name"))
	require.ErrorIs(t, temp.file.Close(), fs.ErrClosed, "the file is still open after its commit")

	temp = tempWith(t, d, "content")
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer func() { require.NoError(t, r.Close()) }()
	require.NoError(t, temp.file.Close())
	temp.file = w // cannot be synced
	require.Error(t, temp.commitTo(d.path("name")), "the error of Sync is ignored")
	require.ErrorIs(t, w.Close(), fs.ErrClosed, "the file is still open after Sync has failed")
}

// TestRenameThatFails checks that a commit returns the cause, cleans up, and leaves the old file in place.
func TestRenameThatFails(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	require.NoError(t, os.Mkdir(d.path("directory"), 0o755))
	require.ErrorAs(t, tempWith(t, d, "new").commitTo(d.path("directory")), new(*os.LinkError),
		"commitTo does not return the error of the rename, or does not wrap it with %w")
	require.Empty(t, ls(t, root, "temp"), "the file is left in temp/ after the rename failed")

	require.NoError(t, tempWith(t, d, "old").Commit("name"))
	temp := tempWith(t, d, "new")
	require.NoError(t, os.Remove(temp.file.Name()))
	require.Error(t, temp.Commit("name"), "the error of the rename is ignored")
	requireContent(t, d, "name", "old")
}

// TestSyncDirCloses checks that SyncDir leaves no directory open, and reports one that it cannot open.
func TestSyncDirCloses(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // the collector closes forgotten files
	dir := t.TempDir()
	require.ErrorIs(t, SyncDir(filepath.Join(dir, "missing")), fs.ErrNotExist,
		"SyncDir does not return the error of os.Open")
	before := freeDescriptor(t)
	for range 10 {
		require.NoError(t, SyncDir(dir))
	}
	require.Less(t, freeDescriptor(t), before+5, "SyncDir does not close the directory")
}

// freeDescriptor returns the lowest file descriptor that is not in use.
func freeDescriptor(t *testing.T) int {
	f, err := os.Open(os.DevNull)
	require.NoError(t, err)
	defer f.Close() // opened for reading
	return int(f.Fd())
}

// readerFunc is an io.Reader.
type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// TestSaveStreams checks that the first bytes of a body are in the file before its last ones are read.
func TestSaveStreams(t *testing.T) {
	const size = 1 << 20
	root := t.TempDir()
	d := open(t, root)
	written := int64(0)
	end := readerFunc(func([]byte) (int, error) {
		for _, name := range ls(t, root, "temp") {
			info, err := os.Stat(filepath.Join(root, "temp", name))
			require.NoError(t, err)
			written += info.Size()
		}
		return 0, io.EOF
	})
	require.NoError(t, d.Save("name", io.MultiReader(strings.NewReader(strings.Repeat("a", size)), end), size))
	require.Greater(t, written, int64(size/2), "Save keeps the body in memory, or does not read up to its EOF")
}
