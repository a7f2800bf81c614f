package store

import (
	"encoding/binary"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/files"
	"gostore/common/hash"
	"gostore/common/metrics"
)

func openStore(t *testing.T, root string) *Store {
	dir, err := files.Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dir.Close()) })

	s, err := Open(dir, metrics.New())
	require.NoError(t, err)
	return s
}

// pathOf returns where the store in root has the file called name.
func pathOf(root, name string) string {
	return filepath.Join(root, "objects", name)
}

// plant writes a file without the store.
func plant(t *testing.T, path, content string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
}

// tempWith returns a temporary file with this content.
func tempWith(t *testing.T, s *Store, content string) *files.Temp {
	temp, err := s.Create(-1) // the size is unknown
	require.NoError(t, err)

	_, err = temp.Append(strings.NewReader(content))
	require.NoError(t, err)
	return temp
}

// commit stores content as name.
func commit(t *testing.T, s *Store, name, content string) {
	temp := tempWith(t, s, content)
	err := s.Commit(temp, name)
	require.NoError(t, err, "Commit fails, although the new file can be stored: %v", err)
}

func nameOf(content string) string {
	return hash.Of([]byte(content)).Hex()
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

// TestIntactContentStays commits a blob twice. The first file must stay, and the second must be
// dropped.
func TestIntactContentStays(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name := nameOf("content")
	requireHas(t, s, name, false)
	require.ErrorIs(t, s.Check(name), fs.ErrNotExist)

	commit(t, s, name, "content")
	requireHas(t, s, name, true)
	require.NoError(t, s.Check(name))

	commit(t, s, name, "a second upload, which is not needed")
	requireFile(t, "content", pathOf(root, name))
	requireTempIsEmpty(t, root)
}

func TestCheckQuarantinesCorruptContent(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name := nameOf("content")

	for _, corrupt := range []string{"", "c0ntent", "conten", "contents"} {
		commit(t, s, name, "content")
		plant(t, pathOf(root, name), corrupt)

		require.ErrorIs(t, s.Check(name), hash.ErrMismatch)
		requireHas(t, s, name, false)
		requireFile(t, corrupt, root, "quarantine", name)
	}
}

// TestDamagedContentIsReplaced corrupts content, then replaces it with a directory. Storing the
// content again must repair both.
func TestDamagedContentIsReplaced(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name := nameOf("content")
	path := pathOf(root, name)
	commit(t, s, name, "content")

	plant(t, path, "c0ntent")
	commit(t, s, name, "content")
	requireFile(t, "content", path)
	requireFile(t, "c0ntent", root, "quarantine", name)

	require.NoError(t, os.Remove(path))
	require.NoError(t, os.Mkdir(path, 0o755))
	require.Error(t, s.Check(name))
	commit(t, s, name, "content")
	requireFile(t, "content", path)
	require.DirExists(t, filepath.Join(root, "quarantine", name))
}

// TestRemovedFileIsForgotten deletes a file outside the store. The store must notice, and accept
// the file again.
func TestRemovedFileIsForgotten(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	content := "content"
	name := nameOf(content)
	path := pathOf(root, name)
	commit(t, s, name, content)

	// A read notices it.
	require.NoError(t, os.Remove(path))
	requireForgotten(t, s, name)
	commit(t, s, name, content)
	requireHas(t, s, name, true)

	// Check notices it.
	require.NoError(t, os.Remove(path))
	require.ErrorIs(t, s.Check(name), fs.ErrNotExist)
	requireHas(t, s, name, false)
	commit(t, s, name, content)
	requireHas(t, s, name, true)

	// Commit notices it.
	require.NoError(t, os.Remove(path))
	commit(t, s, name, content)
	requireFile(t, content, path)
}

func TestOpenFindsWhatIsThere(t *testing.T) {
	root := t.TempDir()
	plant(t, pathOf(root, "a"), "")

	s := openStore(t, root)
	requireHas(t, s, "a", true)
	requireHas(t, s, "b", false)
}

func TestOpenReportsWhatStopsTheList(t *testing.T) {
	root := t.TempDir()
	dir, err := files.Open(root)
	require.NoError(t, err)
	defer dir.Close() // used by this test only

	require.NoError(t, os.RemoveAll(filepath.Join(root, "objects")))
	_, err = Open(dir, metrics.New())
	require.ErrorIs(t, err, files.ErrGone)
}

// BenchmarkOpen opens a store with a million files. They are links to a few, because links are
// created faster.
func BenchmarkOpen(b *testing.B) {
	const numFiles = 1_000_000
	const maxLinks = 60_000 // some file systems allow only 65,000 links to a file

	root := b.TempDir()
	linkTarget := ""
	for i := range numFiles {
		blobHash := hash.Of(binary.AppendVarint(nil, int64(i)))
		path := pathOf(root, blobHash.Hex())
		require.NoError(b, os.MkdirAll(filepath.Dir(path), 0o755))

		if i%maxLinks == 0 {
			require.NoError(b, os.WriteFile(path, nil, 0o644))
			linkTarget = path
		} else {
			require.NoError(b, os.Link(linkTarget, path))
		}
	}

	dir, err := files.Open(root)
	require.NoError(b, err)
	defer dir.Close() // used by this benchmark only

	for b.Loop() {
		s, err := Open(dir, metrics.New())
		require.NoError(b, err)
		require.Len(b, s.index, numFiles)
	}
}

// TestWhatComesBackIsFound checks that Refresh finds a file that was created outside the store, and
// one that was missing for a while.
func TestWhatComesBackIsFound(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	content := "moved"
	moved := nameOf(content)
	commit(t, s, moved, content)

	elsewhere := filepath.Join(root, moved)
	require.NoError(t, os.Rename(pathOf(root, moved), elsewhere))
	requireForgotten(t, s, moved)
	require.NoError(t, os.Rename(elsewhere, pathOf(root, moved)))

	restored := nameOf("restored")
	plant(t, pathOf(root, restored), "restored")

	require.NoError(t, s.Refresh())
	requireHas(t, s, moved, true)
	requireHas(t, s, restored, true)
}

// TestRootIsGone checks that a store forgets nothing while its root is gone.
func TestRootIsGone(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	content := "content"
	name := nameOf(content)
	commit(t, s, name, content)

	require.NoError(t, os.Rename(root, root+".gone"))
	_, _, err := s.Open(name)
	require.ErrorIs(t, err, files.ErrGone)

	require.NoError(t, os.Rename(root+".gone", root))
	requireHas(t, s, name, true)
}

// TestDoubtReplacesNothing commits a stored blob while the process cannot open any more files. The
// old file cannot be verified, but that does not make it corrupt.
func TestDoubtReplacesNothing(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name := nameOf("content")
	commit(t, s, name, "content")
	temp := tempWith(t, s, "")

	err := commitWithoutDescriptors(t, s, temp, name)
	require.NoFileExists(t, filepath.Join(root, "quarantine", name),
		"an intact file is quarantined because the process is out of file descriptors")
	require.ErrorIs(t, err, syscall.EMFILE, "Commit succeeds, although it could not verify the file")
	requireTempIsEmpty(t, root)
}

// commitWithoutDescriptors calls Commit while the process cannot open any more files.
func commitWithoutDescriptors(t *testing.T, s *Store, temp *files.Temp, name string) error {
	var oldLimit syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &oldLimit))
	noFiles := syscall.Rlimit{Cur: 0, Max: oldLimit.Max}

	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &noFiles))
	err := s.Commit(temp, name)
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &oldLimit))
	return err
}
