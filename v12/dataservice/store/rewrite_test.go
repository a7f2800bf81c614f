package store

import (
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
	"gostore/common/httpd"
)

// putFunc stores a client's shard.
type putFunc func(s *Store, name, content string) error

// forEachRoute runs a test for each way in which a client's shard reaches the store.
func forEachRoute(t *testing.T, test func(t *testing.T, put putFunc)) {
	routes := map[string]putFunc{
		"small": func(s *Store, name, content string) error {
			_, err := s.Put(name, []byte(content))
			return err
		},
		"large": func(s *Store, name, content string) error {
			_, err := putLarge(s, name, content)
			return err
		},
		"streamed": putStreamed,
	}
	for route, put := range routes {
		t.Run(route, func(t *testing.T) { test(t, put) })
	}
}

func putStreamed(s *Store, name, content string) error {
	temp, err := s.Create(int64(len(content)), NoReserve)
	if err != nil {
		return err
	}

	var check rs.Precheck
	if _, err := s.Receive(temp, strings.NewReader(content), &check); err != nil {
		return err
	}

	_, err = s.CommitForClient(temp, name, &check)
	return err
}

// TestStoredShardIsWrittenAgain checks that a client's shard is written even if the store has it,
// and that a reader of the old file does not notice.
func TestStoredShardIsWrittenAgain(t *testing.T) {
	forEachRoute(t, func(t *testing.T, put putFunc) {
		root := t.TempDir()
		s := openStore(t, root)
		name, content := firstShard(t, "hello, world")
		require.NoError(t, put(s, name, content))

		reader, _, err := s.Open(name)
		require.NoError(t, err)
		defer reader.Close() // opened for reading
		require.NoError(t, put(s, name, content))

		before, err := reader.Stat()
		require.NoError(t, err)
		after, err := os.Stat(pathOf(root, name))
		require.NoError(t, err)
		require.False(t, os.SameFile(before, after), "a stored shard is not written, so its PUT is faster")
		require.EqualValues(t, 2, s.counts.Written.Get())

		read, err := io.ReadAll(reader)
		require.NoError(t, err)
		require.Equal(t, content, string(read), "the old file has changed under its reader")
		requireFile(t, content, pathOf(root, name))
		require.NoDirExists(t, filepath.Join(root, "quarantine"))
		requireTempIsEmpty(t, root)
	})
}

// TestRewritesDoNotWaitForEachOther holds the lock like a rewrite that waits for its disk. If the next
// one waited too, the whole store could take only one empty object for each fsync.
func TestRewritesDoNotWaitForEachOther(t *testing.T) {
	forEachRoute(t, func(t *testing.T, put putFunc) {
		s := openStore(t, t.TempDir())
		name, content := firstShard(t, "hello, world")
		commit(t, s, name, content)

		s.lockOf(name).RLock()
		defer s.lockOf(name).RUnlock()

		done := make(chan error, 1)
		go func() { done <- put(s, name, content) }()
		select {
		case err := <-done:
			require.NoError(t, err)
		case <-time.After(time.Minute):
			t.Fatal("the rewrite waits for the other one")
		}
	})
}

// TestStoredBlocksAreNotRead corrupts a block. A PUT must replace the file without noticing that,
// because reading it would take time.
func TestStoredBlocksAreNotRead(t *testing.T) {
	forEachRoute(t, func(t *testing.T, put putFunc) {
		root := t.TempDir()
		s := openStore(t, root)
		name, content := firstShard(t, "hello, world")
		corrupt := []byte(content)
		corrupt[rs.HeaderSize] ^= 1
		commit(t, s, name, string(corrupt))

		require.NoError(t, put(s, name, content))
		requireFile(t, content, pathOf(root, name))
		require.Zero(t, s.counts.Corrupt.Get(), "the old blocks were read")
	})
}

// TestDamagedShardHarmsNoFile sends every damaged form of a stored shard.
func TestDamagedShardHarmsNoFile(t *testing.T) {
	forEachRoute(t, func(t *testing.T, put putFunc) {
		root := t.TempDir()
		s := openStore(t, root)
		name, content := firstShard(t, "hello, world")
		commit(t, s, name, content)

		for _, damaged := range damagedCopies(content) {
			err := put(s, name, damaged)
			require.Error(t, err, "a damaged shard is accepted")
			require.Equal(t, http.StatusBadRequest, httpd.AsError(err).Status)
			requireFile(t, content, pathOf(root, name))
		}
		requireTempIsEmpty(t, root)
	})
}

// TestFullDiskRefusesStoredShard checks that the status of a PUT does not tell whether a full disk
// has the shard.
func TestFullDiskRefusesStoredShard(t *testing.T) {
	forEachRoute(t, func(t *testing.T, put putFunc) {
		root := t.TempDir()
		s := openStore(t, root)
		name, content := firstShard(t, "hello, world")
		commit(t, s, name, content)

		s.Reserve = math.MaxInt64
		require.ErrorIs(t, put(s, name, content), syscall.ENOSPC)
		requireFile(t, content, pathOf(root, name))
	})
}

// TestReplacedFileIsClosed checks that the blocks of a replaced file do not stay allocated.
func TestReplacedFileIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := t.TempDir()
		s := openStore(t, root)
		name, content := firstShard(t, "hello, world")
		commit(t, s, name, content)

		isOpen := func() bool {
			descriptors, _ := filepath.Glob("/proc/self/fd/*") // the pattern is valid
			for _, descriptor := range descriptors {
				path, _ := os.Readlink(descriptor) // it may be closed by now
				if strings.HasPrefix(path, pathOf(root, name)) {
					return true
				}
			}
			return false
		}

		require.NoError(t, putStreamed(s, name, content))
		time.Sleep(closeDelay)
		synctest.Wait()
		require.False(t, isOpen())
	})
}
