package store

import (
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
)

// TestPut stores a shard twice, refuses every damaged form of it, and replaces a damaged file.
func TestPut(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")
	file := pathOf(root, name)
	keep := func() {
		t.Helper()
		_, err := s.Put(name, []byte(content))
		require.NoError(t, err)
		requireHas(t, s, name, true)
	}
	keep()
	keep()
	require.NoError(t, os.Remove(file))
	keep()
	other, _ := firstShard(t, "another object")
	_, err := s.Put(other, []byte(content))
	require.Equal(t, http.StatusBadRequest, httpd.AsError(err).Status, "the shard of another name is not refused with a 400")
	requireHas(t, s, other, false)

	for at := range content {
		wrong := []byte(content)
		wrong[at] ^= 1
		_, err := s.Put(name, wrong)
		var e *httpd.Error
		require.ErrorAs(t, err, &e, "a damaged shard is not refused with a 400")
		require.Equal(t, http.StatusBadRequest, e.Status, "a damaged shard is not refused with a 400")

		require.NoError(t, os.WriteFile(file, wrong, 0o600))
		keep()
		now, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Equal(t, content, string(now), "a corrupt file is not replaced")
	}
	require.FileExists(t, filepath.Join(root, "quarantine", name), "a file with a corrupt table is not quarantined")
	entries, err := os.ReadDir(filepath.Join(root, "temp"))
	require.NoError(t, err)
	require.Empty(t, entries)
}

// TestFailedKeepIsReported checks that a shard is not acknowledged if any step of storing it fails.
func TestFailedKeepIsReported(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	keep := func(body string) error {
		name, content := firstShard(t, body)
		_, err := s.Put(name, []byte(content))
		return err
	}
	name, content := firstShard(t, "old")
	commit(t, s, name, content+"corrupt")
	require.NoError(t, os.WriteFile(filepath.Join(root, "quarantine"), nil, 0o600))
	require.Error(t, keep("old"), "Put returns no error, although it cannot replace a corrupt file")
	name, _ = firstShard(t, "new")
	require.NoError(t, os.MkdirAll(pathOf(root, name), 0o755))
	require.Error(t, keep("new"), "Put returns no error, although the file cannot get its name")
	require.False(t, s.isIndexed(name), "a shard is in the index, although it was not stored")
	require.EqualValues(t, 1, s.counts.Written.Get(), "s.counts.Written counts a shard that was not stored")
	require.NoError(t, os.RemoveAll(filepath.Join(root, "objects")))
	require.Error(t, keep("old"), "Put returns no error, although it cannot read the file that it has")
	require.Error(t, keep("new"), "Put returns no error, although it cannot create a file")
}

// TestPutProtects checks that Put protects a shard like a lease, even if the store already has it.
func TestPutProtects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openStore(t, t.TempDir())
		name, content := firstShard(t, "hello, world")
		for range 2 {
			time.Sleep(2 * time.Hour)
			age, err := s.Put(name, []byte(content))
			require.NoError(t, err)
			require.Equal(t, 30*time.Minute, age, "Put does not return half of the age, as Lease does")
			time.Sleep(time.Hour - time.Second)
			requireInUse(t, s, name, s.Clock())
		}
		time.Sleep(2 * time.Second)
		requireRemoved(t, s, name, s.Clock())
	})
}

// TestPutMixesNoEncodings checks that Put replaces a corrupt shard of another encoding, but not an intact one.
func TestPutMixesNoEncodings(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	text := strings.Repeat("hello, world", 100)
	name, packed := firstShard(t, text)
	_, raw := rawShard(t, text)
	_, err := s.Put(name, []byte(raw))
	require.NoError(t, err)
	_, err = s.Put(name, []byte(packed))
	require.ErrorIs(t, err, ErrOtherEncoding, "an intact shard of another encoding is replaced")
	file := pathOf(root, name)
	now, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, raw, string(now))
	require.NoError(t, os.WriteFile(file, []byte(raw[:len(raw)-1]+"x"), 0o600))
	_, err = s.Put(name, []byte(packed))
	require.NoError(t, err)
	now, err = os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, packed, string(now))
}

// TestPutAfterFailedDisk checks that a file on a disk that has failed does not count as durable.
func TestPutAfterFailedDisk(t *testing.T) {
	s := openStore(t, t.TempDir())
	name, content := firstShard(t, "hello, world")
	commit(t, s, name, content)
	temp := tempWith(t, s, "")
	_, err := temp.Append(iotest.ErrReader(syscall.EIO))
	require.Error(t, err)
	require.NoError(t, temp.Drop())
	_, err = s.Put(name, []byte(content))
	require.True(t, httpd.IsUnavailable(err), "Put acknowledges a file that it already has, although s.dir.Failure says that the disk has failed")
}

// TestPutWaitsForLock stores a shard while it holds the lock of its name. A Put of another encoding must wait, and then
// find that file.
func TestPutWaitsForLock(t *testing.T) {
	s, text := openStore(t, t.TempDir()), strings.Repeat("hello, world", 100)
	name, packed := firstShard(t, text)
	_, raw := rawShard(t, text)
	unlock, done := s.lock(name), make(chan error, 1)
	go func() { _, err := s.Put(name, []byte(raw)); done <- err }()
	stacks := make([]byte, 1<<20)
	require.Eventually(t, func() bool {
		return len(done) > 0 || strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "[sync.RWMutex.RLock")
	}, time.Minute, time.Millisecond)
	require.False(t, s.isIndexed(name), "Put does not wait for s.lock(name)")
	require.NoError(t, tempWith(t, s, packed).Commit(name))
	s.addToIndex(name)
	unlock()
	require.ErrorIs(t, <-done, ErrOtherEncoding, "Put looks for the shard before it has the lock")
}
