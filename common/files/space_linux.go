package files

import "syscall"

// blockSize returns the unit in which fs counts. Bsize is only the best size of a read or write.
func blockSize(fs *syscall.Statfs_t) int64 {
	return int64(fs.Frsize) //nolint:unconvert // the types differ between processors
}
