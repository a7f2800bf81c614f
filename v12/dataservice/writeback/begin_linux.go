//go:build !arm

package writeback

import (
	"os"
	"syscall"
)

// begin tells the kernel to start writing the cached part of a file to disk. This does not make the file durable.
// (PostgreSQL does the same at checkpoints: checkpoint_flush_after.)
func begin(f *os.File) {
	const write = 2 // SYNC_FILE_RANGE_WRITE, sync_file_range(2)
	// If the write fails, the later fsync returns the error.
	_ = syscall.SyncFileRange(int(f.Fd()), 0, 0, write)
}
