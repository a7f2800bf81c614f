package store

import (
	"encoding/binary"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
	"gostore/common/files"
	"gostore/common/hash"
	"gostore/common/metrics"
)

func open(t *testing.T, root string) *Store {
	dir, err := files.Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dir.Close()) })
	s, err := Open(dir, time.Hour, metrics.New())
	require.NoError(t, err)
	return s
}

func pathOf(root, name string) string { return filepath.Join(root, "objects", name[:2], name) }

// plant writes a file without the store.
func plant(t *testing.T, path, content string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
}

// written returns a temporary file with this content.
func written(t *testing.T, s *Store, content string) *files.Temp {
	temp, err := s.Create(-1)
	require.NoError(t, err)
	_, err = temp.Append(strings.NewReader(content))
	require.NoError(t, err)
	return temp
}

// commit stores content as name and reports whether it is new.
func commit(t *testing.T, s *Store, name, content string) (isNew bool) {
	isNew, err := s.Commit(written(t, s, content), name)
	require.NoError(t, err)
	return isNew
}

func requireHas(t *testing.T, s *Store, name string, want bool) {
	t.Helper()
	has, err := s.Has(name)
	require.NoError(t, err)
	require.Equal(t, want, has, "the index says %t for the blob, instead of %t", has, want)
	f, _, err := s.Open(name)
	require.Equal(t, want, err == nil, "the file is there if the index says so: %v", err)
	if err == nil {
		require.NoError(t, f.Close())
		return
	}
	require.ErrorIs(t, err, fs.ErrNotExist)
}

// shard returns the name and the content of shard 0 of an object.
func shard(t testing.TB, body string) (name, content string) {
	return encodedBy(t, body, (*rs.Coder).Encode)
}

// rawShard returns the same shard as another encoder might have written it.
func rawShard(t *testing.T, body string) (name, content string) {
	return encodedBy(t, body, (*rs.Coder).EncodeParity)
}

func encodedBy(t testing.TB, body string, encode func(c *rs.Coder, s *rs.Stripe) error) (name, content string) {
	coder, err := rs.NewCoder()
	require.NoError(t, err)
	b := rs.NewBlob(int64(len(body)), hash.Of([]byte(body)))
	stripe := rs.NewStripe(b)
	stripe.Reset(0)
	copy(stripe.Data(), body)
	require.NoError(t, encode(coder, stripe))
	block, sum := stripe.Buffers(0)
	table := rs.NewTable(b)
	table.Add(stripe)
	return rs.Name(b.Hash(), 0), string(slices.Concat(b.Header(0), block, sum, table.Trailer(0)))
}

func requireFile(t *testing.T, want string, elem ...string) {
	t.Helper()
	path := filepath.Join(elem...)
	dir := filepath.Base(filepath.Dir(path))
	content, err := os.ReadFile(path)
	require.NoError(t, err, "the file is missing in %s/", dir)
	require.Equal(t, want, string(content), "the file in %s/ has %q instead of %q", dir, content, want)
}

func TestSameShardStays(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	name, content := shard(t, "hello, world")
	requireHas(t, s, name, false)
	require.True(t, commit(t, s, name, content))
	requireHas(t, s, name, true)
	before, err := os.Stat(pathOf(root, name))
	require.NoError(t, err)
	require.False(t, commit(t, s, name, content))
	after, err := os.Stat(pathOf(root, name))
	require.NoError(t, err)
	require.True(t, os.SameFile(before, after))
	require.NoDirExists(t, filepath.Join(root, "quarantine"))
	requireTempIsEmpty(t, root)
}

// TestCorruptShardIsReplaced damages every byte of a shard, and its length.
func TestCorruptShardIsReplaced(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	name, content := shard(t, "hello, world")
	commit(t, s, name, content)
	damages := []string{"", content[:10], content[:len(content)-1], content + "x"}
	for at := range content {
		damages = append(damages, content[:at]+string(content[at]^1)+content[at+1:])
	}
	for _, corrupt := range damages {
		require.NoError(t, os.WriteFile(pathOf(root, name), []byte(corrupt), 0o644))
		requireHas(t, s, name, true)
		require.True(t, commit(t, s, name, content))
		requireFile(t, content, pathOf(root, name))
		requireFile(t, corrupt, root, "quarantine", name)
	}
	requireTempIsEmpty(t, root)
}

// TestFailedCommitIsReported checks that a shard is not acknowledged if its file cannot be moved into place.
func TestFailedCommitIsReported(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	name, content := shard(t, "hello, world")
	temp := written(t, s, content)
	require.NoError(t, os.RemoveAll(filepath.Join(root, "temp")))
	_, err := s.Commit(temp, name)
	require.ErrorIs(t, err, fs.ErrNotExist)
	requireHas(t, s, name, false)
}

// TestLongShardIsCompared changes the last of many bytes.
func TestLongShardIsCompared(t *testing.T) {
	s := open(t, t.TempDir())
	name, content := shard(t, "hello, world")
	long := content + strings.Repeat("hello, world", 10_000)
	require.True(t, commit(t, s, name, long))
	require.False(t, commit(t, s, name, long))
	require.True(t, commit(t, s, name, long[:len(long)-1]+"!"))
}

// TestUnreadableShardIsReplaced replaces a shard with a directory.
func TestUnreadableShardIsReplaced(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	name, content := shard(t, "hello, world")
	commit(t, s, name, content)
	require.NoError(t, os.Remove(pathOf(root, name)))
	require.NoError(t, os.Mkdir(pathOf(root, name), 0o755))
	require.True(t, commit(t, s, name, content))
	requireFile(t, content, pathOf(root, name))
	require.DirExists(t, filepath.Join(root, "quarantine", name))
}

// TestShardOfAnotherEncodingIsReplaced commits a shard where an intact one in another encoding exists.
func TestShardOfAnotherEncodingIsReplaced(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	body := strings.Repeat("hello, world", 100)
	name, packed := shard(t, body)
	_, raw := rawShard(t, body)
	commit(t, s, name, raw)
	require.True(t, commit(t, s, name, packed))
	requireFile(t, packed, pathOf(root, name))
	requireFile(t, raw, root, "quarantine", name)
}

// TestOtherVersionIsRefused opens a store that has a shard of chapter 8 among broken ones. Nothing may change.
func TestOtherVersionIsRefused(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	name, content := shard(t, "hello, world")
	commit(t, s, name, content)
	dir := s.dir
	_, err := Open(dir, time.Hour, metrics.New())
	require.NoError(t, err)

	old := []byte(content)
	old[4] = 3
	binary.BigEndian.PutUint32(old[52:], crc32.Checksum(old[:52], crc32.MakeTable(crc32.Castagnoli)))
	objects := filepath.Join(root, "objects")
	other, _ := shard(t, "other")
	plant(t, pathOf(root, name), "broken")
	plant(t, pathOf(root, other), string(old))
	_, err = Open(dir, time.Hour, metrics.New())
	require.ErrorIs(t, err, rs.ErrVersion, "in a partition")
	require.NoError(t, os.Rename(pathOf(root, other), filepath.Join(objects, other)))
	_, err = Open(dir, time.Hour, metrics.New())
	require.ErrorIs(t, err, rs.ErrVersion)
	require.ErrorContains(t, err, "of version 4: another version, 3")
	requireFile(t, string(old), objects, other)

	old[4] = 4 // now its checksum is wrong
	require.NoError(t, os.WriteFile(filepath.Join(objects, other), old, 0o644))
	_, err = Open(dir, time.Hour, metrics.New())
	require.NoError(t, err)
}

func requireTempIsEmpty(t *testing.T, root string) {
	t.Helper()
	left, err := os.ReadDir(filepath.Join(root, "temp"))
	require.NoError(t, err)
	require.Empty(t, left, "a file is left in temp/")
}

// TestRemovedFileIsForgotten deletes a file outside the store. The store must notice, and accept the file again.
func TestRemovedFileIsForgotten(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	name, content := shard(t, "hello, world")
	commit(t, s, name, content)
	file := pathOf(root, name)
	require.NoError(t, os.Remove(file))
	there, err := s.Has(name)
	require.NoError(t, err)
	require.False(t, there)
	requireForgotten(t, s, name)
	commit(t, s, name, content)
	requireHas(t, s, name, true)
	require.NoError(t, os.Remove(file))
	require.True(t, commit(t, s, name, content), "though the index says that it is there")
	requireFile(t, content, file)
}

func TestOpenFindsWhatIsThere(t *testing.T) {
	root := t.TempDir()
	name, content := shard(t, "in a partition")
	plant(t, pathOf(root, name), content)
	flat, content := shard(t, "not in a partition")
	plant(t, filepath.Join(root, "objects", flat), content)
	missing, _ := shard(t, "missing")
	s := open(t, root)
	requireHas(t, s, name, true)
	requireHas(t, s, flat, true)
	requireFile(t, content, pathOf(root, flat))
	requireHas(t, s, missing, false)
}

func TestOpenReportsWhatStopsTheList(t *testing.T) {
	root := t.TempDir()
	dir, err := files.Open(root)
	require.NoError(t, err)
	defer dir.Close() // used by this test only
	require.NoError(t, os.RemoveAll(filepath.Join(root, "objects")))
	_, err = Open(dir, time.Hour, metrics.New())
	require.ErrorIs(t, err, files.ErrGone)
}

// BenchmarkOpen opens a store with a million files. They are links to a few, because links are created faster.
func BenchmarkOpen(b *testing.B) {
	const n, linksMost = 1_000_000, 60_000 // some file systems allow only 65,000 links to a file
	root := b.TempDir()
	first := ""
	_, content := shard(b, "hello, world")
	for i := range n {
		name := pathOf(root, rs.Name(hash.Of(binary.AppendVarint(nil, int64(i))), 0))
		require.NoError(b, os.MkdirAll(filepath.Dir(name), 0o755))
		if i%linksMost == 0 {
			first = name
			require.NoError(b, os.WriteFile(name, []byte(content), 0o644))
			continue
		}
		require.NoError(b, os.Link(first, name))
	}
	dir, err := files.Open(root)
	require.NoError(b, err)
	defer dir.Close() // used by this benchmark only
	var before, after runtime.MemStats
	for b.Loop() {
		runtime.GC()
		runtime.ReadMemStats(&before)
		s, err := Open(dir, time.Hour, metrics.New())
		require.NoError(b, err)
		runtime.GC()
		runtime.ReadMemStats(&after)
		require.Len(b, s.index, n)
	}
	b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/(1<<20), "MiB")
}

// TestWhatComesBackIsFound checks that Refresh finds a file that was created outside the store, and one that was
// missing for a while.
func TestWhatComesBackIsFound(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	old, content := shard(t, "old")
	restored, _ := shard(t, "restored")
	commit(t, s, old, content)
	require.NoError(t, os.Rename(pathOf(root, old), filepath.Join(root, old)))
	requireForgotten(t, s, old)
	require.NoError(t, os.Rename(filepath.Join(root, old), pathOf(root, old)))
	plant(t, pathOf(root, restored), "restored")
	require.NoError(t, s.Refresh(old[:2]))
	require.NoError(t, s.Refresh(restored[:2]))
	requireHas(t, s, old, true)
	requireHas(t, s, restored, true)
}

func requireForgotten(t *testing.T, s *Store, name string) {
	t.Helper()
	_, _, err := s.Open(name)
	require.ErrorIs(t, err, fs.ErrNotExist)
	requireHas(t, s, name, false)
}

// TestRootIsGone checks that a store acknowledges nothing and forgets nothing while its root is gone.
func TestRootIsGone(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	name, content := shard(t, "hello, world")
	commit(t, s, name, content)
	temp := written(t, s, content)
	require.NoError(t, os.Rename(root, root+".gone"))
	_, err := s.Commit(temp, name)
	require.ErrorIs(t, err, files.ErrGone)
	_, err = s.Has(name)
	require.ErrorIs(t, err, files.ErrGone)
	_, _, err = s.Open(name)
	require.ErrorIs(t, err, files.ErrGone)
	require.NoError(t, os.Rename(root+".gone", root))
	requireHas(t, s, name, true)
}
