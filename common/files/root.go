package files

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"gostore/common/httpd"
)

// ErrInUse is returned by Open if another process has opened the root.
var ErrInUse = errors.New("in use by another process")

// ErrGone means that the root has disappeared since Open: its disk was unmounted, or the directory
// renamed. A missing file may still exist on that disk.
var ErrGone = httpd.Unavailable("the store root is gone: is its disk mounted?")

// Open opens a store root and locks it until Close, so that no other process can open it. It
// creates missing directories, closes them to other users, and deletes the temporary files of a
// process that crashed. A read-only root can only be opened if an earlier Open has created its
// directories.
func Open(root string) (*Dir, error) {
	d := &Dir{
		objects:    filepath.Join(root, "objects"),
		temp:       filepath.Join(root, "temp"),
		quarantine: filepath.Join(root, "quarantine"),
	}
	if err := d.setUp(root); err != nil {
		return nil, fmt.Errorf("store root %s: %w", root, err)
	}
	return d, nil
}

// setUp creates the directories, locks the root, and cleans up after a process that crashed.
func (d *Dir) setUp(root string) error {
	if err := MakePrivateDir(d.objects); err != nil {
		return err
	}
	if err := os.MkdirAll(d.temp, privateDir); err != nil { // emptyTemp replaces an existing one
		return err
	}
	if err := checkSameFileSystem(d.objects, d.temp); err != nil {
		return err
	}

	lock, err := lockFile(filepath.Join(root, "lock"))
	if err != nil {
		return err
	}
	d.lock = lock

	tempErr := d.emptyTemp()
	d.makeRootPrivate(root)
	syncErr := d.syncAfterCrash()
	if tempErr != nil || syncErr != nil {
		closeErr := d.Close()
		return errors.Join(tempErr, syncErr, closeErr)
	}
	return nil
}

// emptyTemp deletes all temporary files, unless the disk is read-only.
func (d *Dir) emptyTemp() error {
	// Remove temp/ itself, not its entries: it may be a symbolic link, and the target is not ours
	// to empty.
	removeErr := os.RemoveAll(d.temp)
	mkdirErr := os.MkdirAll(d.temp, privateDir)

	err := errors.Join(removeErr, mkdirErr)
	if errors.Is(err, syscall.EROFS) {
		return nil
	}
	return err
}

// syncAfterCrash syncs the directories. A process that crashed may have renamed a file without
// doing so.
func (d *Dir) syncAfterCrash() error {
	err := d.syncDirs()
	if isUnsupported(err) && d.Writable() == nil { // a read-only file system needs no fsync
		return fmt.Errorf("its file system cannot fsync a directory, so a crash could lose new files: "+
			"use a local one, such as ext4 or XFS, or a Docker volume instead of a shared folder: %w", err)
	}

	err = d.noteFailure(err)
	if d.Failure() != nil {
		return nil // a disk that has failed still serves reads
	}
	return err
}

// isUnsupported reports whether an fsync has failed because the file system does not have that call.
func isUnsupported(err error) bool {
	return errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported)
}

// Close unlocks the root. Open files stay usable.
func (d *Dir) Close() error { return d.lock.Close() }

// lockFile locks a file. The kernel releases the lock when the process ends, even after a crash.
func lockFile(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, privateFile)
	if errors.Is(err, syscall.EROFS) { // a read-only disk can still serve reads
		file, err = os.Open(path)
	}
	if err != nil {
		return nil, err
	}

	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = file.Close() // nothing was written to it
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, ErrInUse
		}
		return nil, fmt.Errorf("lock: %w", err) // for example on a file system without locks
	}
	return file, nil
}

// checkSameFileSystem returns an error if files cannot be renamed from one directory to the other.
func checkSameFileSystem(a, b string) error {
	var statA, statB syscall.Stat_t
	if err := syscall.Stat(a, &statA); err != nil {
		return err
	}
	if err := syscall.Stat(b, &statB); err != nil {
		return err
	}

	if statA.Dev != statB.Dev {
		return fmt.Errorf("%s and %s are on different file systems: mount one at the store root instead", a, b)
	}
	return nil
}

// CheckRoot returns ErrGone if the root has disappeared since Open.
func (d *Dir) CheckRoot() error {
	ourLock, err := d.lock.Stat()
	if err != nil {
		return err
	}

	lockOnDisk, err := os.Stat(d.lock.Name())
	if err != nil {
		return ErrGone
	}
	if !os.SameFile(ourLock, lockOnDisk) {
		return ErrGone // another disk is mounted in its place
	}

	if _, err := os.Stat(d.objects); err != nil {
		return ErrGone
	}
	return nil
}

// explainMissing returns err, or ErrGone if a file is missing because the whole root is gone.
func (d *Dir) explainMissing(err error) error {
	if !errors.Is(err, os.ErrNotExist) {
		return err
	}

	if rootErr := d.CheckRoot(); rootErr != nil {
		return rootErr
	}
	return err
}
