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

func usePartitions(d *Dir) error {
	ours := func(name string) bool { return filepath.Ext(name) == ".0" }
	return d.UsePartitions(func(string) error { return nil }, ours)
}

// plant writes files below objects/. Each contains its path.
func plant(t *testing.T, d *Dir, paths ...string) {
	t.Helper()
	for _, path := range paths {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(d.objects, path)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(d.objects, path), []byte(path), 0o644))
	}
}

func TestPartitionsAreCreatedWhenNeeded(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	require.NoError(t, usePartitions(d))
	require.Empty(t, ls(t, root, "objects"))
	for range 2 {
		require.NoError(t, os.RemoveAll(filepath.Join(d.objects, "ab")))
		require.NoError(t, save(d, "ab1.0", strings.NewReader("content")))
		require.Equal(t, []string{"ab1.0"}, ls(t, root, "objects/ab"))
	}
	require.NoError(t, d.Quarantine("ab1.0"))
	require.Equal(t, []string{"ab1.0"}, ls(t, root, "quarantine"))
	require.Error(t, save(d, "other", strings.NewReader("it would never be listed")))
	require.Empty(t, ls(t, root, "temp"))

	require.NoError(t, d.Close())
	require.ErrorIs(t, open(t, root).Names(func(string) error { return nil }), ErrPartitioned)
}

// TestFlatFilesMove is refused by its check, then stopped halfway by a file in the way, and then completes the move.
func TestFlatFilesMove(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	plant(t, d, "ab1.0", "ab2.0", "ab/ab2.0", "cd1.0", "cd", "ab-foreign", "zz.0")
	before, refused := ls(t, root, "objects"), errors.New("another format")
	require.ErrorIs(t, d.UsePartitions(func(string) error { return refused }, nil), refused)
	require.Equal(t, before, ls(t, root, "objects"))

	require.ErrorContains(t, usePartitions(d), "cannot move the files")
	require.NoError(t, os.Remove(filepath.Join(d.objects, "cd")))
	require.NoError(t, usePartitions(d))
	require.ElementsMatch(t, []string{"ab", "cd", "ab-foreign", "zz.0"}, ls(t, root, "objects"))
	requireContent(t, d, "ab1.0", "ab1.0")
	requireContent(t, d, "cd1.0", "cd1.0")
	requireContent(t, d, "ab2.0", "ab/ab2.0")
	require.Equal(t, []string{"ab2.0"}, ls(t, root, "quarantine"))
}

func TestFollowPartitions(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	require.NoError(t, usePartitions(d))
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var calls sync.Map
		add := func(path string) {
			plant(t, d, path)
			require.NoError(t, os.Chtimes(filepath.Join(d.objects, path[:2]), time.Now(), time.Now()))
		}
		requireReported := func(want ...string) {
			t.Helper()
			time.Sleep(changeDoubt + 2*probeInterval)
			var got []string
			for partition := range calls.Range {
				got = append(got, partition.(string))
			}
			calls.Clear()
			require.ElementsMatch(t, want, got)
		}
		add("ab/ab1.0")
		add("cd/cd1.0")
		go NewWatched(d).FollowPartitions(ctx, func(p string) error { calls.Store(p, true); return nil })
		requireReported("ab", "cd")
		requireReported()
		add("cd/cd2.0")
		add("ef/ef1.0")
		requireReported("cd", "ef")
		require.NoError(t, os.Rename(root, root+".gone"))
		requireReported()
		require.NoError(t, os.Rename(root+".gone", root))
		requireReported("ab", "cd", "ef")
	})
}
