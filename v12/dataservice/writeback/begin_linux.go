//go:build !arm

package writeback

import (
	"os"
	"syscall"
)

// syncFileRangeWrite is SYNC_FILE_RANGE_WRITE in sync_file_range(2).
const syncFileRangeWrite = 2

// beginWriteback tells the kernel to start writing the cached part of a file to disk. This does not
// make the file durable. (PostgreSQL does the same at checkpoints: checkpoint_flush_after.)
func beginWriteback(file *os.File) {
	// Offset 0 and length 0 mean the whole file. If the write fails, the later fsync returns the
	// error.
	_ = syscall.SyncFileRange(int(file.Fd()), 0, 0, syncFileRangeWrite)
}
