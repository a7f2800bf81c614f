// Package storedir manages the directory of "gostore server":
//
//	key          the store's key, unless the user sets ACCOUNTS_KEY
//	credentials  the first account, for a shell
//	disks/1 … 6  the STORE_ROOT of each data service
//	index/       the embedded Elasticsearch
//	spool/       pieces of uploads that are arriving
//	run/         the sockets of all parts
//	unfinished   exists until the first start has done all its steps
//
// Only its owner can enter it. That is all that protects the sockets.
package storedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"gostore/common/files"
)

const unfinished = "unfinished"

// ErrInUse means that another process has locked the directory.
var ErrInUse = errors.New("another process is using this store")

// Dir is an open directory with a store, or for a new one.
type Dir struct {
	Path string // absolute

	file *os.File // carries the lock
}

// Open opens an existing store. The caller must close it.
func Open(path string) (*Dir, error) {
	d, err := open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no store in %s: the directory does not exist", path)
	}
	if err != nil {
		return nil, err
	}

	if !d.hasStore() {
		return nil, errors.Join(fmt.Errorf("there is no store in %s", d.Path), d.Close())
	}
	return d, nil
}

// OpenOrCreate opens and locks a store. It begins a new one if the directory is empty or missing.
// The caller must close it.
func OpenOrCreate(path string) (*Dir, error) {
	if err := makeDir(path); err != nil {
		return nil, err
	}
	d, err := open(path)
	if err != nil {
		return nil, err
	}

	if err := d.claim(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// makeDir does not create the parent, because that may be on a disk that is not mounted.
func makeDir(path string) error {
	parent := filepath.Dir(filepath.Clean(path))

	err := os.Mkdir(path, 0o700)
	switch {
	case errors.Is(err, fs.ErrExist):
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("cannot create %s, because %s does not exist: is its disk mounted?", path, parent)
	case err != nil:
		return err
	}
	return files.SyncDir(parent)
}

func open(path string) (*Dir, error) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}

	file, err := os.OpenFile(absolute, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("%w: only its owner and root can use a store", err)
	}
	if err != nil {
		return nil, err
	}

	if err := becomeOwner(file); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &Dir{Path: absolute, file: file}, nil
}

// claim locks the directory, and marks it as a new store if it is empty.
func (d *Dir) claim() error {
	const attempts = 20 // a killed server may need a moment to disappear

	err := d.Lock()
	for try := 1; errors.Is(err, ErrInUse) && try < attempts; try++ {
		time.Sleep(100 * time.Millisecond)
		err = d.Lock()
	}
	if err != nil {
		return err
	}

	if !d.hasStore() {
		if err := d.begin(); err != nil {
			return err
		}
	}
	return d.Prepare()
}

// begin marks an empty directory as a new store.
func (d *Dir) begin() error {
	if exists(d.KeyFile()) && exists(d.Index()) {
		return fmt.Errorf("the store in %s has lost its objects: restore or mount %s", d.Path, d.join("disks"))
	}

	entries, err := os.ReadDir(d.Path)
	if err != nil {
		return err
	}

	for _, entry := range entries {
		isMarker := entry.Name() == unfinished && d.IsNew()
		if !isMarker && entry.Name() != "lost+found" { // a new file system has it
			return fmt.Errorf("%s has no store, but other files, such as %q: choose an empty or new directory",
				d.Path, entry.Name())
		}
	}

	if err := d.makePrivate(); err != nil {
		return err
	}
	if err := os.WriteFile(d.join(unfinished), nil, 0o600); err != nil {
		return err
	}
	return files.SyncDir(d.Path)
}

// hasStore needs no particular file, so that a store opens after the loss of any one.
func (d *Dir) hasStore() bool {
	hasShards := func(disk string) bool { return exists(filepath.Join(disk, "objects")) }
	isBegun := d.IsNew() && exists(d.join("disks")) // a user may have a file with the marker's name
	return isBegun || slices.ContainsFunc(d.Disks(), hasShards)
}

// Lock keeps other processes from running the store, until Close. It may return ErrInUse.
func (d *Dir) Lock() error {
	err := syscall.Flock(int(d.file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		err = ErrInUse
	}
	if err != nil {
		return fmt.Errorf("%s: %w", d.Path, err)
	}
	return nil
}

// Prepare makes a locked directory private, and creates the directories in it.
func (d *Dir) Prepare() error {
	if err := d.makePrivate(); err != nil {
		return err
	}

	for _, path := range []string{d.join("disks"), d.join("run"), d.Spool()} {
		if err := os.MkdirAll(path, 0o700); err != nil {
			return err
		}
	}
	return files.SyncDir(d.Path)
}

func (d *Dir) makePrivate() error {
	if err := d.file.Chmod(0o700); err != nil {
		return fmt.Errorf("the store must belong to this user: %w", err)
	}
	return nil
}

// IsNew reports whether no start has called Finish yet.
func (d *Dir) IsNew() bool {
	marker, err := os.Lstat(d.join(unfinished))
	return err == nil && marker.Mode().IsRegular() && marker.Size() == 0
}

// Finish notes that the store is complete. From now on, a missing key or index is a loss.
func (d *Dir) Finish() error {
	if err := os.Remove(d.join(unfinished)); err != nil {
		return err
	}
	return files.SyncDir(d.Path)
}

// Spool returns the SPOOL_DIR of the API service.
func (d *Dir) Spool() string { return d.join("spool") }

// Close releases the lock.
func (d *Dir) Close() error { return d.file.Close() }

func (d *Dir) join(name string) string { return filepath.Join(d.Path, name) }

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
