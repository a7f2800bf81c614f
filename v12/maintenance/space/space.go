// Package space warns before the disks of the data services or of Elasticsearch are full.
package space

// ShortPercent is the share of its usable space from which a disk is short of space. The same
// goes for a bucket and its quota.
const ShortPercent = 85

// Disk is the usable space of a disk, in bytes. It leaves out what the store's clients cannot fill:
// the reserve of a data service, or the space beyond the flood stage of Elasticsearch.
type Disk struct {
	Used int64 // by all files on the file system
	Free int64
}

// Percent returns how much of the space is used, rounded down.
func (d Disk) Percent() int {
	if d.Free <= 0 {
		return 100
	}

	used := float64(d.Used) // 100 times a large disk would overflow an int64
	return int(100 * used / (used + float64(d.Free)))
}

// IsShort reports whether the disk is short of space.
func (d Disk) IsShort() bool {
	return d.Percent() >= ShortPercent
}
