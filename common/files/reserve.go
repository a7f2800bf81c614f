package files

import (
	"fmt"
	"syscall"
)

// CreateInReserve is like Create, but the file may use three quarters of the space and inodes that Create leaves free.
func (d *Dir) CreateInReserve(size int64) (*Temp, error) {
	var fs syscall.Statfs_t
	if d.present() != nil || syscall.Statfs(d.objects, &fs) != nil {
		return d.Create(size) // returns the reason
	}
	free := int64(fs.Bavail) * int64(fs.Bsize) //nolint:unconvert // the types differ between systems
	if free-reserve/4 < size || fs.Files > 0 && fs.Ffree <= reserveInodes/4 {
		return nil, fmt.Errorf("file of %d bytes does not fit into the reserve: %w", size, syscall.ENOSPC)
	}
	return d.create()
}
