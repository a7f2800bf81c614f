package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// newTree returns a directory with one file of random bytes in a subdirectory, and a link to it.
func newTree(t *testing.T, size int64) string {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "sub"), 0o755))
	require.NoError(t, os.Symlink("sub/file", filepath.Join(dir, "link")))
	require.NoError(t, writeRandom(filepath.Join(dir, "sub", "file"), size))
	return dir
}

// TestNights fails if the second copy of a tree takes space, or if that of the archive takes less
// than the first. The file has several pieces, so the archives could share some.
func TestNights(t *testing.T) {
	ci.Only(t)
	t.Setenv("STACK", "embedded")
	t.Setenv("PATH", filepath.Dir(ci.Rclone(t))+":"+os.Getenv("PATH"))
	const size = 20 * mib
	const withParity = size * allShards / dataShards

	printed, r := measure(t, optionsFor(t, "-nights", newTree(t, size), "s3:../../v12"))

	require.Regexp(t, `\| tree +\| +1 \| +20.0 \|`, printed)
	tree := r.Backups[0].Added[0]
	require.InDelta(t, withParity, tree[0], mib)
	require.InDelta(t, 0, tree[1], mib)

	archive := r.Backups[1].Added[0]
	require.InDelta(t, withParity, archive[0], mib)
	require.InDelta(t, withParity, archive[1], mib)
}

func TestNightsNeedATree(t *testing.T) {
	fakeRclone(t, "")
	for dir, want := range map[string]string{t.TempDir(): "has no data", "nowhere": "no such file"} {
		require.ErrorContains(t, run(t.Context(), optionsFor(t, "-nights", dir, "minio"), io.Discard), want)
	}
}

func TestAllocatedBytesAgreeWithDu(t *testing.T) {
	dir := newTree(t, 5000)
	out, err := exec.Command("du", "-sk", dir).Output()
	require.NoError(t, err)

	allocated, err := allocatedBytes(dir)
	require.NoError(t, err)
	require.Equal(t, strings.Fields(string(out))[0], strconv.FormatInt(allocated>>10, 10))
}
