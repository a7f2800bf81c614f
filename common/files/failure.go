package files

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"gostore/common/httpd"
)

// Linux reports a failed write to only one fsync. The next one may succeed although the data is
// lost. So Dir remembers the failure, and commits nothing until the disk has worked again for a
// while.

const (
	// recoveryTime is how long a disk must pass all probes after its first failure. The time
	// doubles with each further one, up to maxDoublings times, because a disk may pass the probes
	// and still fail real commits.
	recoveryTime = 5 * time.Second
	maxDoublings = 6
)

// failure is the last I/O error of a disk.
type failure struct {
	err  error
	time time.Time
}

// Failure returns a 503 after an fsync has failed, until Watch finds that the disk works again.
// Check it before you acknowledge a file that already exists. It makes no system call.
func (d *Dir) Failure() error {
	last := d.lastFailure.Load()
	if last == nil {
		return nil
	}
	return httpd.Unavailable("the disk takes no new files, because a write or fsync has failed: %v", last.err)
}

// noteFailure records err if it means that the disk has failed. A full or read-only disk has not.
//
// It returns err joined with Failure. So it may return an error even if err is nil: the fsync of
// another commit may have received the error that was meant for this one.
func (d *Dir) noteFailure(err error) error {
	var pathErr *os.PathError
	isFromSync := errors.As(err, &pathErr) && pathErr.Op == "sync"

	if errors.Is(err, syscall.EIO) {
		d.lastFailure.Store(&failure{err: syscall.EIO, time: time.Now()})
	} else if isFromSync && !isFullOrReadOnly(err) {
		d.lastFailure.Store(&failure{err: pathErr.Err, time: time.Now()})
	}

	return errors.Join(d.Failure(), err)
}

func isFullOrReadOnly(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EROFS)
}

// probe writes a byte to the disk, to find out whether it has failed or recovered. It returns the
// error of the fsync, and blocks if the disk hangs.
func (d *Dir) probe() error {
	_, writeErr := d.lock.WriteAt([]byte{0}, 0)
	syncErr := d.lock.Sync()
	_ = d.noteFailure(errors.Join(syncErr, writeErr)) // the caller checks for a full or read-only disk

	if last := d.lastFailure.Load(); last != nil {
		d.tryToRecover(last)
	}
	return syncErr
}

// tryToRecover forgets the last failure if it is old enough and the disk works. It tries all that a
// commit needs, because the disk may fail only for new files or for directories.
func (d *Dir) tryToRecover(last *failure) {
	fileErr := d.syncNewFile()
	dirsErr := d.syncDirs()
	if err := errors.Join(fileErr, dirsErr); err != nil {
		_ = d.noteFailure(err) // the next probe tries again
		return
	}

	doublings := min(d.recoveries, maxDoublings)
	wait := recoveryTime << doublings
	if time.Since(last.time) < wait {
		return
	}

	d.recoveries++
	d.lastFailure.CompareAndSwap(last, nil) // unless a commit has just failed
}

// syncNewFile writes and fsyncs a temporary file, and removes it.
func (d *Dir) syncNewFile() error {
	file, err := os.CreateTemp(d.temp, "*")
	if err != nil {
		return err
	}

	// All steps run: any of them may reveal a failure, and the file must not stay.
	_, writeErr := file.Write([]byte{0})
	syncErr := file.Sync()
	closeErr := file.Close()
	removeErr := os.Remove(file.Name())

	// The fsync's error comes first, because noteFailure examines only the first os.PathError.
	return errors.Join(syncErr, writeErr, closeErr, removeErr)
}

// syncDirs makes the names in the root and in objects/ durable. It goes on after an error, because
// a harmless one must not hide a failure of the disk.
func (d *Dir) syncDirs() error {
	rootErr := SyncDir(filepath.Dir(d.objects))
	objectsErr := SyncDir(d.objects)
	partitionsErr := d.syncPartitions()
	return errors.Join(rootErr, objectsErr, partitionsErr)
}

// CommitOrUndo makes the file durable and then visible as name. If that fails after the rename, it
// removes the file. Otherwise a store that skips files it already has would find it on a retry,
// although its name is not durable. The caller must prevent concurrent changes to the name.
func (t *Temp) CommitOrUndo(name string) error {
	written, err := t.file.Stat()
	if err != nil {
		dropErr := t.Drop()
		return errors.Join(err, dropErr)
	}

	if err := t.Commit(name); err != nil {
		removeErr := removeIfSame(t.dir.path(name), written)
		return errors.Join(err, removeErr)
	}
	return nil
}

// removeIfSame removes path if it is known to be a name of file.
func removeIfSame(path string, file os.FileInfo) error {
	found, err := os.Lstat(path)
	if err != nil || !os.SameFile(file, found) {
		return nil
	}
	return os.Remove(path)
}
