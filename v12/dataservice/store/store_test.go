package store

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
	"gostore/common/files"
	"gostore/common/hash"
	"gostore/common/metrics"
)

func openStore(t *testing.T, root string) *Store {
	dir, err := files.Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dir.Close()) })

	s, err := Open(dir, time.Hour, metrics.New())
	require.NoError(t, err)
	return s
}

// pathOf returns where the store in root has the file called name.
func pathOf(root, name string) string {
	return filepath.Join(root, "objects", name[:partitionLen], name)
}

// plant writes a file without the store.
func plant(t *testing.T, path, content string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
}

// tempWith returns a temporary file with this content.
func tempWith(t *testing.T, s *Store, content string) *files.Temp {
	temp, err := s.Create(-1, NoReserve) // the size is unknown
	require.NoError(t, err)

	_, err = temp.Append(strings.NewReader(content))
	require.NoError(t, err)
	return temp
}

// commit stores content as name and reports whether it is new.
func commit(t *testing.T, s *Store, name, content string) bool {
	temp := tempWith(t, s, content)
	isNew, err := s.Commit(temp, name)
	require.NoError(t, err)
	return isNew
}

// firstShard returns the name and the content of shard 0 of an object.
func firstShard(t testing.TB, body string) (name, content string) {
	return encodedBy(t, body, (*rs.Coder).Encode)
}

// rawShard returns the same shard as another encoder might have written it.
func rawShard(t *testing.T, body string) (name, content string) {
	return encodedBy(t, body, (*rs.Coder).EncodeParity)
}

func encodedBy(t testing.TB, body string, encode func(*rs.Coder, *rs.Stripe) error) (name, content string) {
	coder, err := rs.NewCoder()
	require.NoError(t, err)

	blob := rs.NewBlob(int64(len(body)), hash.Of([]byte(body)))
	stripe := rs.NewStripe(blob)
	stripe.Reset(0)
	copy(stripe.Data(), body)
	require.NoError(t, encode(coder, stripe))

	table := rs.NewTable(blob)
	table.Add(stripe)

	block, checksum := stripe.Buffers(0)
	file := slices.Concat(blob.Header(0), block, checksum, table.Trailer(0))
	return rs.Name(blob.Hash(), 0), string(file)
}

// requireHas checks that the index and the disk both have a file, or that neither has it.
func requireHas(t *testing.T, s *Store, name string, want bool) {
	t.Helper()

	has, err := s.Has(name)
	require.NoError(t, err)
	require.Equal(t, want, has, "the index says %t for the blob, instead of %t", has, want)

	file, _, err := s.Open(name)
	if !want {
		require.ErrorIs(t, err, fs.ErrNotExist, "a file is on the disk, but not in the index")
		return
	}
	require.NoError(t, err, "a file is in the index, but cannot be opened")
	require.NoError(t, file.Close())
}

// requireForgotten opens a missing file, and checks that the store then drops it from its index.
func requireForgotten(t *testing.T, s *Store, name string) {
	t.Helper()

	_, _, err := s.Open(name)
	require.ErrorIs(t, err, fs.ErrNotExist)
	requireHas(t, s, name, false)
}

// requireFile checks the content of a file.
func requireFile(t *testing.T, want string, pathElements ...string) {
	t.Helper()

	path := filepath.Join(pathElements...)
	dir := filepath.Base(filepath.Dir(path))

	content, err := os.ReadFile(path)
	require.NoError(t, err, "the file is missing in %s/", dir)
	require.Equal(t, want, string(content), "the file in %s/ has %q instead of %q", dir, content, want)
}

func requireTempIsEmpty(t *testing.T, root string) {
	t.Helper()

	left, err := os.ReadDir(filepath.Join(root, "temp"))
	require.NoError(t, err)
	require.Empty(t, left, "a file is left in temp/")
}

// TestSameShardStays commits a shard twice. The first file must stay, and the second must be
// dropped.
func TestSameShardStays(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")
	requireHas(t, s, name, false)

	isNew := commit(t, s, name, content)
	require.True(t, isNew, "the first commit does not count as new")
	requireHas(t, s, name, true)
	before, err := os.Stat(pathOf(root, name))
	require.NoError(t, err)

	isNew = commit(t, s, name, content)
	require.False(t, isNew, "the same bytes count as new")
	after, err := os.Stat(pathOf(root, name))
	require.NoError(t, err)

	require.True(t, os.SameFile(before, after), "an intact file is replaced")
	require.NoDirExists(t, filepath.Join(root, "quarantine"))
	requireTempIsEmpty(t, root)
}

// TestCorruptShardIsReplaced damages every byte of a shard, and its length.
func TestCorruptShardIsReplaced(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")
	commit(t, s, name, content)

	for _, corrupt := range damagedCopies(content) {
		plant(t, pathOf(root, name), corrupt)
		requireHas(t, s, name, true)

		isNew := commit(t, s, name, content)
		require.True(t, isNew, "a corrupt file is taken for the same shard")
		requireFile(t, content, pathOf(root, name))
		requireFile(t, corrupt, root, "quarantine", name)
	}
	requireTempIsEmpty(t, root)
}

// damagedCopies returns copies of content that are too short or too long, and for each byte a copy
// in which that byte is wrong.
func damagedCopies(content string) []string {
	copies := []string{"", content[:10], content[:len(content)-1], content + "x"}
	for i := range len(content) {
		damaged := []byte(content)
		damaged[i] ^= 1
		copies = append(copies, string(damaged))
	}
	return copies
}

// TestFailedCommitIsReported checks that a shard is not acknowledged if its file cannot be moved
// into place.
func TestFailedCommitIsReported(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")
	temp := tempWith(t, s, content)
	require.NoError(t, os.RemoveAll(filepath.Join(root, "temp")))

	_, err := s.Commit(temp, name)
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.Zero(t, s.counts.Written.Get(), "s.counts.Written counts a commit that has failed")
	requireHas(t, s, name, false)
}

// TestLongShardIsCompared changes the last of many bytes.
func TestLongShardIsCompared(t *testing.T) {
	s := openStore(t, t.TempDir())
	name, content := firstShard(t, "hello, world")
	long := content + strings.Repeat("hello, world", 10_000)

	isNew := commit(t, s, name, long)
	require.True(t, isNew, "the first commit does not count as new")

	isNew = commit(t, s, name, long)
	require.False(t, isNew, "the same bytes count as new")

	changed := long[:len(long)-1] + "!"
	isNew = commit(t, s, name, changed)
	require.True(t, isNew, "Commit does not compare the last byte")
}

// TestUnreadableShardIsReplaced replaces a shard with a directory.
func TestUnreadableShardIsReplaced(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")
	commit(t, s, name, content)

	require.NoError(t, os.Remove(pathOf(root, name)))
	require.NoError(t, os.Mkdir(pathOf(root, name), 0o755))

	isNew := commit(t, s, name, content)
	require.True(t, isNew, "an unreadable file is taken for the same shard")
	requireFile(t, content, pathOf(root, name))
	require.DirExists(t, filepath.Join(root, "quarantine", name))
}

// TestShardOfAnotherEncodingIsReplaced commits a shard where an intact one in another encoding
// exists.
func TestShardOfAnotherEncodingIsReplaced(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	body := strings.Repeat("hello, world", 100)
	name, compressed := firstShard(t, body)
	_, raw := rawShard(t, body)
	commit(t, s, name, raw)

	isNew := commit(t, s, name, compressed)
	require.True(t, isNew, "another encoding is taken for the same shard")
	requireFile(t, compressed, pathOf(root, name))
	requireFile(t, raw, root, "quarantine", name)
}

// TestOtherVersionIsRefused opens a store that has a shard in another chapter's format among broken
// ones. Nothing may change.
func TestOtherVersionIsRefused(t *testing.T) {
	const (
		ourVersion   = 4
		otherVersion = 3 // of chapter 8

		versionOffset  = 4 // in the header
		checksumOffset = 52
	)

	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")
	commit(t, s, name, content)

	dir := s.dir
	_, err := Open(dir, time.Hour, metrics.New())
	require.NoError(t, err)

	otherContent := []byte(content)
	otherContent[versionOffset] = otherVersion
	checksum := crc32.Checksum(otherContent[:checksumOffset], crc32.MakeTable(crc32.Castagnoli))
	binary.BigEndian.PutUint32(otherContent[checksumOffset:], checksum)

	otherName, _ := firstShard(t, "other")
	otherPath := pathOf(root, otherName)
	plant(t, otherPath, string(otherContent))
	plant(t, pathOf(root, name), "broken")

	_, err = Open(dir, time.Hour, metrics.New())
	require.ErrorIs(t, err, rs.ErrVersion, "Open does not check the files in partitions")

	otherPath = filepath.Join(root, "objects", otherName) // outside the partitions
	require.NoError(t, os.Rename(pathOf(root, otherName), otherPath))

	_, err = Open(dir, time.Hour, metrics.New())
	require.ErrorIs(t, err, rs.ErrVersion)
	require.ErrorContains(t, err, fmt.Sprintf("of version %d: another version, %d", ourVersion, otherVersion))
	requireFile(t, string(otherContent), otherPath)

	otherContent[versionOffset] = ourVersion // now its checksum is wrong
	plant(t, otherPath, string(otherContent))
	_, err = Open(dir, time.Hour, metrics.New())
	require.NoError(t, err, "a corrupt shard keeps the store from opening")
}

// TestRemovedFileIsForgotten deletes a file outside the store. The store must notice, and accept
// the file again.
func TestRemovedFileIsForgotten(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")
	path := pathOf(root, name)
	commit(t, s, name, content)

	// A read notices it.
	require.NoError(t, os.Remove(path))
	has, err := s.Has(name)
	require.NoError(t, err)
	require.False(t, has, "Has relies on the index alone")
	requireForgotten(t, s, name)
	commit(t, s, name, content)
	requireHas(t, s, name, true)

	// Commit notices it.
	require.NoError(t, os.Remove(path))
	isNew := commit(t, s, name, content)
	require.True(t, isNew, "Commit relies on the index, although the file is missing")
	requireFile(t, content, path)
}

func TestOpenFindsWhatIsThere(t *testing.T) {
	root := t.TempDir()
	name, content := firstShard(t, "in a partition")
	plant(t, pathOf(root, name), content)
	flatName, flatContent := firstShard(t, "not in a partition")
	plant(t, filepath.Join(root, "objects", flatName), flatContent)
	missing, _ := firstShard(t, "missing")

	s := openStore(t, root)
	requireHas(t, s, name, true)
	requireHas(t, s, flatName, true)
	requireFile(t, flatContent, pathOf(root, flatName))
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

// BenchmarkOpen opens a store with a million files. They are links to a few, because links are
// created faster.
func BenchmarkOpen(b *testing.B) {
	const numFiles = 1_000_000
	const maxLinks = 60_000 // some file systems allow only 65,000 links to a file

	root := b.TempDir()
	_, content := firstShard(b, "hello, world")
	linkTarget := ""
	for i := range numFiles {
		blobHash := hash.Of(binary.AppendVarint(nil, int64(i)))
		path := pathOf(root, rs.Name(blobHash, 0))
		require.NoError(b, os.MkdirAll(filepath.Dir(path), 0o755))

		if i%maxLinks == 0 {
			require.NoError(b, os.WriteFile(path, []byte(content), 0o644))
			linkTarget = path
		} else {
			require.NoError(b, os.Link(linkTarget, path))
		}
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
		for partition := range 256 {
			require.NoError(b, s.Refresh(fmt.Sprintf("%02x", partition)))
		}

		runtime.GC()
		runtime.ReadMemStats(&after)
		require.Len(b, s.index, numFiles)
	}
	b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/(1<<20), "MiB")
}

// TestWhatComesBackIsFound checks that Refresh finds a file that was created outside the store, and
// one that was missing for a while.
func TestWhatComesBackIsFound(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	moved, content := firstShard(t, "moved")
	commit(t, s, moved, content)

	elsewhere := filepath.Join(root, moved)
	require.NoError(t, os.Rename(pathOf(root, moved), elsewhere))
	requireForgotten(t, s, moved)
	require.NoError(t, os.Rename(elsewhere, pathOf(root, moved)))

	restored, _ := firstShard(t, "restored")
	plant(t, pathOf(root, restored), "restored")

	require.NoError(t, s.Refresh(moved[:partitionLen]))
	require.NoError(t, s.Refresh(restored[:partitionLen]))
	requireHas(t, s, moved, true)
	requireHas(t, s, restored, true)
}

// TestRootIsGone checks that a store acknowledges nothing and forgets nothing while its root is
// gone.
func TestRootIsGone(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")
	commit(t, s, name, content)
	temp := tempWith(t, s, content)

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

// TestDoubtReplacesNothing commits a stored shard while the process cannot open any more files. The
// old file cannot be compared, but that does not make it corrupt.
func TestDoubtReplacesNothing(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")
	commit(t, s, name, content)
	temp := tempWith(t, s, content)

	err := commitWithoutDescriptors(t, s, temp, name)
	require.NoFileExists(t, filepath.Join(root, "quarantine", name),
		"an intact file is quarantined because the process is out of file descriptors")
	require.ErrorIs(t, err, syscall.EMFILE, "Commit succeeds, although it could not compare the file")
	requireTempIsEmpty(t, root)
}

// commitWithoutDescriptors calls Commit while the process cannot open any more files.
func commitWithoutDescriptors(t *testing.T, s *Store, temp *files.Temp, name string) error {
	var oldLimit syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &oldLimit))
	noFiles := syscall.Rlimit{Cur: 0, Max: oldLimit.Max}

	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &noFiles))
	_, err := s.Commit(temp, name)
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &oldLimit))
	return err
}
