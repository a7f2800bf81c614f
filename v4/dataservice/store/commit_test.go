package store

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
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

	"gostore/common/files"
	"gostore/common/hash"
	"gostore/common/httpd"
)

func tempWith(t *testing.T, s *Store, content string) *files.Temp {
	temp, err := s.Create(-1)
	require.NoError(t, err)
	_, err = temp.Append(strings.NewReader(content))
	require.NoError(t, err)
	return temp
}

// TestCommitCounts commits a blob twice. Only the first commit writes a file.
func TestCommitCounts(t *testing.T) {
	s := open(t, t.TempDir())
	commit(t, s, nameOf("content"), "content")
	commit(t, s, nameOf("content"), "content")
	require.EqualValues(t, 1, s.counts.Written.Get(), "s.counts.Written does not count the files that Commit has stored")
}

// TestCommitThatFails commits a new blob while the process cannot open any more files, so the directory cannot be
// synced after the rename. Nothing may stay, or a retry would rely on a file that is not durable.
func TestCommitThatFails(t *testing.T) {
	root, name := t.TempDir(), nameOf("content")
	s := open(t, root)
	temp := tempWith(t, s, "content")
	var limit syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}))
	err := s.Commit(temp, name)
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
	require.ErrorIs(t, err, syscall.EMFILE, "Commit does not return the error of the disk")
	require.NoFileExists(t, filepath.Join(root, "objects", name), "a failed commit leaves its file: use CommitOrUndo")
	requireHas(t, s, name, false)
}

// TestFailedDiskConfirmsNothing commits a stored blob after the disk has failed. The file may be only in the cache.
func TestFailedDiskConfirmsNothing(t *testing.T) {
	root, name := t.TempDir(), nameOf("content")
	s := open(t, root)
	commit(t, s, name, "content")
	temp := tempWith(t, s, "content")
	_, err := temp.Append(iotest.ErrReader(syscall.EIO))
	require.Error(t, err)
	require.True(t, httpd.IsUnavailable(s.Commit(temp, name)),
		"Commit relies on a file although the disk has failed: return s.dir.Failure()")
	requireTempIsEmpty(t, root)
}

// TestCommitWaitsForLock stores a blob while it holds the lock of its name. A Commit of that name must wait, and then
// keep that file.
func TestCommitWaitsForLock(t *testing.T) {
	root, name := t.TempDir(), nameOf("content")
	s := open(t, root)
	first, second := tempWith(t, s, "content"), tempWith(t, s, "a second upload")
	unlock, done := s.lock(name), make(chan error, 1)
	go func() { done <- s.Commit(second, name) }()
	stacks := make([]byte, 1<<20)
	require.Eventually(t, func() bool {
		return len(done) > 0 || bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("(*Store).lock("))
	}, time.Minute, time.Millisecond)
	require.NoFileExists(t, filepath.Join(root, "objects", name), "Commit does not wait for s.lock(name)")
	require.NoError(t, first.Commit(name))
	s.add(name)
	unlock()
	require.NoError(t, <-done)
	content, err := os.ReadFile(filepath.Join(root, "objects", name))
	require.NoError(t, err)
	require.Equal(t, "content", string(content), "Commit looks for the blob before it has the lock")
}

// TestConcurrentCommits ends several uploads of one blob at the same time. All must find the file of the first.
func TestConcurrentCommits(t *testing.T) {
	root, name := t.TempDir(), nameOf("content")
	s := open(t, root)
	found, start := make([]fs.FileInfo, 8), make(chan struct{})
	var committing sync.WaitGroup
	for i := range found {
		temp := tempWith(t, s, "content")
		committing.Go(func() {
			<-start
			assert.NoError(t, s.Commit(temp, name))
			found[i], _ = os.Stat(filepath.Join(root, "objects", name)) // SameFile rejects nil
		})
	}
	close(start)
	committing.Wait()
	for _, info := range found {
		require.True(t, os.SameFile(found[0], info), "concurrent commits replace an intact file: hold the lock to the end")
	}
	requireTempIsEmpty(t, root)
}

// TestVerify checks each result of verify, that it changes nothing, and that it keeps neither the file open nor its
// content in memory.
func TestVerify(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // the collector closes forgotten files
	root, content := t.TempDir(), strings.Repeat("a", 1<<20)
	s := open(t, root)
	intact, corrupt := nameOf(content), nameOf("content")
	for name, content := range map[string]string{intact: content, corrupt: "c0ntent", "name": ""} {
		require.NoError(t, os.WriteFile(filepath.Join(root, "objects", name), []byte(content), 0o644))
	}
	require.ErrorIs(t, s.verify(nameOf("missing")), fs.ErrNotExist, "verify does not return the error of Open")
	err := s.verify("name")
	require.True(t, err != nil && !errors.Is(err, hash.ErrMismatch), "verify does not return the error of ParseHex")

	var before, after runtime.MemStats
	free := freeDescriptor(t)
	runtime.ReadMemStats(&before)
	for range 10 {
		require.NoError(t, s.verify(intact), "verify rejects an intact file")
		require.ErrorIs(t, s.verify(corrupt), hash.ErrMismatch, "verify does not report a corrupt file as ErrMismatch")
	}
	runtime.ReadMemStats(&after)
	require.Less(t, int(after.TotalAlloc-before.TotalAlloc), 5*len(content), "verify keeps the file in memory")
	require.Less(t, freeDescriptor(t), free+5, "verify does not always close the file")
}

// freeDescriptor returns the lowest file descriptor that is not in use.
func freeDescriptor(t *testing.T) int {
	f, err := os.Open(os.DevNull)
	require.NoError(t, err)
	defer f.Close() // opened for reading
	return int(f.Fd())
}
