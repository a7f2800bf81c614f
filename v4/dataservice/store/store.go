// Package store manages the files of a data service. Each is named after the hash of its content.
package store

import (
	"errors"
	"hash/maphash"
	"io/fs"
	"os"
	"sync"

	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/metrics"
)

// Store holds blobs. API services often ask whether it has a file, so it answers from an index in
// memory. It is safe for concurrent use.
type Store struct {
	dir    *files.Dir
	counts metrics.Shards

	mu    sync.RWMutex
	index map[string]struct{} // the files that can be read

	seed      maphash.Seed
	nameLocks [64]sync.Mutex // the hash of a name selects its lock
}

// Open returns the store in dir.
func Open(dir *files.Dir, stats *metrics.Set) (*Store, error) {
	s := &Store{
		dir:    dir,
		counts: stats.Shards(),
		index:  map[string]struct{}{},
		seed:   maphash.MakeSeed(),
	}
	stats.ObjectsKnown(s.numFiles)

	if err := s.buildIndex(); err != nil {
		return nil, err
	}
	return s, nil
}

// buildIndex adds all files on the disk to the index.
func (s *Store) buildIndex() error {
	addFile := func(name string) error {
		s.addToIndex(name)
		return nil
	}

	return s.dir.Names(addFile)
}

// Has reports whether the store has this file. It never fails.
func (s *Store) Has(name string) (bool, error) {
	return s.isIndexed(name), nil
}

// Open opens a file and returns its size in bytes. The caller must close it. The error wraps
// fs.ErrNotExist if there is no such file.
func (s *Store) Open(name string) (*os.File, int64, error) {
	file, size, err := s.dir.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		s.forgetIfMissing(name)
	}
	if err != nil {
		return nil, 0, err
	}

	s.counts.Read.Inc()
	return file, size, nil
}

// Create starts a file that is invisible until Commit. It returns syscall.ENOSPC if the disk has no
// space for size bytes.
func (s *Store) Create(size int64) (*files.Temp, error) {
	return s.dir.Create(size)
}

// Commit durably stores temp as name. The caller must not use temp afterwards.
//
// If the store already has the same content, intact, Commit keeps the old file. If the old file is
// corrupt or unreadable, Commit replaces the old file, and keeps it in quarantine/ for the
// operator.
func (s *Store) Commit(temp *files.Temp, name string) error {
	unlock := s.lock(name)
	defer unlock()

	commit := temp.CommitOrUndo
	if s.isIndexed(name) {
		err := s.verify(name)

		// An error such as "out of file descriptors" says nothing about the old file.
		mayBeIntact := err == nil || httpd.IsUnavailable(err)
		if mayBeIntact {
			diskErr := s.dir.Failure() // on a failed disk, the old file may not be durable
			return errors.Join(err, diskErr, temp.Drop())
		}
		commit = temp.Replace
	}
	if err := commit(name); err != nil {
		return err
	}

	s.counts.Written.Inc()
	s.addToIndex(name)
	return nil
}

// Refresh indexes files that something other than the store has created.
func (s *Store) Refresh() error {
	return s.dir.Names(s.indexIfPresent)
}

// indexIfPresent adds a name to the index if its file is on the disk.
func (s *Store) indexIfPresent(name string) error {
	if s.isIndexed(name) {
		return nil
	}

	unlock := s.lock(name)
	defer unlock()

	exists, err := s.dir.Has(name) // it may have been removed since the caller saw it
	if err != nil {
		return err
	}
	if exists {
		s.addToIndex(name)
	}
	return nil
}

// forgetIfMissing drops a file from the index after it was deleted outside the store.
func (s *Store) forgetIfMissing(name string) {
	unlock := s.lock(name)
	defer unlock()

	exists, err := s.dir.Has(name) // it may have been committed since the caller looked
	if err != nil {
		return // when in doubt, keep it
	}
	if !exists {
		s.removeFromIndex(name)
	}
}

func (s *Store) isIndexed(name string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()

	_, found := s.index[name]
	return found
}

func (s *Store) addToIndex(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.index[name] = struct{}{}
}

func (s *Store) removeFromIndex(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	delete(s.index, name)
}

func (s *Store) numFiles() int {
	s.mu.RLock()
	defer s.mu.RUnlock()

	return len(s.index)
}

// lock keeps other goroutines from changing the file called name, until the caller calls unlock.
// Many names share one mutex, so the caller must not lock a second name.
func (s *Store) lock(name string) (unlock func()) {
	i := maphash.String(s.seed, name) % uint64(len(s.nameLocks))
	nameLock := &s.nameLocks[i]

	nameLock.Lock()
	return nameLock.Unlock
}
