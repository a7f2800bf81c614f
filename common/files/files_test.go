package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"golang.org/x/sync/errgroup"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func save(d *Dir, name string, body io.Reader) error { return d.Save(name, body, -1) }

// TestSaveThenOpen saves files of several sizes under one name, and reads them back.
func TestSaveThenOpen(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	for _, content := range []string{"", "a", strings.Repeat("0123456789", 100_000)} {
		require.NoError(t, save(d, "name", iotest.OneByteReader(strings.NewReader(content[:min(len(content), 100)]))))
		require.NoError(t, save(d, "name", strings.NewReader(content)), "over the one that was there")
		requireContent(t, d, "name", content)
	}
	require.Equal(t, []string{"name"}, ls(t, root, "objects"))
	require.Empty(t, ls(t, root, "temp"), "a file is left in temp/")
}

func TestFilesOutliveTheDir(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	require.NoError(t, save(d, "name", strings.NewReader("content")))
	require.NoError(t, d.Close())
	requireContent(t, open(t, root), "name", "content")
}

func TestMissingFile(t *testing.T) {
	d := open(t, t.TempDir())
	_, _, err := d.Open("nothing")
	require.ErrorIs(t, err, fs.ErrNotExist)
	requireHas(t, d, "nothing", false)
}

// A body that fails halfway leaves no new file and does not change an existing one.
func TestBodyThatFails(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	require.NoError(t, save(d, "old", strings.NewReader("as it was")))
	broken := errors.New("the client left")
	for _, name := range []string{"new", "old"} {
		body := io.MultiReader(strings.NewReader("half of it"), iotest.ErrReader(broken))
		err := save(d, name, body)
		require.ErrorIs(t, err, broken, "Save does not return the error of the body")
	}
	requireHas(t, d, "new", false)
	requireContent(t, d, "old", "as it was")
	require.Equal(t, []string{"old"}, ls(t, root, "objects"))
	require.Empty(t, ls(t, root, "temp"), "half a file is left in temp/ after the body broke off")
}

// TestCommitThatFails saves a file in place of a directory. Save must return the error of the commit.
func TestCommitThatFails(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	require.NoError(t, os.Mkdir(filepath.Join(root, "objects", "directory"), 0o755))
	require.Error(t, save(d, "directory", strings.NewReader("content")), "Save ignores the error of Commit")
	require.Empty(t, ls(t, root, "temp"), "the file is left in temp/ after the commit failed")
}

// TestCommitSyncsFirst replaces the open file with a pipe, which cannot be synced. Commit must fail before the rename.
func TestCommitSyncsFirst(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	create := func() *Temp {
		temp, err := d.Create(-1)
		require.NoError(t, err)
		_, err = temp.Append(strings.NewReader("content"))
		require.NoError(t, err)
		return temp
	}
	require.NoError(t, create().Commit("synced"))
	requireContent(t, d, "synced", "content")

	temp := create()
	var pipe [2]int
	require.NoError(t, syscall.Pipe(pipe[:]))
	defer func() { require.NoError(t, syscall.Close(pipe[0])) }()
	require.NoError(t, temp.file.Close())
	temp.file = os.NewFile(uintptr(pipe[1]), temp.file.Name())
	require.Error(t, temp.Commit("unsynced"), "the file was not fsynced before the rename")
	requireHas(t, d, "unsynced", false)
	require.Empty(t, ls(t, root, "temp"), "the file is left in temp/ after the commit failed")
}

// TestCommitSyncsDirectoryLast commits to a path that leads through a link, which the file replaces. After the rename
// the directory cannot be opened by that path, so the commit must fail.
func TestCommitSyncsDirectoryLast(t *testing.T) {
	root := t.TempDir()
	temp, err := open(t, root).Create(-1)
	require.NoError(t, err)
	link := filepath.Join(root, "objects", "link")
	require.NoError(t, os.Symlink(".", link))
	require.Error(t, temp.commitTo(filepath.Join(link, "link", "link")),
		"the directory of path was not fsynced after the rename")
	info, err := os.Lstat(link)
	require.NoError(t, err)
	require.True(t, info.Mode().IsRegular(), "the file was not renamed to path")
}

// TestSyncDir syncs a directory, and then a pipe, which cannot be synced.
func TestSyncDir(t *testing.T) {
	require.NoError(t, SyncDir(t.TempDir()))
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer func() { require.NoError(t, errors.Join(r.Close(), w.Close())) }()
	require.Error(t, SyncDir(fmt.Sprint("/dev/fd/", r.Fd())), "SyncDir does not call Sync, or ignores its error")
}

func TestDirectoryInPlaceOfFile(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	require.NoError(t, os.Mkdir(filepath.Join(root, "objects", "directory"), 0o755))
	_, _, err := d.Open("directory")
	require.ErrorIs(t, err, errNotFile)
	requireHas(t, d, "directory", true)
}

// TestFIFOInPlaceOfFile checks that Open does not wait for somebody to write to the FIFO.
func TestFIFOInPlaceOfFile(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	require.NoError(t, syscall.Mkfifo(filepath.Join(root, "objects", "fifo"), 0o644))
	_, _, err := d.Open("fifo")
	require.ErrorIs(t, err, errNotFile)
	require.NoError(t, d.Quarantine("fifo"))
	requireHas(t, d, "fifo", false)
}

// TestNoSpace checks that Save refuses a file that cannot fit before it writes anything.
func TestNoSpace(t *testing.T) {
	d := open(t, t.TempDir())
	free, err := d.Free()
	require.NoError(t, err)
	require.ErrorIs(t, d.Save("name", strings.NewReader("content"), 2*free+reserve), syscall.ENOSPC,
		"Save does not ask whether the disk has space for size bytes")
	requireHas(t, d, "name", false)
}

// A truncated body must not be stored as complete, even if its error resembles io.EOF.
func TestBodyThatEndsTooEarly(t *testing.T) {
	d := open(t, t.TempDir())
	for _, broken := range []error{io.ErrUnexpectedEOF, fmt.Errorf("read: %w", io.EOF)} {
		body := io.MultiReader(strings.NewReader("half of it"), iotest.ErrReader(broken))
		require.ErrorIs(t, save(d, "name", body), broken, "Save takes a body that breaks off for a whole one")
		requireHas(t, d, "name", false)
	}
}

// TestNothingIsVisibleBeforeTheEnd checks that a file is in temp/, and only there, while its body arrives.
func TestNothingIsVisibleBeforeTheEnd(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	body, w := io.Pipe()
	saved := make(chan error, 1)
	go func() { saved <- save(d, "name", body) }()
	_, err := io.WriteString(w, "half of it") // returns when Save has read it
	require.NoError(t, err)
	requireHas(t, d, "name", false)
	require.Empty(t, ls(t, root, "objects"), "a file is in objects/ before its body has ended")
	require.Len(t, ls(t, root, "temp"), 1, "the file is not in temp/ while its body arrives")
	require.NoError(t, w.Close())
	require.NoError(t, <-saved)
	requireContent(t, d, "name", "half of it")
}

func TestCommitDoesNotChangeWhatAReaderHasOpened(t *testing.T) {
	d := open(t, t.TempDir())
	require.NoError(t, save(d, "name", strings.NewReader("before")))
	f, size, err := d.Open("name")
	require.NoError(t, err)
	defer f.Close() // opened for reading
	require.NoError(t, save(d, "name", strings.NewReader("and after")))
	content, err := io.ReadAll(f)
	require.NoError(t, err)
	require.Equal(t, "before", string(content))
	require.EqualValues(t, len("before"), size)
}

func TestSavesOfOneNameAtOnce(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	var writers errgroup.Group
	for i := range 8 {
		writers.Go(func() error { return save(d, "name", bytes.NewReader(bytes.Repeat([]byte{byte(i)}, 100_000))) })
	}
	require.NoError(t, writers.Wait())
	f, _, err := d.Open("name")
	require.NoError(t, err)
	defer f.Close() // opened for reading
	content, err := io.ReadAll(f)
	require.NoError(t, err)
	require.Equal(t, bytes.Repeat(content[:1], 100_000), content, "one of them, whole")
	require.Equal(t, []string{"name"}, ls(t, root, "objects"))
	require.Empty(t, ls(t, root, "temp"))
}

func TestOpenRemovesWhatADeadProcessLeft(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	require.NoError(t, save(d, "whole", strings.NewReader("content")))
	require.NoError(t, d.Close())
	require.NoError(t, os.WriteFile(filepath.Join(root, "temp", "123"), []byte("half"), 0o600))
	require.NoError(t, os.Mkdir(filepath.Join(root, "temp", "directory"), 0o755))
	d = open(t, root)
	require.Empty(t, ls(t, root, "temp"))
	requireContent(t, d, "whole", "content")
}

func TestOnlyOneProcessOpensARoot(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	inUse := filepath.Join(root, "temp", "being-written")
	require.NoError(t, os.WriteFile(inUse, nil, 0o600))
	_, err := Open(root)
	require.ErrorIs(t, err, ErrInUse)
	require.ErrorContains(t, err, root)
	require.FileExists(t, inUse, "a process that may not open the root removes nothing")
	require.NoError(t, d.Close())
	open(t, root)
}

func TestTempOnAnotherFileSystem(t *testing.T) {
	other, err := os.MkdirTemp("/dev/shm", "gostore-test-")
	if err != nil {
		t.Skip("there is no second file system: ", err)
	}
	defer func() { require.NoError(t, os.RemoveAll(other)) }()
	if sameFileSystem(t.TempDir(), other) == nil {
		t.Skip("/dev/shm is on the file system of the temporary directory")
	}
	root := t.TempDir()
	require.NoError(t, os.Symlink(other, filepath.Join(root, "objects")))
	for range 2 { // the first failure must release the lock
		_, err = Open(root)
		require.ErrorContains(t, err, root)
		require.ErrorContains(t, err, "are on different file systems: mount one at the store root instead")
	}
}

// Open empties temp/, but not the target if temp/ is a symbolic link.
func TestTempThatIsALink(t *testing.T) {
	root, other := t.TempDir(), t.TempDir()
	require.NoError(t, os.Symlink(other, filepath.Join(root, "temp")))
	require.NoError(t, os.WriteFile(filepath.Join(other, "123"), nil, 0o600))
	d := open(t, root)
	require.Equal(t, []string{"123"}, ls(t, other))
	require.NoError(t, save(d, "name", strings.NewReader("content")))
	requireContent(t, d, "name", "content")
}

func TestRootThatCannotBe(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o644))
	_, err := Open(file)
	require.ErrorContains(t, err, "store root")
	require.NotErrorIs(t, err, ErrInUse)
}

// Without temp/, the first of the four steps fails.
func TestTempThatWasRemoved(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	require.NoError(t, os.Remove(filepath.Join(root, "temp")))
	require.ErrorIs(t, save(d, "name", strings.NewReader("content")), fs.ErrNotExist)
	requireHas(t, d, "name", false)
}

// open opens a root, and closes it at the end of the test.
func open(t *testing.T, root string) *Dir {
	t.Helper()
	d, err := Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { _ = d.Close() }) // fails if the test has closed it
	return d
}

func requireContent(t *testing.T, d *Dir, name, want string) {
	t.Helper()
	requireHas(t, d, name, true)
	f, size, err := d.Open(name)
	require.NoError(t, err)
	defer f.Close() // opened for reading
	content, err := io.ReadAll(f)
	require.NoError(t, err)
	require.True(t, want == string(content), "objects/%s has %d bytes, which differ from the %d that were stored",
		name, len(content), len(want))
	require.EqualValues(t, len(want), size)
}

func requireHas(t *testing.T, d *Dir, name string, want bool) {
	t.Helper()
	has, err := d.Has(name)
	require.NoError(t, err)
	require.False(t, has && !want, "objects/%s exists, although it was not stored completely", name)
	require.False(t, want && !has, "objects/%s does not exist, although it was stored", name)
}

func ls(t *testing.T, elem ...string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(elem...))
	require.NoError(t, err)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// A missing root must not look like an empty one, even if another root is in its place.
func TestRootIsGone(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	require.NoError(t, save(d, "name", strings.NewReader("content")))
	require.NoError(t, os.Rename(root, root+".gone"))
	requireGone(t, d)
	require.NoError(t, open(t, root).Close())
	requireGone(t, d)
	require.NoError(t, os.RemoveAll(root))
	require.NoError(t, os.Rename(root+".gone", root))
	requireContent(t, d, "name", "content")
}

func requireGone(t *testing.T, d *Dir) {
	t.Helper()
	_, _, err := d.Open("name")
	require.ErrorIs(t, err, ErrGone)
	_, err = d.Has("name")
	require.ErrorIs(t, err, ErrGone)
	_, err = d.Create(-1)
	require.ErrorIs(t, err, ErrGone)
	require.ErrorIs(t, d.Writable(), ErrGone)
}

// TestReadyUsesTheLastProbe removes the root between two probes. If Ready notices that, it has asked the disk, and
// would hang with it.
func TestReadyUsesTheLastProbe(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	synctest.Test(t, func(t *testing.T) {
		w := NewWatched(d)
		go w.Watch(t.Context(), slog.New(slog.DiscardHandler))
		synctest.Wait()
		require.NoError(t, os.Rename(root, root+".gone"))
		require.NoError(t, w.Ready())
		time.Sleep(2 * probeInterval)
		require.ErrorIs(t, w.Ready(), ErrGone)
	})
}

// TestFollow adds a file, removes the root and brings it back. Follow must report the first and the last, and nothing
// else. The test runs on a fake clock, so it sets the directory's modification time itself.
func TestFollow(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var calls atomic.Int64
		touch := func() { require.NoError(t, os.Chtimes(d.objects, time.Now(), time.Now())) }
		reported := func() bool {
			time.Sleep(changeDoubt + 2*probeInterval)
			before := calls.Swap(0)
			time.Sleep(time.Minute)
			require.Zero(t, calls.Load(), "a call without a change")
			return before > 0
		}
		touch()
		go NewWatched(d).Follow(ctx, func() error { calls.Add(1); return nil })
		require.True(t, reported(), "the first call")
		require.False(t, reported())
		require.NoError(t, os.WriteFile(filepath.Join(d.objects, "restored"), nil, 0o600))
		touch()
		require.True(t, reported())
		require.NoError(t, os.Rename(root, root+".gone"))
		require.False(t, reported())
		require.NoError(t, os.Rename(root+".gone", root))
		require.True(t, reported())
	})
}
