package store

import (
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
	"gostore/common/files"
)

func ignoreProgress() error { return nil }

func ignoreName(string) error { return nil }

// listAll is like Store.List, but fails at an unreadable partition.
func listAll(s *Store, after string, progress func() error, do func(string) error) error {
	return s.List(after, progress, do, func(string) error { return files.ErrUnreadable })
}

// openUnread opens a store whose disk has files with these names, and returns its root too.
func openUnread(t *testing.T, content string, names ...string) (*Store, string) {
	root := t.TempDir()
	for _, name := range names {
		plant(t, pathOf(root, name), content)
	}

	s := openStore(t, root)
	require.Zero(t, s.numFiles(), "Open reads the names, so a large disk starts late")
	return s, root
}

func recordLog(s *Store) *strings.Builder {
	var log strings.Builder
	s.Log = slog.New(slog.NewTextHandler(&log, nil))
	return &log
}

func TestUnreadShardIsFound(t *testing.T) {
	s, _ := openUnread(t, "", nameIn(0, 0), nameIn(1, 0))
	require.NoError(t, s.Refresh("00"))

	requireHas(t, s, nameIn(1, 0), true)
	requireHas(t, s, nameIn(1, 1), false)
}

// If Put replaced the shard, it could no longer be decoded together with the other five.
func TestUnreadShardKeepsItsEncoding(t *testing.T) {
	body := strings.Repeat("hello, world", 100)
	name, compressed := firstShard(t, body)
	_, raw := rawShard(t, body)
	s, root := openUnread(t, raw, name)

	_, err := s.Put(name, []byte(compressed))
	require.ErrorIs(t, err, ErrOtherEncoding)
	requireFile(t, raw, pathOf(root, name))
}

func TestPutIntoUnreadPartitionReportsNoDamage(t *testing.T) {
	name, content := firstShard(t, "hello, world")
	s, _ := openUnread(t, "", name[:hexHashLen]+".1")
	log := recordLog(s)

	_, err := s.Put(name, []byte(content))
	require.NoError(t, err)
	requireHas(t, s, name, true)
	require.Empty(t, log.String())
}

// Without its lease, the collector could remove a shard that a new version needs.
func TestUnreadShardIsLeased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		name := nameIn(0, 0)
		s, root := openUnread(t, "", name)
		plant(t, filepath.Join(root, "outside.0"), "")
		time.Sleep(2 * time.Hour) // the start no longer protects it

		leased, _ := s.LeaseAll([]string{name[:hexHashLen], nameIn(0, 1), "00/../../../outside"})
		require.Equal(t, []string{name}, leased)
		requireInUse(t, s, name, s.Clock())
	})
}

func TestReadPartitionsAnswerFromMemory(t *testing.T) {
	s, _ := openUnread(t, "", nameIn(0, 0), nameIn(1, 0), nameIn(1, 1))
	log := recordLog(s)

	require.NoError(t, s.Refresh("00"))
	require.False(t, s.mayHave(nameIn(0, 9)))
	require.Empty(t, log.String())

	requireList(t, s, []string{nameIn(1, 1)}, nameIn(1, 0))
	require.False(t, s.mayHave(nameIn(1, 9)))
	requireHas(t, s, nameIn(1, 0), true) // although the list began after it
	require.Contains(t, log.String(), `"all partitions are read" shards=3`)
}

// A look at each file would take a day for ten million. Here it would fail: the link is a loop.
func TestFirstReadLooksAtNoFile(t *testing.T) {
	s, root := openUnread(t, "", nameIn(0, 0))
	loop := pathOf(root, nameIn(0, 1))
	require.NoError(t, os.Symlink(loop, loop))

	require.NoError(t, s.Refresh("00"))
}

// TestChangesDuringFirstRead changes a partition after the directory has returned its names.
func TestChangesDuringFirstRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		added, content := firstShard(t, "hello, world")
		old := []string{added[:hexHashLen] + ".1", added[:hexHashLen] + ".2"}
		s, _ := openUnread(t, "", old...)
		time.Sleep(2 * time.Hour)

		err := s.readPartition(added[:partitionLen], func(string) error {
			for _, name := range old {
				_, _ = s.Remove(name, s.Clock()) // the second call finds nothing
			}
			_, err := s.Put(added, []byte(content))
			return err
		})
		require.NoError(t, err)

		leased, _ := s.LeaseAll([]string{added[:hexHashLen]})
		require.Equal(t, []string{added}, leased)
		requireHas(t, s, old[0], false)
		requireHas(t, s, old[1], false)
		require.Equal(t, 1, s.numFiles())
	})
}

// A directory may return the name of a commit that is undone a moment later.
func TestUndoneCommitIsNotIndexed(t *testing.T) {
	s, _ := openUnread(t, "", nameIn(0, 0))
	s.uses.record(nameIn(0, 1))

	require.NoError(t, s.indexListed(nameIn(0, 1)))
	require.Zero(t, s.numFiles())
}

func TestInterruptedReadLeavesPartitionUnread(t *testing.T) {
	s, _ := openUnread(t, "", nameIn(0, 0), nameIn(0, 1))

	readerLeft := func() error { return fs.ErrClosed }
	require.ErrorIs(t, listAll(s, "", readerLeft, ignoreName), fs.ErrClosed)
	require.Equal(t, 1, s.numFiles(), "List shows no progress until it has read the whole partition")

	requireHas(t, s, nameIn(0, 0), true)
	requireHas(t, s, nameIn(0, 1), true)
}

func TestUnreadablePartitionIsNotEmpty(t *testing.T) {
	s, root := openUnread(t, "", nameIn(0, 0))
	log := recordLog(s)
	partition := filepath.Join(root, "objects", "00")
	require.NoError(t, os.Rename(partition, partition+".away"))
	plant(t, partition, "not a directory")

	require.Error(t, s.Refresh("00"))
	require.Error(t, s.Refresh("00"))
	require.Equal(t, 1, strings.Count(log.String(), "cannot read a partition"))
	_, err := s.Has(nameIn(0, 0))
	require.Error(t, err)

	require.NoError(t, os.Remove(partition))
	require.NoError(t, os.Rename(partition+".away", partition))
	requireHas(t, s, nameIn(0, 0), true)
}

// The check of the format must not read the whole disk. Here it would fail: 02 does not exist.
func TestVersionCheckEndsEarly(t *testing.T) {
	_, content := firstShard(t, "hello, world")
	s, root := openUnread(t, content, nameIn(0, 0))
	require.NoError(t, s.checkVersionIn([]string{"00", "02"}, time.Hour))

	plant(t, pathOf(root, nameIn(1, 0)), strings.Repeat("?", rs.HeaderSize))
	require.ErrorIs(t, s.checkVersionIn([]string{"01", "02"}, time.Hour), fs.ErrNotExist)
	require.NoError(t, s.checkVersionIn([]string{"01", "02"}, 0))

	require.NoError(t, os.Remove(pathOf(root, nameIn(1, 0))))
	require.NoError(t, s.checkVersionIn([]string{"01", "02"}, 0))
}
