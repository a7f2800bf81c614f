package files

import (
	"fmt"
	"syscall"
)

// Space describes a file system, with the figures that df shows.
type Space struct {
	Size      int64 // bytes
	Used      int64 // bytes
	Available int64 // bytes that users other than root can still use

	Inodes     uint64 // 0 if there is no limit, as on btrfs
	FreeInodes uint64

	// BlocksPerTransfer is how many blocks the file system prefers to read or write at a time. It
	// is 1 on most, and 256 on the bind mounts of Docker Desktop and Colima.
	BlocksPerTransfer int64
}

// SpaceAt measures the file system that holds path.
func SpaceAt(path string) (Space, error) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(path, &fs); err != nil {
		return Space{}, fmt.Errorf("statfs %s: %w", path, err)
	}

	block := blockSize(&fs)
	return Space{
		Size:              int64(fs.Blocks) * block,
		Used:              int64(fs.Blocks-fs.Bfree) * block,
		Available:         int64(fs.Bavail) * block,
		Inodes:            fs.Files,
		FreeInodes:        fs.Ffree,
		BlocksPerTransfer: int64(fs.Bsize) / max(block, 1), //nolint:unconvert // the types differ between systems
	}, nil
}

// hasMoreInodesThan reports whether more than n further files can be created.
func (s Space) hasMoreInodesThan(n uint64) bool {
	return s.Inodes == 0 || s.FreeInodes > n
}
