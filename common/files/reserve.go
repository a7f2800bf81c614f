package files

import (
	"fmt"
	"syscall"
)

// Even CreateInReserve leaves this much free.
const (
	minFreeBytes  = reserveBytes / 4
	minFreeInodes = reserveInodes / 4
)

// CreateInReserve is like Create, but the file may use three quarters of the space and inodes that
// Create leaves free.
func (d *Dir) CreateInReserve(size int64) (*Temp, error) {
	if err := d.CheckRoot(); err != nil {
		return d.Create(size) // returns the reason
	}

	var fs syscall.Statfs_t
	if err := syscall.Statfs(d.objects, &fs); err != nil {
		return d.Create(size) // returns the reason
	}

	free := int64(fs.Bavail) * int64(fs.Bsize) //nolint:unconvert // the types differ between systems
	outOfSpace := free-minFreeBytes < size
	outOfInodes := fs.Files > 0 && fs.Ffree <= minFreeInodes // Files is 0 if there is no limit
	if outOfSpace || outOfInodes {
		return nil, fmt.Errorf("file of %d bytes does not fit into the reserve: %w", size, syscall.ENOSPC)
	}

	return d.createWithoutSpaceCheck()
}
