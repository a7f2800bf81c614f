// Package files stores files atomically: a file is on disk with all its bytes, or it does not exist.
//
// Making a file durable takes four steps, as in restic's local backend: write it under a temporary name, fsync it,
// rename it, fsync the directory.
package files

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
)

// errNotFile means that the name belongs to a directory, a FIFO or a device.
var errNotFile = errors.New("not a regular file")

// Dir is a STORE_ROOT. It is safe for concurrent use.
type Dir struct {
	objects    string // whole files
	temp       string // files that are being written
	quarantine string // corrupt files
	lock       *os.File
	moving     sync.Mutex // held by Quarantine
	failed     atomic.Pointer[failure]
	recoveries int // used by probe only

	partitioned bool // from chapter 8 on: see partitions.go
	partitions  [partitionCount]partition
}

// Save stores body, up to EOF, in a file called name. If it returns nil, the file is durable. After an error, either
// nothing has changed or the complete new file is in place. For size, see Create.
func (d *Dir) Save(name string, body io.Reader, size int64) error {
	t, err := d.Create(size)
	if err != nil {
		return fmt.Errorf("save %s: %w", name, err)
	}
	if _, err := t.Append(body); err != nil {
		return errors.Join(fmt.Errorf("save %s: %w", name, err), t.Drop())
	}
	return t.Commit(name)
}

// Temp is a file that is being written. End it with Commit or Drop. It is not safe for concurrent use.
type Temp struct {
	dir  *Dir
	file *os.File
}

// Create starts a new file, which is invisible until Commit. It returns syscall.ENOSPC if the disk has no space for
// size bytes (−1: unknown), but it does not reserve the space.
func (d *Dir) Create(size int64) (*Temp, error) {
	if err := d.fits(size); err != nil {
		return nil, err
	}
	return d.create()
}

func (d *Dir) create() (*Temp, error) {
	if err := d.Failure(); err != nil {
		return nil, err
	}
	f, err := os.CreateTemp(d.temp, "*")
	if err != nil {
		return nil, d.noteFailure(err)
	}
	return &Temp{d, f}, nil
}

// Append copies a body into the file until io.EOF, and returns the number of bytes. An error that only wraps io.EOF
// means that the body broke off, so Append returns it.
func (t *Temp) Append(from io.Reader) (int64, error) {
	n, err := io.Copy(t.file, from)
	if errors.Is(err, syscall.EIO) {
		err = t.dir.noteFailure(err)
	}
	return n, err
}

// Commit makes the file durable and then visible as name. It replaces an older file. After an error the new file is
// either missing or complete.
func (t *Temp) Commit(name string) error {
	if err := t.dir.prepare(name); err != nil {
		return t.dir.noteFailure(errors.Join(err, t.Drop()))
	}
	return t.dir.noteFailure(t.commitTo(t.dir.path(name)))
}

// commitTo closes the file and makes it durable as path. If it fails before the file has that name, it removes the
// file.
func (t *Temp) commitTo(path string) error {
	err := errors.Join(t.file.Sync(), t.file.Close())
	if err == nil {
		err = os.Rename(t.file.Name(), path)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("commit %s: %w", filepath.Base(path), err), os.Remove(t.file.Name()))
	}
	// Without this, a power cut could undo the rename.
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes the file names in a directory durable.
func SyncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Drop discards the file.
func (t *Temp) Drop() error {
	return errors.Join(t.file.Close(), os.Remove(t.file.Name()))
}

// Written returns the bytes written so far, and their number. They can be read until Commit or Drop.
func (t *Temp) Written() (io.ReaderAt, int64, error) {
	info, err := t.file.Stat()
	if err != nil {
		return nil, 0, err
	}
	return t.file, info.Size(), nil
}

// Open opens a file and returns its size in bytes. The caller closes it. A later Commit of the same name does not
// affect the open file. The error is fs.ErrNotExist if there is no such file, and ErrGone if the whole root is gone.
func (d *Dir) Open(name string) (*os.File, int64, error) {
	// Without O_NONBLOCK, opening a FIFO would wait for a writer.
	f, err := os.OpenFile(d.path(name), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, 0, d.orGone(err)
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = &os.PathError{Op: "open", Path: f.Name(), Err: errNotFile}
	}
	if err != nil {
		_ = f.Close() // opened for reading
		return nil, 0, err
	}
	return f, info.Size(), nil
}

// Has reports whether there is a file, or even a directory, with this name.
func (d *Dir) Has(name string) (bool, error) {
	_, err := os.Stat(d.path(name))
	err = d.orGone(err)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// Names calls do with the name of every file, in no particular order, until do returns an error. It returns ErrGone
// if the root is gone, because it may have missed some names.
func (d *Dir) Names(do func(name string) error) error {
	return d.namesIn(d.objects, d.refusingPartitions(do))
}

func (d *Dir) namesIn(path string, do func(name string) error) error {
	dir, err := os.Open(path)
	if err != nil {
		return d.orGone(err)
	}
	defer dir.Close() // opened for reading
	for {
		names, err := dir.Readdirnames(1000) // in batches: there may be millions
		if errors.Is(err, io.EOF) {
			return d.present()
		}
		if err != nil {
			return err
		}
		for _, name := range names {
			if err := do(name); err != nil {
				return err
			}
		}
	}
}

// Remove deletes a file and returns its size in bytes.
func (d *Dir) Remove(name string) (size int64, err error) {
	path := d.path(name)
	info, err := os.Lstat(path)
	if err != nil {
		return 0, d.orGone(err)
	}
	return info.Size(), os.Remove(path)
}

// Write durably stores a small file at any path on the same file system. It works even if Create returns ENOSPC,
// because it may use the reserve.
func (d *Dir) Write(path string, content []byte) error {
	t, err := d.create()
	if err != nil {
		return err
	}
	if _, err := t.file.Write(content); err != nil {
		return errors.Join(err, t.Drop())
	}
	return t.commitTo(path)
}
