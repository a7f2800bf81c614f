// Package files stores files atomically: a file is on disk with all its bytes, or it does not
// exist.
//
// Making a file durable takes four steps, as in restic's local backend: write it under a temporary
// name, fsync it, rename it, fsync the directory.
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

// namesPerRead is how many names are read from a directory at a time. It may have millions. About
// this many fit into one system call, so the caller sees each step of a slow disk.
const namesPerRead = 100

// errNotFile means that the name belongs to a directory, a FIFO or a device.
var errNotFile = errors.New("not a regular file")

// Dir is a STORE_ROOT. It is safe for concurrent use.
type Dir struct {
	objects    string   // directory of whole files
	temp       string   // directory of files that are being written
	quarantine string   // directory of corrupt files
	lock       *os.File // keeps other processes out of the root

	quarantineMu sync.Mutex // held while quarantine/ changes

	lastFailure atomic.Pointer[failure] // nil while the disk works
	recoveries  int                     // how often the disk has recovered; only probe uses it

	partitioned bool // from chapter 8 on, the files are in subdirectories of objects/
	partitions  [partitionCount]partition
}

// Save stores body, up to EOF, in a file called name. If it returns nil, the file is durable. After
// an error, either nothing has changed or the complete new file is in place. size is the expected
// number of bytes (−1: unknown). If they do not fit on the disk, Save does not read the body.
func (d *Dir) Save(name string, body io.Reader, size int64) error {
	temp, err := d.Create(size)
	if err != nil {
		return fmt.Errorf("save %s: %w", name, err)
	}

	if _, err := temp.Append(body); err != nil {
		dropErr := temp.Drop()
		return fmt.Errorf("save %s: %w", name, errors.Join(err, dropErr))
	}

	return temp.Commit(name)
}

// Temp is a file that is being written. End it with Commit or Drop. It is not safe for concurrent
// use.
type Temp struct {
	dir  *Dir
	file *os.File
}

// Create starts a new file, which is invisible until Commit. It returns syscall.ENOSPC if the disk
// has no space for size bytes (−1: unknown), but it does not reserve the space.
func (d *Dir) Create(size int64) (*Temp, error) {
	if err := d.checkSpace(size); err != nil {
		return nil, err
	}
	return d.createWithoutSpaceCheck()
}

func (d *Dir) createWithoutSpaceCheck() (*Temp, error) {
	if err := d.Failure(); err != nil {
		return nil, err
	}

	file, err := os.CreateTemp(d.temp, "*")
	if err != nil {
		return nil, d.noteFailure(err)
	}
	return &Temp{dir: d, file: file}, nil
}

// Append copies a body into the file until io.EOF, and returns the number of bytes. An error that
// only wraps io.EOF means that the body broke off, so Append returns it.
func (t *Temp) Append(body io.Reader) (int64, error) {
	n, err := io.Copy(t.file, body)
	if errors.Is(err, syscall.EIO) { // from the disk, not from the body
		err = t.dir.noteFailure(err)
	}
	return n, err
}

// Commit makes the file durable and then visible as name. It replaces an older file. After an error
// the new file is either missing or complete.
func (t *Temp) Commit(name string) error {
	if err := t.dir.preparePartition(name); err != nil {
		dropErr := t.Drop()
		return t.dir.noteFailure(errors.Join(err, dropErr))
	}

	if err := t.commitTo(t.dir.path(name)); err != nil {
		return t.dir.noteFailure(err)
	}

	// Linux reports a lost write to only one fsync, which may have been that of another commit.
	return t.dir.Failure()
}

// commitTo closes the file and makes it durable as path. If it fails before the file has that name,
// it removes the file.
func (t *Temp) commitTo(path string) error {
	syncErr := t.file.Sync()
	closeErr := t.file.Close() // even if Sync has failed
	if err := errors.Join(syncErr, closeErr); err != nil {
		return t.abortCommit(path, err)
	}

	if err := os.Rename(t.file.Name(), path); err != nil {
		return t.abortCommit(path, err)
	}

	// Without this, a power cut could undo the rename.
	return SyncDir(filepath.Dir(path))
}

// abortCommit removes the temporary file, which must be closed. It returns the error of the commit
// to path, which wraps cause.
func (t *Temp) abortCommit(path string, cause error) error {
	removeErr := os.Remove(t.file.Name())
	return fmt.Errorf("commit %s: %w", filepath.Base(path), errors.Join(cause, removeErr))
}

// SyncDir makes the file names in a directory durable.
func SyncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}

	syncErr := dir.Sync()
	closeErr := dir.Close() // even if Sync has failed
	return errors.Join(syncErr, closeErr)
}

// Drop discards the file.
func (t *Temp) Drop() error {
	closeErr := t.file.Close()
	removeErr := os.Remove(t.file.Name()) // even if Close has failed
	return errors.Join(closeErr, removeErr)
}

// Written returns the bytes written so far, and their number. They can be read until Commit or
// Drop.
func (t *Temp) Written() (io.ReaderAt, int64, error) {
	info, err := t.file.Stat()
	if err != nil {
		return nil, 0, err
	}
	return t.file, info.Size(), nil
}

// Open opens a file and returns its size in bytes. The caller closes it. A later Commit of the same
// name does not affect the open file. The error is fs.ErrNotExist if there is no such file, and
// ErrGone if the whole root is gone.
func (d *Dir) Open(name string) (*os.File, int64, error) {
	// Without O_NONBLOCK, opening a FIFO would wait for a writer.
	file, err := os.OpenFile(d.path(name), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, 0, d.explainMissing(err)
	}

	info, err := file.Stat()
	if err != nil {
		_ = file.Close() // opened for reading
		return nil, 0, err
	}
	if !info.Mode().IsRegular() {
		_ = file.Close() // opened for reading
		return nil, 0, &os.PathError{Op: "open", Path: file.Name(), Err: errNotFile}
	}

	return file, info.Size(), nil
}

// Has reports whether there is a file, or even a directory, with this name. It returns ErrGone if
// the whole root is gone.
func (d *Dir) Has(name string) (bool, error) {
	_, err := os.Stat(d.path(name))
	if err == nil {
		return true, nil
	}

	err = d.explainMissing(err)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return false, err
}

// Names calls do with the name of every file, in no particular order, until do returns an error. It
// returns ErrGone if the root is gone, because it may have missed some names.
func (d *Dir) Names(do func(name string) error) error {
	return d.eachNameIn(d.objects, func(name string) error {
		if d.isPartition(name) {
			return ErrPartitioned
		}
		return do(name)
	})
}

// eachNameIn calls do with every name in the directory at path, until do returns an error.
func (d *Dir) eachNameIn(path string, do func(name string) error) error {
	dir, err := os.Open(path)
	if err != nil {
		return d.explainMissing(err)
	}
	defer dir.Close() // opened for reading

	for {
		names, err := dir.Readdirnames(namesPerRead)
		if err == io.EOF {
			return d.CheckRoot() // if the root has disappeared, we may have missed some names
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
func (d *Dir) Remove(name string) (int64, error) {
	path := d.path(name)
	info, err := os.Lstat(path)
	if err != nil {
		return 0, d.explainMissing(err)
	}

	if err := os.Remove(path); err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// Write durably stores a small file at any path on the same file system. It works even if Create
// returns ENOSPC, because it may use the space that Create leaves free.
func (d *Dir) Write(path string, content []byte) error {
	if err := d.CheckRoot(); err != nil {
		return err
	}

	temp, err := d.createWithoutSpaceCheck()
	if err != nil {
		return err
	}

	if _, err := temp.file.Write(content); err != nil {
		dropErr := temp.Drop()
		return errors.Join(err, dropErr)
	}

	return temp.commitTo(path)
}
