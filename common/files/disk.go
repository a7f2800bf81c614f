package files

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// reserve is how many bytes new files leave free, because directories grow too.
	reserve = 1 << 20
	// reserveInodes is how many inodes they leave free, for the quarantine and for Write.
	reserveInodes = 16
	// readOnly is ST_RDONLY on Linux and MNT_RDONLY on macOS.
	readOnly = 1

	// probeInterval is the time between two probes of the disk.
	probeInterval = time.Second
	// hangTimeout is how long a probe may take. An fsync on a busy disk is slow.
	hangTimeout = 2 * time.Second
	// leaveTimeout is how long Watch and Follow wait for a hung disk before they return.
	leaveTimeout = time.Second
	// changeDoubt is how long a directory may keep its modification time although it has changed again.
	changeDoubt = 2 * time.Second
	// followShare limits Follow to 1/followShare of the time, because listing a large directory takes long.
	followShare = 50
)

// Free returns how many bytes new files can still use. That is 0 without free inodes, because each file needs one.
func (d *Dir) Free() (int64, error) {
	fs, err := d.statfs()
	if err != nil {
		return 0, err
	}
	if fs.Files > 0 && fs.Ffree <= reserveInodes { // a file system without a limit, such as btrfs, reports 0 of 0
		return 0, nil
	}
	return max(int64(fs.Bavail)*int64(fs.Bsize)-reserve, 0), nil //nolint:unconvert // the types differ between systems
}

// Writable returns syscall.EROFS if the file system is read-only. The kernel remounts it that way when the disk
// fails.
func (d *Dir) Writable() error {
	fs, err := d.statfs()
	if err == nil && fs.Flags&readOnly != 0 {
		err = fmt.Errorf("the disk accepts no writes: %w", syscall.EROFS)
	}
	return err
}

func (d *Dir) statfs() (fs syscall.Statfs_t, err error) {
	if err := d.present(); err != nil {
		return fs, err
	}
	if err := syscall.Statfs(d.objects, &fs); err != nil {
		return fs, fmt.Errorf("statfs %s: %w", d.objects, err)
	}
	return fs, nil
}

// fits returns syscall.ENOSPC if there is no room for size bytes (−1: unknown).
func (d *Dir) fits(size int64) error {
	free, err := d.Free()
	if err == nil && free < max(size, 1) {
		err = fmt.Errorf("file of %d bytes, %d bytes free: %w", size, free, syscall.ENOSPC)
	}
	return err
}

// Watched checks a disk in the background and remembers the result, because a system call on a hung disk does not
// return. It is safe for concurrent use.
type Watched struct {
	dir *Dir

	mu       sync.Mutex // guards the result of the last probe
	answered time.Time
	free     int64
	err      error
}

// NewWatched returns a Watched for dir. It blocks if the disk hangs.
func NewWatched(dir *Dir) *Watched {
	free, err := dir.Free()
	return &Watched{dir: dir, answered: time.Now(), free: free, err: err}
}

// Free returns how many bytes were free at the last probe, or an error if the disk does not respond.
func (w *Watched) Free() (int64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if silent := time.Since(w.answered); silent > probeInterval+hangTimeout {
		return 0, fmt.Errorf("the disk has not responded for %v", silent.Round(time.Second))
	}
	return w.free, w.err
}

// Ready returns an error if the disk does not respond, is gone, or is read-only.
func (w *Watched) Ready() error {
	if _, err := w.Free(); err != nil {
		return err
	}
	return w.dir.Writable()
}

// Watch probes the disk every second until ctx is done.
func (w *Watched) Watch(ctx context.Context) {
	leavable(ctx, func() {
		for ctx.Err() == nil {
			free, err := w.dir.probe()
			w.mu.Lock()
			w.answered, w.free, w.err = time.Now(), free, err
			w.mu.Unlock()
			sleep(ctx, probeInterval)
		}
	})
}

// probe writes a byte to the disk and returns the free space. It ignores write errors, because a full or read-only disk
// still serves reads.
func (d *Dir) probe() (free int64, err error) {
	_, _ = d.lock.WriteAt([]byte{0}, 0)
	_ = d.lock.Sync()
	if errors.Is(d.Writable(), syscall.EROFS) {
		return 0, nil // keeps API services from choosing this disk
	}
	return d.Free()
}

// Follow calls changed whenever files may have been added or removed, and when a missing root is back. If changed
// fails, Follow calls it again. It returns when ctx is done.
func (w *Watched) Follow(ctx context.Context, changed func() error) {
	leavable(ctx, func() {
		var seen time.Time // modification time of the directory at the last call; zero: call again
		for ctx.Err() == nil {
			start := time.Now()
			info, err := os.Stat(w.dir.objects)
			if err != nil || w.dir.present() != nil {
				seen = time.Time{}
			} else if now := info.ModTime(); !now.Equal(seen) {
				if seen = now; changed() != nil || start.Sub(now) < changeDoubt {
					seen = time.Time{}
				}
			}
			sleep(ctx, max(probeInterval, followShare*time.Since(start)))
		}
	})
}

// leavable runs work, and returns when ctx is done, even if work hangs on a dead disk.
func leavable(ctx context.Context, work func()) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		work()
	}()
	<-ctx.Done()
	select {
	case <-ended:
	case <-time.After(leaveTimeout):
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
