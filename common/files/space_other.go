//go:build !linux

package files

import "syscall"

// blockSize returns the unit in which fs counts. On macOS, the best size of a read or write is in
// another field.
func blockSize(fs *syscall.Statfs_t) int64 {
	return int64(fs.Bsize)
}
