package files

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// usePartitions moves the files whose names end in ".0" into partitions.
func usePartitions(dir *Dir) error {
	acceptAll := func(string) error { return nil }
	isOurs := func(name string) bool { return filepath.Ext(name) == ".0" }
	return dir.UsePartitions(acceptAll, isOurs)
}

// writeFiles writes files below objects/. Each contains its path.
func writeFiles(t *testing.T, dir *Dir, paths ...string) {
	t.Helper()
	for _, path := range paths {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir.objects, path)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir.objects, path), []byte(path), 0o644))
	}
}

func TestPartitionsAreCreatedWhenNeeded(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	require.NoError(t, usePartitions(dir))
	require.Empty(t, listDir(t, root, "objects"))

	for range 2 { // also after the partition has been removed
		require.NoError(t, os.RemoveAll(filepath.Join(dir.objects, "ab")))
		require.NoError(t, save(dir, "ab1.0", strings.NewReader("content")))
		require.Equal(t, []string{"ab1.0"}, listDir(t, root, "objects/ab"))
	}

	require.NoError(t, dir.Quarantine("ab1.0"))
	require.Equal(t, []string{"ab1.0"}, listDir(t, root, "quarantine"))

	// A file that belongs to no partition would never be listed.
	require.Error(t, save(dir, "other", strings.NewReader("content")))
	require.Empty(t, listDir(t, root, "temp"))

	require.NoError(t, dir.Close())
	withoutPartitions := openRoot(t, root)
	err := withoutPartitions.Names(func(string) error { return nil })
	require.ErrorIs(t, err, ErrPartitioned)
}

// TestFlatFilesMove checks that the files of a root move into partitions, even after two failures.
func TestFlatFilesMove(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	writeFiles(t, dir, "ab1.0", "ab2.0", "ab/ab2.0", "cd1.0", "cd", "ab-foreign", "zz.0")
	before := listDir(t, root, "objects")

	// If the check fails, nothing moves.
	checkErr := errors.New("another format")
	err := dir.UsePartitions(func(string) error { return checkErr }, nil)
	require.ErrorIs(t, err, checkErr)
	require.Equal(t, before, listDir(t, root, "objects"))

	// The file "cd" is in the way of a partition.
	require.ErrorContains(t, usePartitions(dir), "cannot move the files")
	require.NoError(t, os.Remove(filepath.Join(dir.objects, "cd")))

	require.NoError(t, usePartitions(dir))
	require.ElementsMatch(t, []string{"ab", "cd", "ab-foreign", "zz.0"}, listDir(t, root, "objects"))
	requireContent(t, dir, "ab1.0", "ab1.0")
	requireContent(t, dir, "cd1.0", "cd1.0")
	requireContent(t, dir, "ab2.0", "ab/ab2.0")
	require.Equal(t, []string{"ab2.0"}, listDir(t, root, "quarantine"))
}

func TestFollowPartitions(t *testing.T) {
	root := t.TempDir()
	dir := openRoot(t, root)
	require.NoError(t, usePartitions(dir))

	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()

		addFile := func(path string) {
			writeFiles(t, dir, path)
			touch(t, filepath.Join(dir.objects, filepath.Dir(path)))
		}
		addFile("ab/ab1.0")
		addFile("cd/cd1.0")

		var reported sync.Map
		go NewWatched(dir).FollowPartitions(ctx, func(partition string) error {
			reported.Store(partition, true)
			return nil
		})
		require.ElementsMatch(t, []string{"ab", "cd"}, awaitReports(&reported))
		require.Empty(t, awaitReports(&reported))

		addFile("cd/cd2.0")
		addFile("ef/ef1.0")
		require.ElementsMatch(t, []string{"cd", "ef"}, awaitReports(&reported))

		require.NoError(t, os.Rename(root, root+".gone"))
		require.Empty(t, awaitReports(&reported))

		require.NoError(t, os.Rename(root+".gone", root))
		require.ElementsMatch(t, []string{"ab", "cd", "ef"}, awaitReports(&reported))
	})
}

// awaitReports gives FollowPartitions time to notice changes. Then it removes the partitions from
// reported, and returns them.
func awaitReports(reported *sync.Map) []string {
	time.Sleep(modTimeResolution + 2*probeInterval)

	var partitions []string
	for partition := range reported.Range {
		partitions = append(partitions, partition.(string))
	}
	reported.Clear()
	return partitions
}

// A slow first round must not delay the next by hours, and a slow read must not delay a shutdown.
func TestFollowSlowPartitions(t *testing.T) {
	dir := openRoot(t, t.TempDir())
	require.NoError(t, usePartitions(dir))
	writeFiles(t, dir, "ab/ab1.0")

	synctest.Test(t, func(t *testing.T) {
		const shutdown = 90 * time.Minute
		ctx, cancel := context.WithTimeout(t.Context(), shutdown)
		defer cancel()

		start := time.Now()
		reads := make(chan string, 2)
		NewWatched(dir).FollowPartitions(ctx, func(partition string) error {
			reads <- partition
			time.Sleep(time.Hour)
			return errors.New("unreadable")
		})
		took := time.Since(start)
		time.Sleep(time.Hour) // lets the last read end

		require.Len(t, reads, 2)
		require.Equal(t, shutdown+stopTimeout, took)
	})
}
