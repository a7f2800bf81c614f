package files

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
)

func TestTempIsVisibleAfterCommit(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	temp, err := dir.Create(-1)
	require.NoError(t, err)

	for _, chunk := range []string{"one, ", "", "two"} {
		n, err := temp.Append(strings.NewReader(chunk))
		require.NoError(t, err)
		require.EqualValues(t, len(chunk), n)
	}
	requireHas(t, dir, "name", false)

	require.NoError(t, temp.Commit("name"))
	requireContent(t, dir, "name", "one, two")
	require.Empty(t, listDir(t, root, "temp"))
}

func TestDroppedTempIsRemoved(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	temp, err := dir.Create(-1)
	require.NoError(t, err)

	require.NoError(t, temp.Drop())
	require.Empty(t, listDir(t, root, "temp"))
}

func TestDropRemovesAfterCloseHasFailed(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	temp := tempWith(t, dir, "content")
	require.NoError(t, temp.file.Close()) // so that the next Close fails

	require.ErrorIs(t, temp.Drop(), os.ErrClosed)
	require.Empty(t, listDir(t, root, "temp"))
}

func TestNames(t *testing.T) {
	dir := openRoot(t, t.TempDir())
	var want []string
	for i := range 50 {
		name := fmt.Sprint(i)
		require.NoError(t, save(dir, name, strings.NewReader("")))
		want = append(want, name)
	}

	var got []string
	err := dir.Names(func(name string) error {
		got = append(got, name)
		return nil
	})
	require.NoError(t, err)
	require.ElementsMatch(t, want, got)

	stopErr := errors.New("enough")
	err = dir.Names(func(string) error { return stopErr })
	require.ErrorIs(t, err, stopErr)
}

func TestQuarantine(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	quarantined := filepath.Join(root, "quarantine", "name")
	require.NoError(t, dir.Quarantine("name"), "a missing file must not be an error")

	for _, content := range []string{"first", "second"} {
		require.NoError(t, save(dir, "name", strings.NewReader(content)))
		require.NoError(t, dir.Quarantine("name"))
		requireHas(t, dir, "name", false)
		requireFile(t, quarantined, content)
	}

	require.NoError(t, dir.Quarantine("name"))
	require.FileExists(t, quarantined, "quarantining a missing file has removed the earlier one")
}

// A directory in objects/ can be quarantined too. Files and directories replace each other in
// quarantine/.
func TestQuarantineOfDirectory(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	object := filepath.Join(root, "objects", "name")
	quarantined := filepath.Join(root, "quarantine", "name")

	for range 2 {
		require.NoError(t, os.MkdirAll(filepath.Join(object, "inside"), 0o755))
		require.NoError(t, dir.Quarantine("name"))
		require.DirExists(t, filepath.Join(quarantined, "inside"))
	}

	require.NoError(t, save(dir, "name", strings.NewReader("file")))
	require.NoError(t, dir.Quarantine("name"))
	require.FileExists(t, quarantined)

	require.NoError(t, os.MkdirAll(filepath.Join(object, "inside"), 0o755))
	require.NoError(t, dir.Quarantine("name"))
	require.DirExists(t, filepath.Join(quarantined, "inside"))
}

func TestQuarantineAtTheSameTime(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	require.NoError(t, save(dir, "name", strings.NewReader("corrupt")))

	var callers errgroup.Group
	for range 16 {
		callers.Go(func() error { return dir.Quarantine("name") })
	}

	require.NoError(t, callers.Wait())
	require.FileExists(t, filepath.Join(root, "quarantine", "name"))
}

// TestReplaceLeavesNoGap opens a file again and again while it is being replaced. It must always
// exist.
func TestReplaceLeavesNoGap(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	require.NoError(t, save(dir, "name", strings.NewReader("0")))

	result := make(chan error, 1)
	go func() { result <- replaceOften(dir, "name") }()

	for len(result) == 0 {
		file, _, err := dir.Open("name")
		require.NoError(t, err)
		require.NoError(t, file.Close())
	}

	require.NoError(t, <-result)
	require.FileExists(t, filepath.Join(root, "quarantine", "name"))
}

func replaceOften(dir *Dir, name string) error {
	for range 50 {
		temp, err := dir.Create(-1)
		if err != nil {
			return err
		}
		if err := temp.Replace(name); err != nil {
			return err
		}
	}
	return nil
}

// TestReplaceMissingAndDirectory replaces a missing file, then a directory.
func TestReplaceMissingAndDirectory(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	object := filepath.Join(root, "objects", "name")
	quarantined := filepath.Join(root, "quarantine", "name")

	replaceWith := func(content string) {
		temp := tempWith(t, dir, content)
		require.NoError(t, temp.Replace("name"))
		requireFile(t, object, content)
	}

	replaceWith("first")
	require.NoFileExists(t, quarantined)

	require.NoError(t, os.Remove(object))
	require.NoError(t, os.Mkdir(object, 0o755))
	replaceWith("second")
	require.DirExists(t, quarantined)

	replaceWith("third")
	requireFile(t, quarantined, "second")
}

func requireFile(t *testing.T, path, wantContent string) {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, wantContent, string(content))
}
