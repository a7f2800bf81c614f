package suite

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/files"
	"gostore/tools/cluster"
)

// Reserve is the DISK_RESERVE of WithReserve.
const Reserve = 16 << 20

// WithReserve is like OnSmallDisks, with disks of 64 MiB that have a reserve.
func (s *Store) WithReserve(t *testing.T, settings ...string) *Store {
	t.Helper()
	return s.Another(t, func(cfg *cluster.Config) {
		cfg.Env = append(cfg.Env, "DISK_RESERVE="+strconv.Itoa(Reserve))
		cfg.Env = append(cfg.Env, settings...)
		for i := range cfg.DataServices {
			mountTmpfs(t, filepath.Join(cfg.Dir, strconv.Itoa(i+1)), 64)
		}
	})
}

// NewDisk returns the root of an empty file system of so many MiB.
func NewDisk(t *testing.T, mib int) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "disk")
	mountTmpfs(t, dir, mib)
	return dir
}

// FreeBytes returns how much space the file system of dir has left.
func FreeBytes(t *testing.T, dir string) int64 {
	t.Helper()
	space, err := files.SpaceAt(dir)
	require.NoError(t, err)
	return space.Available
}

// LeaveFree resizes a ballast file on the disk of each data service, so that this many bytes are free.
func LeaveFree(t *testing.T, bytes int64, services ...*cluster.Process) {
	t.Helper()
	for _, p := range services {
		ballast, err := os.OpenFile(filepath.Join(p.Root, "ballast"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		require.NoError(t, err)
		info, err := ballast.Stat()
		require.NoError(t, err)

		excess := FreeBytes(t, p.Root) - bytes
		if excess > 0 {
			_, err = ballast.Write(make([]byte, excess))
		} else {
			err = ballast.Truncate(info.Size() + excess)
		}
		require.NoError(t, err)
		require.NoError(t, ballast.Close())
	}
}
