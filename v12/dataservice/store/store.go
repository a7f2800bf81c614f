// Package store manages the shard files of a data service. Each is named after its object's hash and its shard number.
package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"io"
	"io/fs"
	"net/http"
	"os"
	"sync"
	"time"

	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/metrics"
)

// sum is a 64-bit hash of a name. The name itself would take six times as much memory. sum is an array, because a map
// would pad a uint64. The seed is random, so a client cannot construct two names with the same sum.
type sum [8]byte

// Store holds shards. API services often ask for files it does not have, so it keeps an index in memory to say no
// without touching the disk. It is safe for concurrent use.
type Store struct {
	Retired bool // it refuses new files, like a full disk; set it before the first request

	dir    *files.Dir
	counts metrics.Shards

	mu    sync.RWMutex
	index map[sum]struct{} // sums of the names of readable files

	uses *uses

	seed    maphash.Seed
	changes [64]sync.Mutex // each guards changes to some of the names
}

// Open returns the store in dir. A shard is not removed for at least age after it was stored or leased. The error
// wraps rs.ErrVersion if the directory has shards in another chapter's format. Otherwise Open moves shards that
// are not in a partition into theirs.
func Open(dir *files.Dir, age time.Duration, stats *metrics.Set) (*Store, error) {
	s := &Store{dir: dir, counts: stats.Shards(), index: map[sum]struct{}{}, uses: newUses(age), seed: maphash.MakeSeed()}
	stats.ObjectsKnown(s.known)
	if err := dir.UsePartitions(s.versionCheck(), isShard); err != nil {
		return nil, err
	}
	partitions, err := dir.Partitions()
	check := s.versionCheck()
	for i := 0; i < len(partitions) && err == nil; i++ {
		err = dir.NamesIn(partitions[i], func(name string) error {
			s.add(name)
			return check(name)
		})
	}
	return s, err
}

// versionCheck returns a func that calls checkVersion, until a file is a shard of this chapter.
func (s *Store) versionCheck() func(name string) error {
	ours := false
	return func(name string) (err error) {
		if !ours {
			ours, err = s.checkVersion(name)
		}
		return err
	}
}

// Refresh indexes the files in a partition that something other than the store has created.
func (s *Store) Refresh(partition string) error {
	return s.dir.NamesIn(partition, func(name string) error {
		if s.indexed(name) {
			return nil
		}
		defer s.lock(name)()
		there, err := s.dir.Has(name) // it may have been removed since
		if err == nil && there {
			s.add(name)
		}
		return err
	})
}

func (s *Store) known() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.index)
}

// Has reports whether the store has this file. If the name is in the index, it looks at the disk too: the file may have
// been deleted outside the store, or another name may have the same sum.
func (s *Store) Has(name string) (bool, error) {
	if !s.indexed(name) {
		return false, nil
	}
	there, err := s.dir.Has(name)
	if err == nil && !there {
		s.forgetMissing(name)
	}
	return there, err
}

func (s *Store) indexed(name string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	_, there := s.index[s.sum(name)]
	return there
}

// Open opens a file and returns its size in bytes. The caller must close it. The error wraps fs.ErrNotExist if there is
// no such file.
func (s *Store) Open(name string) (*os.File, int64, error) {
	f, size, err := s.dir.Open(name)
	switch {
	case err == nil:
		s.counts.Read.Inc()
	case errors.Is(err, fs.ErrNotExist):
		s.forgetMissing(name)
	}
	return f, size, err
}

// forgetMissing drops a file from the index after it was deleted outside the store.
func (s *Store) forgetMissing(name string) {
	defer s.lock(name)()
	if there, err := s.dir.Has(name); err == nil && !there { // it may have been committed since
		s.forget(name)
	}
}

// Create starts a file that is invisible until Commit. It returns syscall.ENOSPC if the disk has no space for size
// bytes.
func (s *Store) Create(size int64) (*files.Temp, error) {
	if s.Retired {
		return nil, httpd.Errorf(http.StatusInsufficientStorage, "this data service is being retired: its WEIGHT is 0")
	}
	return s.dir.Create(size)
}

// CreateInReserve starts a shard of the journal, which may use the disk's reserve.
func (s *Store) CreateInReserve(size int64) (*files.Temp, error) { return s.dir.CreateInReserve(size) }

// Commit durably stores t as name and reports whether it is new. The caller must not use t afterwards. If name already
// exists with the same bytes, Commit keeps the old file. If the bytes differ, the old file is corrupt or has another
// encoding, because the API service has verified the new one. Then Commit quarantines and replaces it.
// It refuses files that do not pass admit.
func (s *Store) Commit(t *files.Temp, name string) (isNew bool, err error) {
	defer s.lock(name)()
	s.uses.note(name)
	written, size, err := t.Written()
	if err == nil {
		err = s.admit(name, written)
	}
	if err != nil {
		return false, errors.Join(err, t.Drop())
	}
	same, err := s.compare(name, io.NewSectionReader(written, 0, size))
	if same {
		s.add(name)
		return false, errors.Join(s.dir.Failure(), t.Drop())
	}
	if httpd.IsUnavailable(err) { // the old file cannot be read now, but it may be intact
		return false, errors.Join(err, t.Drop())
	}
	commit := t.CommitOrUndo
	if !errors.Is(err, fs.ErrNotExist) {
		s.counts.Corrupt.Inc()
		commit = t.Replace
	}
	if err := commit(name); err != nil {
		return false, err
	}
	s.counts.Written.Inc()
	s.add(name)
	return true, nil
}

// compare reports whether the file called name has the same bytes as written.
func (s *Store) compare(name string, written io.Reader) (same bool, err error) {
	there, _, err := s.dir.Open(name)
	if err != nil {
		return false, err
	}
	defer there.Close() // opened for reading
	old, now := sha256.New(), sha256.New()
	_, err1 := io.Copy(old, there)
	_, err2 := io.Copy(now, written)
	err = errors.Join(err1, err2)
	return err == nil && bytes.Equal(old.Sum(nil), now.Sum(nil)), err
}

func (s *Store) add(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index[s.sum(name)] = struct{}{}
}

func (s *Store) forget(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.index, s.sum(name))
}

func (s *Store) sum(name string) (sum sum) {
	binary.NativeEndian.PutUint64(sum[:], maphash.String(s.seed, name))
	return sum
}

// lock locks the name for changes and returns the func that unlocks it.
func (s *Store) lock(name string) (unlock func()) {
	change := &s.changes[maphash.String(s.seed, name)%uint64(len(s.changes))]
	change.Lock()
	return change.Unlock
}
