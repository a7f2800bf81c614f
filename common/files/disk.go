package files

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

const (
	// reserve is how many bytes new files leave free, because directories grow too.
	reserve = 1 << 20
	// reserveInodes is how many inodes they leave free, for the quarantine and for Write.
	reserveInodes = 16
	// mayCreate is W_OK | X_OK of access(2): the permissions needed to create a file in a directory.
	mayCreate = 2 | 1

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
	if err := d.present(); err != nil {
		return 0, err
	}
	var fs syscall.Statfs_t
	if err := syscall.Statfs(d.objects, &fs); err != nil {
		return 0, fmt.Errorf("statfs %s: %w", d.objects, err)
	}
	if fs.Files > 0 && fs.Ffree <= reserveInodes { // a file system without a limit, such as btrfs, reports 0 of 0
		return 0, nil
	}
	return max(int64(fs.Bavail)*int64(fs.Bsize)-reserve, 0), nil //nolint:unconvert // the types differ between systems
}

// Writable returns an error if the process may not create files, or if the root is gone. It is syscall.EROFS if the
// file system is read-only. The kernel remounts it that way when the disk fails.
func (d *Dir) Writable() error {
	if err := d.present(); err != nil {
		return err
	}
	for _, dir := range []string{d.objects, d.temp} {
		if err := syscall.Access(dir, mayCreate); err != nil {
			return fmt.Errorf("cannot write to STORE_ROOT/%s: %w", filepath.Base(dir), err)
		}
	}
	return d.partitionsWritable()
}

// fits returns syscall.ENOSPC if there is no space for size bytes (−1: unknown).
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

	mu         sync.Mutex // guards the result of the last probe
	answered   time.Time
	free       int64
	err        error // the disk is unusable
	unwritable error // the disk only serves reads
}

// NewWatched returns a Watched for dir. It blocks if the disk hangs.
func NewWatched(dir *Dir) *Watched {
	w := &Watched{dir: dir}
	w.measure(nil)
	return w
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

// Ready returns an error if the disk does not respond or has failed, or was gone or not writable at the last probe.
func (w *Watched) Ready() error {
	if _, err := w.Free(); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return cmp.Or(w.unwritable, w.dir.Failure())
}

// Watch probes the disk every second until ctx is done. It logs when the disk fails and when it recovers.
func (w *Watched) Watch(ctx context.Context, log *slog.Logger) {
	leavable(ctx, func() {
		var before error
		for ctx.Err() == nil {
			w.measure(w.dir.probe())
			now := w.dir.Failure()
			if now != nil && before == nil {
				log.Error("the disk has failed: check the kernel's log, and replace the disk", "error", now)
			} else if now == nil && before != nil {
				log.Info("the disk works again")
			}
			before = now
			sleep(ctx, probeInterval)
		}
	})
}

// measure records the state of the disk. unsynced is the result of the probe: some disks say only in an fsync that
// they are full or read-only.
func (w *Watched) measure(unsynced error) {
	free, err := w.dir.Free()
	unwritable := cmp.Or(w.dir.Writable(), w.dir.Failure(), unsynced)
	if unwritable != nil {
		free = 0 // keeps API services from choosing this disk
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answered, w.free, w.err, w.unwritable = time.Now(), free, err, unwritable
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
