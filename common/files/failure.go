package files

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"gostore/common/httpd"
)

// Linux reports a failed write to only one fsync. The next one may succeed although the data is lost. So Dir remembers
// the failure, and commits nothing until the disk has worked again for a while.

const (
	// recoveryTime is how long a disk must pass all probes after its first failure. The time doubles with each further
	// one, up to maxDoublings times, because a disk may pass the probes and still fail real commits.
	recoveryTime = 5 * time.Second
	maxDoublings = 6
)

// failure is the last I/O error of a disk.
type failure struct {
	err  error
	time time.Time
}

// Failure returns a 503 from a failed fsync until Watch finds that the disk works again. Check it before you
// acknowledge a file that already exists. It makes no system call.
func (d *Dir) Failure() error {
	if f := d.failed.Load(); f != nil {
		return httpd.Unavailable("the disk takes no new files, because a write or fsync has failed: %v", f.err)
	}
	return nil
}

// noteFailure records err if it means that the disk has failed. A full or read-only disk has not. It returns err
// joined with Failure, because the fsync of another commit may have received the error that was meant for this one.
func (d *Dir) noteFailure(err error) error {
	var call *os.PathError
	noSpace := errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EROFS)
	if errors.Is(err, syscall.EIO) {
		d.failed.Store(&failure{syscall.EIO, time.Now()})
	} else if errors.As(err, &call) && call.Op == "sync" && !noSpace {
		d.failed.Store(&failure{call.Err, time.Now()})
	}
	return errors.Join(d.Failure(), err)
}

// probe writes a byte to the disk, and returns the error of its fsync. It blocks if the disk hangs. After a failure it
// also tries what a commit needs, because the disk may fail only for new files or for directories.
func (d *Dir) probe() (unsynced error) {
	_, err := d.lock.WriteAt([]byte{0}, 0)
	unsynced = d.lock.Sync()
	_ = d.noteFailure(errors.Join(unsynced, err)) // measure finds out whether the disk is full or read-only
	last := d.failed.Load()
	if last == nil {
		return unsynced
	}
	if err := errors.Join(d.syncNewFile(), d.syncDirs()); err != nil {
		_ = d.noteFailure(err)
	} else if time.Since(last.time) >= recoveryTime<<min(d.recoveries, maxDoublings) {
		d.recoveries++
		d.failed.CompareAndSwap(last, nil) // unless a commit has just failed
	}
	return unsynced
}

// syncNewFile writes and fsyncs a temporary file, and removes it.
func (d *Dir) syncNewFile() error {
	f, err := os.CreateTemp(d.temp, "*")
	if err != nil {
		return err
	}
	_, err = f.Write([]byte{0})
	return errors.Join(f.Sync(), err, f.Close(), os.Remove(f.Name()))
}

// syncDirs makes the names in the root and in objects/ durable.
func (d *Dir) syncDirs() error {
	return errors.Join(SyncDir(filepath.Dir(d.objects)), SyncDir(d.objects), d.syncPartitions())
}

// CommitOrUndo makes the file durable and then visible as name. If that fails after the rename, it removes the file.
// Otherwise a store that skips files it already has would find it on a retry, although its name is not durable. The
// caller must prevent concurrent changes to the name.
func (t *Temp) CommitOrUndo(name string) error {
	written, err := t.file.Stat()
	if err != nil {
		return errors.Join(err, t.Drop())
	}
	if err = t.Commit(name); err == nil {
		return nil
	}
	path := t.dir.path(name)
	if now, missing := os.Lstat(path); missing == nil && os.SameFile(written, now) {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}
