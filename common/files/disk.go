package files

import (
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
	// reserveBytes is how many bytes new files leave free, because directories grow too.
	reserveBytes = 1 << 20
	// reserveInodes is how many inodes they leave free, for the quarantine and for Write.
	reserveInodes = 16
	// mayCreate is W_OK | X_OK of access(2): the permissions needed to create a file in a
	// directory.
	mayCreate = 2 | 1

	// probeInterval is the time between two probes of the disk.
	probeInterval = time.Second
	// hangTimeout is how long a probe may take. An fsync on a busy disk is slow.
	hangTimeout = 2 * time.Second
	// stopTimeout is how long Watch and Follow wait for a hung disk before they return.
	stopTimeout = time.Second
	// modTimeResolution is how long a directory may keep its modification time although it has
	// changed again.
	modTimeResolution = 2 * time.Second
	// followShare limits Follow to 1/followShare of the time, because listing a large directory
	// takes long.
	followShare = 50
)

// Free returns how many bytes new files can still use. That is 0 without free inodes, because each
// file needs one.
func (d *Dir) Free() (int64, error) {
	if err := d.CheckRoot(); err != nil {
		return 0, err
	}

	space, err := SpaceAt(d.objects)
	if err != nil {
		return 0, err
	}

	if !space.hasMoreInodesThan(reserveInodes) {
		return 0, nil
	}
	return max(space.Available-reserveBytes, 0), nil
}

// Writable returns an error if the process may not create files, or if the root is gone. It is
// syscall.EROFS if the file system is read-only. The kernel remounts it that way when the disk
// fails.
func (d *Dir) Writable() error {
	if err := d.CheckRoot(); err != nil {
		return err
	}

	for _, dir := range []string{d.objects, d.temp} {
		if err := syscall.Access(dir, mayCreate); err != nil {
			return fmt.Errorf("cannot write to STORE_ROOT/%s: %w", filepath.Base(dir), err)
		}
	}

	return d.checkPartitionsWritable()
}

// checkSpace returns syscall.ENOSPC if there is no space for size bytes (−1: unknown).
func (d *Dir) checkSpace(size int64) error {
	free, err := d.Free()
	if err != nil {
		return err
	}

	if free == 0 || free < size {
		return fmt.Errorf("file of %d bytes, %d bytes free: %w", size, free, syscall.ENOSPC)
	}
	return nil
}

// Watched checks a disk in the background and remembers the result, because a system call on a hung
// disk does not return. It is safe for concurrent use.
type Watched struct {
	dir       *Dir
	hadFailed bool // only Probe uses it

	mu           sync.Mutex // guards the result of the last probe
	probingSince time.Time  // zero between two probes
	free         int64
	freeErr      error // the disk is unusable
	writeErr     error // the disk only serves reads
	removeErr    error // it cannot even remove files
}

// NewWatched returns a Watched for dir. It blocks if the disk hangs.
func NewWatched(dir *Dir) *Watched {
	w := &Watched{dir: dir}
	w.measure(nil)
	return w
}

// Free returns how many bytes were free at the last probe, or an error if the disk does not
// respond.
func (w *Watched) Free() (int64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	silence := time.Since(w.probingSince)
	if !w.probingSince.IsZero() && silence > hangTimeout {
		return 0, fmt.Errorf("the disk has not responded for %v", silence.Round(time.Second))
	}
	return w.free, w.freeErr
}

// Ready returns an error if the disk does not respond or has failed, or was gone or not writable at
// the last probe.
func (w *Watched) Ready() error {
	if _, err := w.Free(); err != nil {
		return err
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	if w.writeErr != nil {
		return w.writeErr
	}
	return w.dir.Failure()
}

// CanRemove reports whether Dir.Writable succeeded at the last probe.
func (w *Watched) CanRemove() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.removeErr == nil
}

// Watch probes the disk every second until ctx is done.
func (w *Watched) Watch(ctx context.Context, log *slog.Logger) {
	RunUntilDone(ctx, func() {
		for ctx.Err() == nil {
			w.Probe(log)
			sleep(ctx, probeInterval)
		}
	})
}

// Probe probes the disk once, and blocks if it hangs. It logs when the disk fails and when it
// recovers. Only one goroutine at a time may call it.
func (w *Watched) Probe(log *slog.Logger) {
	w.mu.Lock()
	w.probingSince = time.Now()
	w.mu.Unlock()

	syncErr := w.dir.probe()
	w.measure(syncErr)

	err := w.dir.Failure()
	hasFailed := err != nil
	if hasFailed && !w.hadFailed {
		log.Error("the disk has failed: check the kernel's log. It may still serve reads, "+
			`so see "When fsync fails" in docs/operations.md before you replace it`, "error", err)
	}
	if w.hadFailed && !hasFailed {
		log.Info("the disk works again")
	}
	w.hadFailed = hasFailed
}

// measure records the state of the disk. syncErr is the result of the probe's fsync.
func (w *Watched) measure(syncErr error) {
	free, freeErr := w.dir.Free()
	removeErr := w.dir.Writable()
	writeErr := w.whyNotWritable(removeErr, syncErr)
	if writeErr != nil {
		free = 0 // keeps API services from choosing this disk
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	w.probingSince = time.Time{}
	w.free = free
	w.freeErr = freeErr
	w.writeErr = writeErr
	w.removeErr = removeErr
}

// whyNotWritable returns why the disk takes no new files, or nil if it does.
func (w *Watched) whyNotWritable(removeErr, syncErr error) error {
	if removeErr != nil {
		return removeErr
	}
	if err := w.dir.Failure(); err != nil {
		return err
	}
	return syncErr // some disks say only in an fsync that they are full or read-only
}

// Follow calls changed whenever files may have been added or removed, and when a missing root is
// back. If changed fails, Follow calls it again. It returns when ctx is done.
func (w *Watched) Follow(ctx context.Context, changed func() error) {
	RunUntilDone(ctx, func() {
		var reported time.Time
		for ctx.Err() == nil {
			start := time.Now()
			reported = w.reportChange(reported, changed)
			sleepAfterListing(ctx, time.Since(start))
		}
	})
}

// reportChange calls changed, unless objects/ still has the modification time that was reported
// last. It returns the time to pass next. That is zero if changed must be called again in any case.
func (w *Watched) reportChange(reported time.Time, changed func() error) time.Time {
	start := time.Now()
	info, err := os.Stat(w.dir.objects)
	if err != nil {
		return time.Time{}
	}
	if err := w.dir.CheckRoot(); err != nil {
		return time.Time{}
	}

	modified := info.ModTime()
	if modified.Equal(reported) {
		return reported
	}

	if err := changed(); err != nil {
		return time.Time{}
	}
	if start.Sub(modified) < modTimeResolution {
		return time.Time{} // the next change may get the same modification time
	}
	return modified
}

// PauseAfterListing returns a much longer time than listing the files took, to leave the disk to
// clients.
func PauseAfterListing(took time.Duration) time.Duration {
	return followShare * took
}

func sleepAfterListing(ctx context.Context, took time.Duration) {
	sleep(ctx, max(probeInterval, PauseAfterListing(took)))
}

// RunUntilDone runs work, and returns when ctx is done, even if work hangs on a dead disk.
func RunUntilDone(ctx context.Context, work func()) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		work()
	}()

	<-ctx.Done()
	select {
	case <-ended:
	case <-time.After(stopTimeout):
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
