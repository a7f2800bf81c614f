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
	"runtime/debug"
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

// save stores a body of unknown size.
func save(dir *Dir, name string, body io.Reader) error { return dir.Save(name, body, -1) }

// TestSaveThenOpen saves files of several sizes under one name, and reads them back.
func TestSaveThenOpen(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)

	for _, content := range []string{"", "a", strings.Repeat("0123456789", 100_000)} {
		beginning := content[:min(len(content), 100)]
		byteByByte := iotest.OneByteReader(strings.NewReader(beginning))
		require.NoError(t, save(dir, "name", byteByByte))

		require.NoError(t, save(dir, "name", strings.NewReader(content)), "Save cannot replace a file")
		requireContent(t, dir, "name", content)
	}

	require.Equal(t, []string{"name"}, listDir(t, root, "objects"))
	require.Empty(t, listDir(t, root, "temp"), "a file is left in temp/")
}

func TestFilesOutliveTheDir(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	require.NoError(t, save(dir, "name", strings.NewReader("content")))
	require.NoError(t, dir.Close())

	reopened := openRoot(t, root)
	requireContent(t, reopened, "name", "content")
}

func TestMissingFile(t *testing.T) {
	dir := openRoot(t, t.TempDir())
	_, _, err := dir.Open("nothing")
	require.ErrorIs(t, err, fs.ErrNotExist)
	requireHas(t, dir, "nothing", false)
}

// A body that fails halfway leaves no new file and does not change an existing one.
func TestBodyThatFails(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	require.NoError(t, save(dir, "old", strings.NewReader("as it was")))

	readErr := errors.New("the client left")
	for _, name := range []string{"new", "old"} {
		body := io.MultiReader(strings.NewReader("half of it"), iotest.ErrReader(readErr))
		err := save(dir, name, body)
		require.ErrorIs(t, err, readErr, "Save does not return the error of the body")
	}

	requireHas(t, dir, "new", false)
	requireContent(t, dir, "old", "as it was")
	require.Equal(t, []string{"old"}, listDir(t, root, "objects"))
	require.Empty(t, listDir(t, root, "temp"), "half a file is left in temp/ after the body broke off")
}

// TestCommitThatFails saves a file in place of a directory. Save must return the error of the
// commit.
func TestCommitThatFails(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	require.NoError(t, os.Mkdir(filepath.Join(root, "objects", "directory"), 0o755))

	err := save(dir, "directory", strings.NewReader("content"))
	require.Error(t, err, "Save ignores the error of Commit")
	require.Empty(t, listDir(t, root, "temp"), "the file is left in temp/ after the commit failed")
}

// TestCommitSyncsFirst replaces the open file with a pipe, which cannot be synced. Commit must fail
// before the rename.
func TestCommitSyncsFirst(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)

	temp := tempWith(t, dir, "content")
	require.NoError(t, temp.Commit("synced"))
	requireContent(t, dir, "synced", "content")

	// The pipe gets the name of the temporary file, so that a rename would succeed.
	temp = tempWith(t, dir, "content")
	var pipe [2]int
	require.NoError(t, syscall.Pipe(pipe[:]))
	defer func() { require.NoError(t, syscall.Close(pipe[0])) }()
	require.NoError(t, temp.file.Close())
	temp.file = os.NewFile(uintptr(pipe[1]), temp.file.Name())
	cause := errors.Unwrap(temp.file.Sync()) // it depends on the operating system

	err := temp.Commit("unsynced")
	require.Error(t, err, "the file was not fsynced before the rename")
	require.ErrorIs(t, err, cause, "commitTo does not return the error of Sync, or does not wrap it with %w")
	requireHas(t, dir, "unsynced", false)
	require.Empty(t, listDir(t, root, "temp"), "the file is left in temp/ after the commit failed")
}

// TestCommitSyncsDirectoryLast commits to a path that leads through a link, which the file
// replaces. After the rename the directory cannot be opened by that path, so the commit must fail.
func TestCommitSyncsDirectoryLast(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	temp, err := dir.Create(-1)
	require.NoError(t, err)

	// The link points to its own directory, so link/link/link is the link itself.
	link := filepath.Join(root, "objects", "link")
	require.NoError(t, os.Symlink(".", link))
	err = temp.commitTo(filepath.Join(link, "link", "link"))
	require.Error(t, err, "the directory of path was not fsynced after the rename")

	info, err := os.Lstat(link)
	require.NoError(t, err, "commitTo removes the file at path: only the rename may replace it")
	require.True(t, info.Mode().IsRegular(), "the file was not renamed to path")
}

// TestSyncDir syncs a directory, and then a pipe, which cannot be synced.
func TestSyncDir(t *testing.T) {
	// Turn off the garbage collector, which would close forgotten files.
	gcPercent := debug.SetGCPercent(-1)
	defer debug.SetGCPercent(gcPercent)

	require.NoError(t, SyncDir(t.TempDir()))

	readEnd, writeEnd, err := os.Pipe()
	require.NoError(t, err)
	defer func() { require.NoError(t, readEnd.Close()) }()
	defer func() { require.NoError(t, writeEnd.Close()) }()

	pipePath := fmt.Sprint("/dev/fd/", readEnd.Fd())
	before := freeDescriptor(t)
	for range 10 {
		require.Error(t, SyncDir(pipePath), "SyncDir does not call Sync, or ignores its error")
	}
	require.Less(t, freeDescriptor(t), before+5, "SyncDir does not close the directory after Sync has failed")
}

func TestDirectoryInPlaceOfFile(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	require.NoError(t, os.Mkdir(filepath.Join(root, "objects", "directory"), 0o755))

	_, _, err := dir.Open("directory")
	require.ErrorIs(t, err, errNotFile)
	requireHas(t, dir, "directory", true)
}

// TestFIFOInPlaceOfFile checks that Open does not wait for somebody to write to the FIFO.
func TestFIFOInPlaceOfFile(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	require.NoError(t, syscall.Mkfifo(filepath.Join(root, "objects", "fifo"), 0o644))

	_, _, err := dir.Open("fifo")
	require.ErrorIs(t, err, errNotFile)

	require.NoError(t, dir.Quarantine("fifo"))
	requireHas(t, dir, "fifo", false)
}

// TestNoSpace checks that Save refuses a file that cannot fit before it writes anything.
func TestNoSpace(t *testing.T) {
	dir := openRoot(t, t.TempDir())
	free, err := dir.Free()
	require.NoError(t, err)

	tooLarge := 2*free + reserveBytes
	err = dir.Save("name", strings.NewReader("content"), tooLarge)
	require.ErrorIs(t, err, syscall.ENOSPC, "Save does not ask whether the disk has space for size bytes")
	requireHas(t, dir, "name", false)
}

// A truncated body must not be stored as complete, even if its error resembles io.EOF.
func TestBodyThatEndsTooEarly(t *testing.T) {
	dir := openRoot(t, t.TempDir())

	for _, readErr := range []error{io.ErrUnexpectedEOF, fmt.Errorf("read: %w", io.EOF)} {
		body := io.MultiReader(strings.NewReader("half of it"), iotest.ErrReader(readErr))
		err := save(dir, "name", body)
		require.ErrorIs(t, err, readErr, "Save treats a truncated body as complete")
		requireHas(t, dir, "name", false)
	}
}

// TestNothingIsVisibleBeforeTheEnd checks that a file is in temp/, and only there, while its body
// arrives.
func TestNothingIsVisibleBeforeTheEnd(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)

	body, sender := io.Pipe()
	saved := make(chan error, 1)
	go func() { saved <- save(dir, "name", body) }()

	_, err := io.WriteString(sender, "half of it") // returns when Save has read it
	require.NoError(t, err)
	requireHas(t, dir, "name", false)
	require.Empty(t, listDir(t, root, "objects"), "a file is in objects/ before its body has ended")
	require.Len(t, listDir(t, root, "temp"), 1, "the file is not in temp/ while its body arrives")

	require.NoError(t, sender.Close())
	require.NoError(t, <-saved)
	requireContent(t, dir, "name", "half of it")
}

func TestCommitDoesNotChangeWhatAReaderHasOpened(t *testing.T) {
	dir := openRoot(t, t.TempDir())
	require.NoError(t, save(dir, "name", strings.NewReader("before")))
	file, size, err := dir.Open("name")
	require.NoError(t, err)
	defer file.Close() // opened for reading

	require.NoError(t, save(dir, "name", strings.NewReader("and after")))

	content, err := io.ReadAll(file)
	require.NoError(t, err)
	require.Equal(t, "before", string(content))
	require.EqualValues(t, len("before"), size)
}

func TestSavesOfOneNameAtOnce(t *testing.T) {
	const size = 100_000
	root := t.TempDir()
	dir := openRoot(t, root)

	// Each writer fills its file with a byte of its own.
	var writers errgroup.Group
	for i := range 8 {
		content := bytes.Repeat([]byte{byte(i)}, size)
		writers.Go(func() error { return save(dir, "name", bytes.NewReader(content)) })
	}
	require.NoError(t, writers.Wait())

	file, _, err := dir.Open("name")
	require.NoError(t, err)
	defer file.Close() // opened for reading
	content, err := io.ReadAll(file)
	require.NoError(t, err)

	require.Equal(t, bytes.Repeat(content[:1], size), content, "the file is not the whole body of one writer")
	require.Equal(t, []string{"name"}, listDir(t, root, "objects"))
	require.Empty(t, listDir(t, root, "temp"))
}

func TestOpenRemovesWhatADeadProcessLeft(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	require.NoError(t, save(dir, "whole", strings.NewReader("content")))
	require.NoError(t, dir.Close())

	require.NoError(t, os.WriteFile(filepath.Join(root, "temp", "123"), []byte("half"), 0o600))
	require.NoError(t, os.Mkdir(filepath.Join(root, "temp", "directory"), 0o755))

	reopened := openRoot(t, root)
	require.Empty(t, listDir(t, root, "temp"))
	requireContent(t, reopened, "whole", "content")
}

func TestOnlyOneProcessOpensARoot(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	tempFile := filepath.Join(root, "temp", "being-written")
	require.NoError(t, os.WriteFile(tempFile, nil, 0o600))

	_, err := Open(root)
	require.ErrorIs(t, err, ErrInUse)
	require.ErrorContains(t, err, root)
	require.FileExists(t, tempFile, "a process without the lock has emptied temp/")

	require.NoError(t, dir.Close())
	openRoot(t, root)
}

func TestTempOnAnotherFileSystem(t *testing.T) {
	other, err := os.MkdirTemp("/dev/shm", "gostore-test-")
	if err != nil {
		t.Skip("there is no second file system: ", err)
	}
	defer func() { require.NoError(t, os.RemoveAll(other)) }()

	root := t.TempDir()
	if checkSameFileSystem(root, other) == nil {
		t.Skip("/dev/shm is on the file system of the temporary directory")
	}
	require.NoError(t, os.Symlink(other, filepath.Join(root, "objects")))

	for range 2 { // the first failure must release the lock
		_, err = Open(root)
		require.ErrorContains(t, err, root)
		require.ErrorContains(t, err, "are on different file systems: mount one at the store root instead")
	}
}

// Open empties temp/, but not the target if temp/ is a symbolic link.
func TestTempThatIsALink(t *testing.T) {
	root := t.TempDir()
	target := t.TempDir()
	require.NoError(t, os.Symlink(target, filepath.Join(root, "temp")))
	require.NoError(t, os.WriteFile(filepath.Join(target, "123"), nil, 0o600))

	dir := openRoot(t, root)
	require.Equal(t, []string{"123"}, listDir(t, target))

	require.NoError(t, save(dir, "name", strings.NewReader("content")))
	requireContent(t, dir, "name", "content")
}

// A regular file cannot be a root.
func TestRootThatCannotBe(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o644))

	_, err := Open(file)
	require.ErrorContains(t, err, "store root")
	require.NotErrorIs(t, err, ErrInUse)
}

// Without temp/, Save cannot create its temporary file.
func TestTempThatWasRemoved(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	require.NoError(t, os.Remove(filepath.Join(root, "temp")))

	require.ErrorIs(t, save(dir, "name", strings.NewReader("content")), fs.ErrNotExist)
	requireHas(t, dir, "name", false)
}

// openRoot opens a root, and closes it at the end of the test.
func openRoot(t *testing.T, root string) *Dir {
	t.Helper()
	dir, err := Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { _ = dir.Close() }) // fails if the test has closed it
	return dir
}

func requireContent(t *testing.T, dir *Dir, name, want string) {
	t.Helper()
	requireHas(t, dir, name, true)

	file, size, err := dir.Open(name)
	require.NoError(t, err)
	defer file.Close() // opened for reading

	content, err := io.ReadAll(file)
	require.NoError(t, err)
	require.True(t, want == string(content), "objects/%s has %d bytes, which differ from the %d that were stored",
		name, len(content), len(want))
	require.EqualValues(t, len(want), size)
}

func requireHas(t *testing.T, dir *Dir, name string, want bool) {
	t.Helper()
	has, err := dir.Has(name)
	require.NoError(t, err)

	if want {
		require.True(t, has, "objects/%s does not exist, although it was stored", name)
	} else {
		require.False(t, has, "objects/%s exists, although it was not stored completely", name)
	}
}

// listDir returns the sorted names in a directory.
func listDir(t *testing.T, pathElements ...string) []string {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(pathElements...))
	require.NoError(t, err)

	var names []string
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// A missing root must not look like an empty one, even if another root is in its place.
func TestRootIsGone(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	require.NoError(t, save(dir, "name", strings.NewReader("content")))

	require.NoError(t, os.Rename(root, root+".gone"))
	requireGone(t, dir)

	other := openRoot(t, root)
	require.NoError(t, other.Close())
	requireGone(t, dir)

	require.NoError(t, os.RemoveAll(root))
	require.NoError(t, os.Rename(root+".gone", root))
	requireContent(t, dir, "name", "content")
}

func requireGone(t *testing.T, dir *Dir) {
	t.Helper()
	_, _, err := dir.Open("name")
	require.ErrorIs(t, err, ErrGone)
	_, err = dir.Has("name")
	require.ErrorIs(t, err, ErrGone)
	_, err = dir.Create(-1)
	require.ErrorIs(t, err, ErrGone)
	require.ErrorIs(t, dir.Writable(), ErrGone)
	require.ErrorIs(t, dir.Write(filepath.Join(dir.objects, "small"), nil), ErrGone)
}

// TestReadyUsesTheLastProbe removes the root between two probes. If Ready notices that, it has
// asked the disk, and would hang with it.
func TestReadyUsesTheLastProbe(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)

	synctest.Test(t, func(t *testing.T) {
		disk := NewWatched(dir)
		go disk.Watch(t.Context(), slog.New(slog.DiscardHandler))
		synctest.Wait()

		require.NoError(t, os.Rename(root, root+".gone"))
		require.NoError(t, disk.Ready())

		time.Sleep(2 * probeInterval)
		require.ErrorIs(t, disk.Ready(), ErrGone)
	})
}

// TestFollow adds a file, removes the root and brings it back. Follow must report the first and the
// last, and nothing else. The test runs on a fake clock, so it sets the directory's modification
// time itself.
func TestFollow(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)

	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()

		var calls atomic.Int64
		touch(t, dir.objects)
		go NewWatched(dir).Follow(ctx, func() error {
			calls.Add(1)
			return nil
		})
		require.Positive(t, awaitCalls(t, &calls), "Follow does not call changed when it starts")
		require.Zero(t, awaitCalls(t, &calls))

		require.NoError(t, os.WriteFile(filepath.Join(dir.objects, "restored"), nil, 0o600))
		touch(t, dir.objects)
		require.Positive(t, awaitCalls(t, &calls))

		require.NoError(t, os.Rename(root, root+".gone"))
		require.Zero(t, awaitCalls(t, &calls))

		require.NoError(t, os.Rename(root+".gone", root))
		require.Positive(t, awaitCalls(t, &calls))
	})
}

// awaitCalls gives Follow time to notice a change. It returns the number of calls, resets it, and
// checks that no more calls follow.
func awaitCalls(t *testing.T, calls *atomic.Int64) int64 {
	t.Helper()
	time.Sleep(modTimeResolution + 2*probeInterval)
	count := calls.Swap(0)

	time.Sleep(time.Minute)
	require.Zero(t, calls.Load(), "Follow calls changed although nothing has changed")
	return count
}

// touch sets the modification time of path from the test's clock.
func touch(t *testing.T, path string) {
	t.Helper()
	now := time.Now()
	require.NoError(t, os.Chtimes(path, now, now))
}
