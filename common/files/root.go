package files

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"gostore/common/httpd"
)

// ErrInUse is returned by Open if another process has opened the root.
var ErrInUse = errors.New("in use by another process")

// ErrGone means that the root has disappeared since Open: its disk was unmounted, or the directory renamed. A missing
// file may still exist on that disk.
var ErrGone = httpd.Unavailable("the store root is gone: is its disk mounted?")

// Open opens a store root and locks it until Close, so that no other process can open it. It creates missing
// directories and deletes the temporary files of a process that crashed. A read-only root can only be opened if an
// earlier Open has created its directories.
func Open(root string) (*Dir, error) {
	d := &Dir{
		objects:    filepath.Join(root, "objects"),
		temp:       filepath.Join(root, "temp"),
		quarantine: filepath.Join(root, "quarantine"),
	}
	if err := d.open(root); err != nil {
		return nil, fmt.Errorf("store root %s: %w", root, err)
	}
	return d, nil
}

func (d *Dir) open(root string) (err error) {
	for _, path := range []string{d.objects, d.temp} {
		if err := os.MkdirAll(path, 0o755); err != nil {
			return err
		}
	}
	if err := sameFileSystem(d.objects, d.temp); err != nil {
		return err
	}
	if d.lock, err = lockFile(filepath.Join(root, "lock")); err != nil {
		return err
	}
	// Remove temp/ itself, not its entries: it may be a symbolic link, and the target is not ours to empty.
	err = errors.Join(os.RemoveAll(d.temp), os.MkdirAll(d.temp, 0o755))
	if errors.Is(err, syscall.EROFS) {
		err = nil
	}
	// A process that crashed may have renamed a file without syncing objects/. A disk that has failed still serves reads.
	if unsynced := d.noteFailure(d.syncDirs()); d.Failure() == nil {
		err = errors.Join(err, unsynced)
	}
	if err != nil {
		return errors.Join(err, d.Close())
	}
	return nil
}

// Close unlocks the root. Open files stay usable.
func (d *Dir) Close() error { return d.lock.Close() }

// lockFile locks a file. The kernel releases the lock when the process ends, even after a crash.
func lockFile(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if errors.Is(err, syscall.EROFS) {
		f, err = os.Open(path)
	}
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = f.Close() // nothing was written to it
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, ErrInUse
		}
		return nil, fmt.Errorf("lock: %w", err) // for example on a file system without locks
	}
	return f, nil
}

// sameFileSystem returns an error if files cannot be renamed from one directory to the other.
func sameFileSystem(a, b string) error {
	var inA, inB syscall.Stat_t
	if err := errors.Join(syscall.Stat(a, &inA), syscall.Stat(b, &inB)); err != nil {
		return err
	}
	if inA.Dev != inB.Dev {
		return fmt.Errorf("%s and %s are on different file systems: mount one at the store root instead", a, b)
	}
	return nil
}

// present returns ErrGone if the root is gone. If another disk is in its place, the lock file is a different one.
func (d *Dir) present() error {
	opened, err := d.lock.Stat()
	if err != nil {
		return err
	}
	now, err := os.Stat(d.lock.Name())
	if _, missing := os.Stat(d.objects); err != nil || missing != nil || !os.SameFile(opened, now) {
		return ErrGone
	}
	return nil
}

// orGone returns err, or ErrGone if a file is missing because the whole root is gone.
func (d *Dir) orGone(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return cmp.Or(d.present(), err)
	}
	return err
}
