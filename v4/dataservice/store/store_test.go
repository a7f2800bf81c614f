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

func open(t *testing.T, root string) *Store {
	dir, err := files.Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dir.Close()) })
	s, err := Open(dir, metrics.New())
	require.NoError(t, err)
	return s
}

func commit(t *testing.T, s *Store, name, content string) {
	temp, err := s.Create(-1)
	require.NoError(t, err)
	_, err = temp.Append(strings.NewReader(content))
	require.NoError(t, err)
	require.NoError(t, s.Commit(temp, name))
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

func nameOf(content string) string { return hash.Of([]byte(content)).Hex() }

func requireFile(t *testing.T, want string, elem ...string) {
	t.Helper()
	path := filepath.Join(elem...)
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

// TestIntactContentStays commits a blob twice. The first file must stay, and the second must be dropped.
func TestIntactContentStays(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	name := nameOf("content")
	requireHas(t, s, name, false)
	require.ErrorIs(t, s.Check(name), fs.ErrNotExist)
	commit(t, s, name, "content")
	requireHas(t, s, name, true)
	require.NoError(t, s.Check(name))
	commit(t, s, name, "a second upload, which is not needed")
	requireFile(t, "content", root, "objects", name)
	requireTempIsEmpty(t, root)
}

func TestCheckQuarantinesCorruptContent(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	name := nameOf("content")
	for _, corrupt := range []string{"", "c0ntent", "conten", "contents"} {
		commit(t, s, name, "content")
		require.NoError(t, os.WriteFile(filepath.Join(root, "objects", name), []byte(corrupt), 0o644))
		require.ErrorIs(t, s.Check(name), hash.ErrMismatch)
		requireHas(t, s, name, false)
		requireFile(t, corrupt, root, "quarantine", name)
	}
}

// TestDamagedContentIsReplaced corrupts content, then replaces it with a directory. Storing the content again must
// repair both.
func TestDamagedContentIsReplaced(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	name := nameOf("content")
	path := filepath.Join(root, "objects", name)
	commit(t, s, name, "content")
	require.NoError(t, os.WriteFile(path, []byte("c0ntent"), 0o644))
	commit(t, s, name, "content")
	requireFile(t, "content", root, "objects", name)
	requireFile(t, "c0ntent", root, "quarantine", name)

	require.NoError(t, os.Remove(path))
	require.NoError(t, os.Mkdir(path, 0o755))
	require.Error(t, s.Check(name))
	commit(t, s, name, "content")
	requireFile(t, "content", root, "objects", name)
	require.DirExists(t, filepath.Join(root, "quarantine", name))
}

// TestRemovedFileIsForgotten deletes a file outside the store. The store must notice, and accept the file again.
func TestRemovedFileIsForgotten(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	name := nameOf("content")
	commit(t, s, name, "content")
	for _, find := range []func() error{
		func() error { _, _, err := s.Open(name); return err },
		func() error { return s.Check(name) },
	} {
		require.NoError(t, os.Remove(filepath.Join(root, "objects", name)))
		require.ErrorIs(t, find(), fs.ErrNotExist)
		requireHas(t, s, name, false)
		commit(t, s, name, "content")
		requireHas(t, s, name, true)
	}
	require.NoError(t, os.Remove(filepath.Join(root, "objects", name)))
	commit(t, s, name, "content")
	requireFile(t, "content", root, "objects", name)
}

func TestOpenFindsWhatIsThere(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(root, "objects"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(root, "objects", "a"), nil, 0o644))
	s := open(t, root)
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

// BenchmarkOpen opens a store with a million files. They are links to a few, because links are created faster.
func BenchmarkOpen(b *testing.B) {
	const n, linksMost = 1_000_000, 60_000 // some file systems allow only 65,000 links to a file
	root := b.TempDir()
	objects := filepath.Join(root, "objects")
	require.NoError(b, os.MkdirAll(objects, 0o755))
	first := ""
	for i := range n {
		name := filepath.Join(objects, hash.Of(binary.AppendVarint(nil, int64(i))).Hex())
		if i%linksMost == 0 {
			first = name
			require.NoError(b, os.WriteFile(name, nil, 0o644))
			continue
		}
		require.NoError(b, os.Link(first, name))
	}
	dir, err := files.Open(root)
	require.NoError(b, err)
	defer dir.Close() // used by this benchmark only
	for b.Loop() {
		s, err := Open(dir, metrics.New())
		require.NoError(b, err)
		require.Len(b, s.index, n)
	}
}

// TestWhatComesBackIsFound checks that Refresh finds a file that was created outside the store, and one that was
// missing for a while.
func TestWhatComesBackIsFound(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	old, restored := "old", "restored"
	commit(t, s, old, "old")
	objects := filepath.Join(root, "objects")
	require.NoError(t, os.Rename(filepath.Join(objects, old), filepath.Join(root, old)))
	requireForgotten(t, s, old)
	require.NoError(t, os.Rename(filepath.Join(root, old), filepath.Join(objects, old)))
	require.NoError(t, os.WriteFile(filepath.Join(objects, restored), []byte("restored"), 0o600))
	require.NoError(t, s.Refresh())
	requireHas(t, s, old, true)
	requireHas(t, s, restored, true)
}

func requireForgotten(t *testing.T, s *Store, name string) {
	t.Helper()
	_, _, err := s.Open(name)
	require.ErrorIs(t, err, fs.ErrNotExist)
	requireHas(t, s, name, false)
}

// TestRootIsGone checks that a store forgets nothing while its root is gone.
func TestRootIsGone(t *testing.T) {
	root := t.TempDir()
	s := open(t, root)
	commit(t, s, "name", "content")
	require.NoError(t, os.Rename(root, root+".gone"))
	_, _, err := s.Open("name")
	require.ErrorIs(t, err, files.ErrGone)
	require.NoError(t, os.Rename(root+".gone", root))
	requireHas(t, s, "name", true)
}

// TestDoubtReplacesNothing commits a stored blob while the process cannot open any more files. The old file cannot be
// verified, but that does not make it corrupt.
func TestDoubtReplacesNothing(t *testing.T) {
	root, name := t.TempDir(), nameOf("content")
	s := open(t, root)
	commit(t, s, name, "content")
	temp, err := s.Create(-1)
	require.NoError(t, err)
	var limit syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}))
	err = s.Commit(temp, name)
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
	require.NoFileExists(t, filepath.Join(root, "quarantine", name),
		"an intact file is quarantined because the process is out of file descriptors")
	require.ErrorIs(t, err, syscall.EMFILE, "Commit succeeds, although it could not verify the file")
	requireTempIsEmpty(t, root)
}
