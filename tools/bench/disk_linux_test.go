package main

import (
	"crypto/rand"
	"io"
	"math"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// TestDiskWritten sets no upper bound, because other programs write to the same disk.
func TestDiskWritten(t *testing.T) {
	const dir = "/var/tmp" // TMPDIR may be in memory
	const size = 4 << 20

	file, err := os.CreateTemp(dir, "gostore-")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.Remove(file.Name())) })
	defer file.Close()

	before := diskWritten(dir)
	_, err = io.CopyN(file, rand.Reader, size)
	require.NoError(t, err)
	require.NoError(t, file.Sync())
	written := diskWritten(dir) - before

	var stat unix.Stat_t
	require.NoError(t, unix.Stat(dir, &stat))
	if unix.Major(stat.Dev) == 0 { // no device of its own, as with overlayfs and btrfs
		require.True(t, math.IsNaN(written), "%v bytes", written)
		return
	}
	require.GreaterOrEqual(t, written, float64(size))
}

func TestDiskWrittenWithoutADisk(t *testing.T) {
	require.True(t, math.IsNaN(diskWritten("/proc")))
	require.True(t, math.IsNaN(diskWritten("/proc/missing")))
}
