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

	space, err := SpaceAt(d.objects)
	if err != nil {
		return d.Create(size) // returns the reason
	}

	outOfSpace := space.Available-minFreeBytes < size
	outOfInodes := !space.hasMoreInodesThan(minFreeInodes)
	if outOfSpace || outOfInodes {
		return nil, fmt.Errorf("file of %d bytes does not fit into the reserve: %w", size, syscall.ENOSPC)
	}

	return d.createWithoutSpaceCheck()
}
