package store

import (
	"bytes"
	"io/fs"
	"os"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
)

// TestCommitCounts commits a shard twice. Only the first commit writes a file.
func TestCommitCounts(t *testing.T) {
	s := openStore(t, t.TempDir())
	name, content := firstShard(t, "hello, world")

	commit(t, s, name, content)
	commit(t, s, name, content)
	require.EqualValues(t, 1, s.counts.Written.Get(),
		"s.counts.Written does not count the files that Commit has stored")
}

// TestFailedDiskConfirmsNothing commits a stored shard after the disk has failed. The file may be
// only in the cache.
func TestFailedDiskConfirmsNothing(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")
	commit(t, s, name, content)

	// An I/O error marks the disk as failed.
	temp := tempWith(t, s, content)
	_, err := temp.Append(iotest.ErrReader(syscall.EIO))
	require.Error(t, err)

	_, err = s.Commit(temp, name)
	require.True(t, httpd.IsUnavailable(err),
		"Commit relies on a file although the disk has failed: return s.dir.Failure()")
	requireTempIsEmpty(t, root)
}

// TestCommitWaitsForLock stores a shard while it holds the lock of its name. A Commit of that name
// must wait, and then keep that file.
func TestCommitWaitsForLock(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")
	first := tempWith(t, s, content)
	second := tempWith(t, s, content)

	unlock := s.lock(name)
	done := make(chan error, 1)
	go func() {
		_, err := s.Commit(second, name)
		done <- err
	}()

	isDoneOrWaiting := func() bool { return len(done) > 0 || isWaitingForLock() }
	require.Eventually(t, isDoneOrWaiting, time.Minute, time.Millisecond)
	require.NoFileExists(t, pathOf(root, name), "Commit does not wait for s.lock(name)")

	require.NoError(t, first.Commit(name))
	s.addToIndex(name)
	unlock()
	require.NoError(t, <-done)

	require.Zero(t, s.counts.Written.Get(), "Commit looks for the shard before it has the lock")
}

// isWaitingForLock reports whether any goroutine is inside Store.lock.
func isWaitingForLock() bool {
	stacks := make([]byte, 1<<20)
	n := runtime.Stack(stacks, true)
	return bytes.Contains(stacks[:n], []byte("(*Store).lock("))
}

// TestConcurrentCommits ends several uploads of one shard at the same time. All must find the file
// of the first.
func TestConcurrentCommits(t *testing.T) {
	const uploads = 8
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")

	found := make([]fs.FileInfo, uploads)
	start := make(chan struct{})
	var commits sync.WaitGroup
	for i := range uploads {
		temp := tempWith(t, s, content)
		commits.Go(func() {
			<-start
			_, err := s.Commit(temp, name)
			assert.NoError(t, err)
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
