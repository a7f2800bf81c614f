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

// tempWith returns a temporary file that has this content, and is not committed yet.
func tempWith(t *testing.T, dir *Dir, content string) *Temp {
	temp, err := dir.Create(-1)
	require.NoError(t, err)

	_, err = temp.Append(strings.NewReader(content))
	require.NoError(t, err)
	return temp
}

// TestCommitCloses checks that a commit closes its file, whether it succeeds or not.
func TestCommitCloses(t *testing.T) {
	dir := openRoot(t, t.TempDir())

	temp := tempWith(t, dir, "content")
	require.NoError(t, temp.Commit("name"))
	require.ErrorIs(t, temp.file.Close(), fs.ErrClosed, "the file is still open after its commit")

	// Replace the next file with a pipe, which cannot be synced.
	temp = tempWith(t, dir, "content")
	readEnd, writeEnd, err := os.Pipe()
	require.NoError(t, err)
	defer func() { require.NoError(t, readEnd.Close()) }()
	require.NoError(t, temp.file.Close())
	temp.file = writeEnd

	require.Error(t, temp.commitTo(dir.path("name")), "the error of Sync is ignored")
	require.ErrorIs(t, writeEnd.Close(), fs.ErrClosed, "the file is still open after Sync has failed")
}

// TestRenameThatFails checks that a commit returns the cause, cleans up, and leaves the old file in
// place.
func TestRenameThatFails(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)

	// A file cannot replace a directory.
	require.NoError(t, os.Mkdir(dir.path("directory"), 0o755))
	temp := tempWith(t, dir, "new")
	err := temp.commitTo(dir.path("directory"))
	require.ErrorAs(t, err, new(*os.LinkError),
		"commitTo does not return the error of the rename, or does not wrap it with %w")
	require.Empty(t, listDir(t, root, "temp"), "the file is left in temp/ after the rename failed")

	// A file that has been removed cannot be renamed.
	old := tempWith(t, dir, "old")
	require.NoError(t, old.Commit("name"))
	temp = tempWith(t, dir, "new")
	require.NoError(t, os.Remove(temp.file.Name()))
	require.Error(t, temp.Commit("name"), "the error of the rename is ignored")
	requireContent(t, dir, "name", "old")
}

// TestErrorAfterRename checks that the new file stays if its directory cannot be synced. The old
// file is gone by then, so removing the new one would lose both.
func TestErrorAfterRename(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)

	// The rename follows the link, and arrives at objects/name. filepath.Dir just drops "link/..",
	// and returns objects/objects, which does not exist.
	link := filepath.Join(root, "objects", "link")
	require.NoError(t, os.Symlink(".", link))
	temp := tempWith(t, dir, "new")
	_ = temp.commitTo(link + "/../objects/name") // TestCommitSyncsDirectoryLast checks the error

	require.FileExists(t, dir.path("name"), "commitTo removes the new file when SyncDir fails")
}

// TestSyncDirCloses checks that SyncDir leaves no directory open, and reports one that it cannot
// open.
func TestSyncDirCloses(t *testing.T) {
	// Turn off the garbage collector, which would close forgotten files.
	gcPercent := debug.SetGCPercent(-1)
	defer debug.SetGCPercent(gcPercent)

	path := t.TempDir()
	err := SyncDir(filepath.Join(path, "missing"))
	require.ErrorIs(t, err, fs.ErrNotExist, "SyncDir does not return the error of os.Open")

	before := freeDescriptor(t)
	for range 10 {
		require.NoError(t, SyncDir(path))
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

// TestSaveStreams checks that the first bytes of a body are in the file before its last ones are
// read.
func TestSaveStreams(t *testing.T) {
	const size = 1 << 20
	root := t.TempDir()
	dir := openRoot(t, root)

	// When Save reaches the end of the body, count the bytes in temp/.
	var written int64
	end := readerFunc(func([]byte) (int, error) {
		for _, name := range listDir(t, root, "temp") {
			info, err := os.Stat(filepath.Join(root, "temp", name))
			require.NoError(t, err)
			written += info.Size()
		}
		return 0, io.EOF
	})
	content := strings.Repeat("a", size)
	body := io.MultiReader(strings.NewReader(content), end)

	require.NoError(t, dir.Save("name", body, size))
	require.Greater(t, written, int64(size/2), "Save keeps the body in memory, or does not read up to its EOF")
}
