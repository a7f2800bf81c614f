package main

import (
	"fmt"
	"math"
	"os"
	"path/filepath"

	"github.com/shirou/gopsutil/v4/disk"
	"golang.org/x/sys/unix"
)

// topDir is FS_TOPDIR_FL of linux/fs.h, which chattr +T sets.
const topDir = 0x00020000

// spread makes the file system place the subdirectories of dir in different block groups, where it
// supports that (ext4 does). Otherwise one target's deletions slow down another: before ext4
// without a journal allocates an inode it checks every inode of the block group that was deleted in
// the last minutes.
func spread(dir string) {
	f, err := os.Open(dir)
	if err != nil {
		return // the caller gets the error when it creates a file
	}
	defer f.Close() // ignore the error: nothing was written
	if flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS); err == nil {
		_ = unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(flags|topDir)) // best effort
	}
}

// dirtyBytes returns how much of a file has not reached the disk yet, or 0 if that is unknown. It needs Linux 6.5.
func dirtyBytes(path string) int64 {
	f, err := os.Open(path)
	if err != nil {
		return 0
	}
	defer f.Close() // ignore the error: nothing was written
	var pages unix.Cachestat_t
	if err := unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{}, &pages, 0); err != nil {
		return 0
	}
	return int64(pages.Dirty+pages.Writeback) * int64(os.Getpagesize())
}

// diskWritten returns the bytes written so far to the disk that has dir, or NaN if dir has no single disk.
//
// The counter of a process would leave out other programs, but can be seven times too high. It counts a whole folio
// of the page cache, of which the file system writes only the blocks that have changed.
func diskWritten(dir string) float64 {
	var stat unix.Stat_t
	if err := unix.Stat(dir, &stat); err != nil {
		return math.NaN()
	}
	device, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(stat.Dev), unix.Minor(stat.Dev)))
	if err != nil {
		return math.NaN()
	}

	name := filepath.Base(device)
	counters, err := disk.IOCounters(name)
	if err != nil {
		return math.NaN()
	}
	return float64(counters[name].WriteBytes)
}
