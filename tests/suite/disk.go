package suite

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// prefixLen is how many bytes at the start of a body identify it.
const prefixLen = 64

// headerSize is the size of the header of a shard file, from chapter 5 on.
const headerSize = 56

// filesWithPrefix returns the files in all STORE_ROOTs, including temporary ones, that start with
// prefix, either directly or after the header of a shard file.
func (s *Store) filesWithPrefix(prefix []byte) ([]string, error) {
	var found []string
	for _, p := range s.Cluster.All() {
		files, err := filesBelow(p.Root)
		if err != nil {
			return nil, err
		}

		for _, file := range files {
			if isLaterShard(file) {
				continue
			}
			matches, err := hasPrefix(file, prefix)
			if err != nil {
				return nil, err
			}
			if matches {
				found = append(found, file)
			}
		}
	}
	return found, nil
}

// isLaterShard reports whether a file is one of the shards 1 to 5, which never hold the start of a
// body. Opening them all takes a long time in a store that many tests share.
func isLaterShard(file string) bool {
	return slices.Contains([]string{".1", ".2", ".3", ".4", ".5"}, filepath.Ext(file))
}

// filesBelow lists the regular files below dir. Files may appear and disappear while it runs.
func filesBelow(dir string) ([]string, error) {
	if dir == "" {
		return nil, nil
	}

	var files []string
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if entry.Type().IsRegular() {
			files = append(files, path)
		}
		return nil
	})
	return files, err
}

// hasPrefix reports whether a regular file has prefix at its start, or after a shard's header.
func hasPrefix(path string, prefix []byte) (bool, error) {
	// Without O_NONBLOCK, this would hang on a FIFO that another test has put there.
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil // the file was removed after it was listed
	}
	if err != nil {
		return false, err
	}
	defer file.Close() // ignore the error: the file was only read

	info, err := file.Stat()
	if err != nil {
		return false, err
	}
	if !info.Mode().IsRegular() {
		return false, nil
	}

	for _, offset := range []int64{0, headerSize} {
		head := make([]byte, len(prefix))
		_, err := file.ReadAt(head, offset)
		if errors.Is(err, io.EOF) {
			continue
		}
		if err != nil {
			return false, err
		}
		if bytes.Equal(head, prefix) {
			return true, nil
		}
	}
	return false, nil
}

// RequireFiles waits until exactly n files start with prefix, and returns them.
func (s *Store) RequireFiles(t *testing.T, n int, prefix []byte) []string {
	t.Helper()
	var found []string
	Eventually(t, 5*time.Second, func() error {
		files, err := s.filesWithPrefix(prefix)
		if err != nil {
			return err
		}
		if len(files) != n {
			return fmt.Errorf("the body of a PUT should be in %s, but is in %s", countFiles(n), DescribeFiles(files))
		}
		found = files
		return nil
	})
	return found
}

// DescribeFiles returns the number of files and one of them, for the message of a failure.
func DescribeFiles(files []string) string {
	text := countFiles(len(files))
	if len(files) > 0 {
		text += ": " + files[0]
	}
	if len(files) > 1 {
		text += ", …"
	}
	return text
}

// countFiles returns a number of files in words.
func countFiles(n int) string {
	switch n {
	case 0:
		return "no file"
	case 1:
		return "1 file"
	}
	return fmt.Sprintf("%d files", n)
}

// RequireNoTemp waits until no STORE_ROOT has a temporary file.
func (s *Store) RequireNoTemp(t *testing.T) {
	t.Helper()
	if s.Cluster == nil {
		return
	}

	Eventually(t, 5*time.Second, func() error {
		left, err := s.tempFiles()
		if err != nil {
			return err
		}
		if len(left) > 0 {
			return fmt.Errorf("temp/ should be empty, but has %s", DescribeFiles(left))
		}
		return nil
	})
}

// tempFiles lists the temporary files of all STORE_ROOTs.
func (s *Store) tempFiles() ([]string, error) {
	parentOfRoots := filepath.Dir(s.storageProcesses()[0].Root)
	return filepath.Glob(filepath.Join(parentOfRoots, "*", "temp", "*"))
}

// storageProcesses returns the processes that have a STORE_ROOT.
func (s *Store) storageProcesses() []*cluster.Process {
	var processes []*cluster.Process
	for _, p := range s.Cluster.All() {
		if p.Root != "" {
			processes = append(processes, p)
		}
	}
	return processes
}

// OwnerOf returns the process whose STORE_ROOT contains a file.
func (s *Store) OwnerOf(t *testing.T, file string) *cluster.Process {
	t.Helper()
	for _, p := range s.storageProcesses() {
		if rel, err := filepath.Rel(p.Root, file); err == nil && filepath.IsLocal(rel) {
			return p
		}
	}
	require.Fail(t, "the file is in no STORE_ROOT", file)
	return nil
}

func flip(t *testing.T, file string, at int) {
	t.Helper()
	require.NoError(t, Flip(file, at))
}

// Flip flips one bit of a file in place, so that no reader sees a truncated file.
func Flip(file string, at int) error {
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close() // ignore the error: WriteAt reports failures
	b := make([]byte, 1)
	if _, err := f.ReadAt(b, int64(at)); err != nil {
		return err
	}
	b[0] ^= 1
	_, err = f.WriteAt(b, int64(at))
	return err
}
