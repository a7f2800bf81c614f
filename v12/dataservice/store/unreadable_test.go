package store

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/files"
	"gostore/common/httpd"
)

// obstacles returns the things that can take the place of a directory. They stop root too.
func obstacles() map[string]func(path string) error {
	return map[string]func(string) error{
		"file":          func(path string) error { return os.WriteFile(path, nil, 0o644) },
		"FIFO":          func(path string) error { return syscall.Mkfifo(path, 0o644) },
		"dangling link": func(path string) error { return os.Symlink("nothing", path) },
		"looping link":  func(path string) error { return os.Symlink(path, path) },
	}
}

// breakDir puts an obstacle in the place of a directory, until undo is called.
func breakDir(t *testing.T, path string, obstacle func(string) error) (undo func()) {
	require.NoError(t, os.Rename(path, path+".away"))
	require.NoError(t, obstacle(path))

	return func() {
		require.NoError(t, os.Remove(path))
		require.NoError(t, os.Rename(path+".away", path))
	}
}

// listReadable returns the names, and in their order the partitions that were skipped.
func listReadable(t *testing.T, s *Store) []string {
	var lines []string
	add := func(line string) error {
		lines = append(lines, line)
		return nil
	}
	require.NoError(t, s.List("", ignoreProgress, add, add))
	return lines
}

func TestStartWithUnreadablePartitions(t *testing.T) {
	for kind, obstacle := range obstacles() {
		t.Run(kind, func(t *testing.T) {
			root := t.TempDir()
			for partition := range 4 {
				plant(t, pathOf(root, nameIn(partition, 0)), "")
			}
			plant(t, filepath.Join(root, "objects", nameIn(0, 1)), "") // it cannot move into 00
			undo := breakDir(t, filepath.Join(root, "objects", "00"), obstacle)
			breakDir(t, filepath.Join(root, "objects", "02"), obstacle)

			s := openStore(t, root)
			require.Equal(t, []string{"00", "02"}, s.Unreadable())
			require.Equal(t, []string{"00", nameIn(1, 0), "02", nameIn(3, 0)}, listReadable(t, s))
			require.ErrorIs(t, listAll(s, "", ignoreProgress, ignoreName), files.ErrUnreadable)
			require.NoError(t, s.dir.Writable(), "the whole disk counts as read-only")

			s.retry("00")
			require.Equal(t, []string{"00", "02"}, s.Unreadable())

			undo()
			require.NoError(t, os.Remove(filepath.Join(root, "objects", "02")))
			s.retry("00")
			s.retry("02")
			require.Empty(t, s.Unreadable())
			require.Equal(t, []string{nameIn(0, 0), nameIn(1, 0), nameIn(3, 0)}, listReadable(t, s))
		})
	}
}

// TestPartitionBreaks checks that each request gets a 503: the shard is neither gone nor corrupt.
func TestPartitionBreaks(t *testing.T) {
	for kind, obstacle := range obstacles() {
		t.Run(kind, func(t *testing.T) {
			root := t.TempDir()
			s := openStore(t, root)
			name, content := firstShard(t, "hello, world")
			commit(t, s, name, content)

			undo := breakDir(t, filepath.Dir(pathOf(root, name)), obstacle)
			_, _ = s.Has(name) // behind a dangling link, this drops the name from the index
			require.Equal(t, []string{name[:partitionLen]}, listReadable(t, s))

			_, putErr := s.Put(name, []byte(content))
			_, commitErr := s.Commit(tempWith(t, s, content), name)
			copyErr := s.PutIfAbsent(name, strings.NewReader(content), int64(len(content)))
			_, _, scrubErr := s.Scrub(t.Context(), name, 1e9)
			_, removeErr := s.Remove(name, s.Clock())
			for i, err := range []error{putErr, commitErr, copyErr, scrubErr, removeErr} {
				require.True(t, httpd.IsUnavailable(err), "request %d: %v", i, err)
			}

			otherName, otherContent := firstShard(t, "in another partition")
			commit(t, s, otherName, otherContent)

			undo()
			requireHas(t, s, name, true)
		})
	}
}

// A disk that is unmounted is down, not a disk with 256 bad directories.
func TestMissingDiskHasNoUnreadablePartitions(t *testing.T) {
	s, root := openUnread(t, "", nameIn(0, 0))
	require.NoError(t, os.Rename(root, root+".gone"))

	require.ErrorIs(t, s.Refresh("00"), files.ErrGone)
	require.Empty(t, s.Unreadable())
	require.NoError(t, os.Rename(root+".gone", root))
}

func TestUnreadableTempAndQuarantineAreRenamed(t *testing.T) {
	for kind, obstacle := range obstacles() {
		root := t.TempDir()
		require.NoError(t, obstacle(filepath.Join(root, "temp")))
		require.NoError(t, obstacle(filepath.Join(root, "quarantine")))
		name, content := firstShard(t, "hello, world")
		plant(t, pathOf(root, name), "corrupt")

		var log bytes.Buffer
		RenameUnreadable(root, slog.New(slog.NewTextHandler(&log, nil)))
		commit(t, openStore(t, root), name, content)
		requireFile(t, "corrupt", filepath.Join(root, "quarantine", name))

		RenameUnreadable(root, slog.New(slog.NewTextHandler(&log, nil)))
		require.Equal(t, 2, strings.Count(log.String(), "renamed"), kind)
	}
}
