package store

import (
	"bytes"
	"io/fs"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/common/httpd"
)

// TestCommitCounts commits a blob twice. Only the first commit writes a file.
func TestCommitCounts(t *testing.T) {
	s := openStore(t, t.TempDir())

	commit(t, s, nameOf("content"), "content")
	commit(t, s, nameOf("content"), "content")
	require.EqualValues(t, 1, s.counts.Written.Get(),
		"s.counts.Written does not count the files that Commit has stored")
}

// TestFailedCommitIsReported commits a new blob while the process cannot open any more files, so
// the directory cannot be synced after the rename. Nothing may stay, or a retry would rely on a
// file that is not durable.
func TestFailedCommitIsReported(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name := nameOf("content")
	temp := tempWith(t, s, "content")

	err := commitWithoutDescriptors(t, s, temp, name)
	require.ErrorIs(t, err, syscall.EMFILE, "Commit does not return the error of the disk")
	require.NoFileExists(t, pathOf(root, name), "a failed commit leaves its file: use CommitOrUndo")
	require.Zero(t, s.counts.Written.Get(), "s.counts.Written counts a commit that has failed")
	requireHas(t, s, name, false)
}

// TestFailedDiskConfirmsNothing commits a stored blob after the disk has failed. The file may be
// only in the cache.
func TestFailedDiskConfirmsNothing(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name := nameOf("content")
	commit(t, s, name, "content")

	// An I/O error marks the disk as failed.
	temp := tempWith(t, s, "content")
	_, err := temp.Append(iotest.ErrReader(syscall.EIO))
	require.Error(t, err)

	err = s.Commit(temp, name)
	require.True(t, httpd.IsUnavailable(err),
		"Commit relies on a file although the disk has failed: return s.dir.Failure()")
	requireTempIsEmpty(t, root)
}

// TestCommitWaitsForLock stores a blob while it holds the lock of its name. A Commit of that name
// must wait, and then keep that file.
func TestCommitWaitsForLock(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name := nameOf("content")
	first := tempWith(t, s, "content")
	second := tempWith(t, s, "a second upload")

	unlock := s.lock(name)
	done := make(chan error, 1)
	go func() { done <- s.Commit(second, name) }()

	isDoneOrWaiting := func() bool { return len(done) > 0 || isWaitingForLock() }
	require.Eventually(t, isDoneOrWaiting, time.Minute, time.Millisecond)
	require.NoFileExists(t, pathOf(root, name), "Commit does not wait for s.lock(name)")

	require.NoError(t, first.Commit(name))
	s.addToIndex(name)
	unlock()
	require.NoError(t, <-done)

	content, err := os.ReadFile(pathOf(root, name))
	require.NoError(t, err)
	require.Equal(t, "content", string(content), "Commit looks for the blob before it has the lock")
}

// isWaitingForLock reports whether any goroutine is inside Store.lock.
func isWaitingForLock() bool {
	stacks := make([]byte, 1<<20)
	n := runtime.Stack(stacks, true)
	return bytes.Contains(stacks[:n], []byte("(*Store).lock("))
}

// TestConcurrentCommits ends several uploads of one blob at the same time. All must find the file
// of the first.
func TestConcurrentCommits(t *testing.T) {
	const uploads = 8
	root := t.TempDir()
	s := openStore(t, root)
	name := nameOf("content")

	found := make([]fs.FileInfo, uploads)
	start := make(chan struct{})
	var commits sync.WaitGroup
	for i := range uploads {
		temp := tempWith(t, s, "content")
		commits.Go(func() {
			<-start
			assert.NoError(t, s.Commit(temp, name))
			found[i], _ = os.Stat(pathOf(root, name)) // after an error, SameFile fails below
		})
	}
	close(start)
	commits.Wait()

	for _, info := range found {
		require.True(t, os.SameFile(found[0], info),
			"concurrent commits replace an intact file: hold the lock to the end")
	}
	requireTempIsEmpty(t, root)
}

// TestVerify checks each result of verify, that it changes nothing, and that it keeps neither the
// file open nor its content in memory.
func TestVerify(t *testing.T) {
	oldPercent := debug.SetGCPercent(-1) // the garbage collector would close forgotten files
	defer debug.SetGCPercent(oldPercent)

	root := t.TempDir()
	s := openStore(t, root)
	content := strings.Repeat("a", 1<<20)
	intact := nameOf(content)
	corrupt := nameOf("content")
	plant(t, pathOf(root, intact), content)
	plant(t, pathOf(root, corrupt), "c0ntent")
	plant(t, pathOf(root, "no-hash"), "")

	err := s.verify(nameOf("missing"))
	require.ErrorIs(t, err, fs.ErrNotExist, "verify does not return the error of Open")

	err = s.verify("no-hash")
	require.Error(t, err, "verify accepts a name that is not a hash")
	require.NotErrorIs(t, err, hash.ErrMismatch, "verify does not return the error of ParseHex")

	const rounds = 10
	var before, after runtime.MemStats
	descriptorBefore := freeDescriptor(t)
	runtime.ReadMemStats(&before)
	for range rounds {
		require.NoError(t, s.verify(intact), "verify rejects an intact file")
		require.ErrorIs(t, s.verify(corrupt), hash.ErrMismatch, "verify does not report a corrupt file as ErrMismatch")
	}
	runtime.ReadMemStats(&after)

	allocated := int(after.TotalAlloc - before.TotalAlloc)
	require.Less(t, allocated, rounds*len(content)/2, "verify keeps the file in memory")
	leftOpen := freeDescriptor(t) - descriptorBefore
	require.Less(t, leftOpen, rounds/2, "verify does not always close the file")
}

// freeDescriptor returns the lowest file descriptor that is not in use.
func freeDescriptor(t *testing.T) int {
	file, err := os.Open(os.DevNull)
	require.NoError(t, err)
	defer file.Close() // opened for reading

	return int(file.Fd())
}
