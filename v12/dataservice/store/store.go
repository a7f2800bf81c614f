// Package store manages the shard files of a data service. Each is named after its object's hash
// and its shard number.
package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"time"

	"gostore/chapter12/dataservice/writeback"
	"gostore/chapter12/internal/buffers"
	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/metrics"
)

// Store holds shards. API services often ask for files it does not have, so it keeps an index in
// memory to say no without touching the disk. It is safe for concurrent use.
type Store struct {
	// Log gets a line for each damaged file that is replaced. Set it before the first request.
	Log *slog.Logger

	// Retired makes the store refuse new files, like a full disk. Set it before the first request.
	Retired bool

	// Reserve is how many bytes clients must leave free: see Claim. Set it before the first request.
	Reserve int64

	dir    *files.Dir
	counts metrics.Shards
	chunks *buffers.Pool // for Receive

	mu    sync.RWMutex
	index map[indexKey]struct{} // the files that can be read

	// unread has the partitions whose names may be missing from the index: see unread.go. The value
	// logs the first failure to read one. mu guards it too.
	unread map[string]*sync.Once

	// unreadable says why partitions cannot be listed: see unreadable.go. mu guards it too.
	unreadable map[string]error
	objectsErr error // why Open could not list objects/ itself, or nil

	uses *uses

	seed      maphash.Seed
	nameLocks [64]sync.RWMutex // the hash of a name selects its lock
}

// Open returns the store in dir. It leaves the index empty: call Refresh for each partition.
//
// The error wraps rs.ErrVersion if the directory has shard files of another version.
// Otherwise Open moves each shard into its partition, a subdirectory, unless it is already there.
// A shard is not removed for at least age after it was stored or leased (reserved for a new
// reference to it).
func Open(dir *files.Dir, age time.Duration, stats *metrics.Set) (*Store, error) {
	s := &Store{
		Log:    slog.New(slog.DiscardHandler),
		dir:    dir,
		counts: stats.Shards(),
		chunks: buffers.New(writeback.ChunkSize),
		index:  map[indexKey]struct{}{},
		unread: map[string]*sync.Once{},
		uses:   newUses(age),
		seed:   maphash.MakeSeed(),

		unreadable: map[string]error{},
	}
	stats.ObjectsKnown(s.numFiles)

	if err := s.usePartitions(); err != nil {
		return nil, err
	}

	partitions, err := dir.AllPartitions()
	if err != nil {
		return nil, err
	}
	if err := s.checkVersionIn(partitions, versionSearchTime); err != nil {
		return nil, err
	}

	for _, partition := range partitions {
		s.unread[partition] = new(sync.Once)
	}
	return s, nil
}

// Has reports whether the store has this file. The error wraps files.ErrUnreadable if its partition
// is unreadable, and a lookup fails too.
func (s *Store) Has(name string) (bool, error) {
	if err := s.indexIfUnread(name); err != nil {
		return false, errors.Join(err, s.whyUnreadable(name))
	}
	if !s.isIndexed(name) {
		return false, nil
	}

	// Look at the disk too: maintenance must notice a file that was deleted outside the store.
	// Also, another name may have the same key in the index.
	exists, err := s.dir.Has(name)
	if err != nil {
		return false, err
	}
	if !exists {
		s.forgetIfMissing(name)
	}
	return exists, nil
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

// Commit durably stores temp as name and reports whether it is new. The caller must not use temp
// afterwards. The error is a 400 or 409 if temp cannot be the shard called name.
//
// If name already exists with the same bytes, Commit keeps the old file. If the bytes differ, the
// old file is corrupt or is compressed differently, because the API service has verified the new
// one.
// Then Commit replaces the old file, and keeps it in quarantine/ for the operator.
func (s *Store) Commit(temp *files.Temp, name string) (isNew bool, err error) {
	unlock := s.lock(name)
	defer unlock()

	return s.commitLocked(temp, name)
}

// commitLocked is Commit for a caller that holds the lock of the name.
func (s *Store) commitLocked(temp *files.Temp, name string) (isNew bool, err error) {
	if err := s.RefuseIfUnreadable(name); err != nil {
		return false, errors.Join(err, temp.Drop())
	}

	s.uses.record(name) // protects the shard from removal for a while

	newFile, size, err := temp.Written()
	if err != nil {
		return false, errors.Join(err, temp.Drop())
	}
	if err := s.admitShard(name, newFile); err != nil {
		return false, errors.Join(err, temp.Drop())
	}

	same, err := s.hasSameBytes(name, io.NewSectionReader(newFile, 0, size))
	if httpd.IsUnavailable(err) { // they cannot be compared now, and the old file may be intact
		return false, errors.Join(err, temp.Drop())
	}
	if same {
		s.addToIndex(name)
		diskErr := s.dir.Failure() // on a failed disk, the old file may not be durable
		return false, errors.Join(diskErr, temp.Drop())
	}
	hasOldFile := !errors.Is(err, fs.ErrNotExist) // it differs, or is unreadable

	commit := temp.CommitOrUndo
	if hasOldFile {
		s.logReplacement(name, err)
		s.counts.Corrupt.Inc()
		commit = temp.Replace
	}
	if err := s.publish(name, commit); err != nil {
		return false, err
	}
	return true, nil
}

// publish calls commit to give a new file its name, and then counts and indexes it.
func (s *Store) publish(name string, commit func(name string) error) error {
	if err := commit(name); err != nil {
		return err
	}

	s.counts.Written.Inc()
	s.addToIndex(name)
	return nil
}

// logReplacement logs why the file called name is about to be replaced. readErr is nil if the file
// only differs from the new one. No reader can name a parity shard that it did not need, or a wrong
// shard with valid checksums, so this may be the only line about the damage.
func (s *Store) logReplacement(name string, readErr error) {
	cause := "its bytes differ from the verified shard"
	if readErr != nil {
		cause = readErr.Error()
	}
	s.Log.Warn("replacing a damaged shard", "name", name, "error", cause)
}

// hasSameBytes reports whether the file called name has the same bytes as newFile.
func (s *Store) hasSameBytes(name string, newFile io.Reader) (bool, error) {
	oldFile, _, err := s.dir.Open(name) // _ is the size
	if err != nil {
		return false, err
	}
	defer oldFile.Close() // opened for reading

	oldHasher := sha256.New()
	if _, err := io.Copy(oldHasher, oldFile); err != nil {
		return false, err
	}

	newHasher := sha256.New()
	if _, err := io.Copy(newHasher, newFile); err != nil {
		return false, readBackError(name, err)
	}

	return bytes.Equal(oldHasher.Sum(nil), newHasher.Sum(nil)), nil
}

// Refresh indexes the files in one partition that were there before Open, or that something other
// than the store has created.
func (s *Store) Refresh(partition string) error {
	err := s.readPartition(partition, s.indexIfPresent)
	if err != nil {
		s.warnUnreadable(partition, err)
	}
	return err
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

	_, found := s.index[s.keyOf(name)]
	return found
}

func (s *Store) addToIndex(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.index[s.keyOf(name)] = struct{}{}
}

func (s *Store) removeFromIndex(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	delete(s.index, s.keyOf(name))
}

func (s *Store) numFiles() int {
	s.mu.RLock()
	defer s.mu.RUnlock()

	return len(s.index)
}

// indexKey is a 64-bit hash of a name. The name itself would take six times as much memory. It is
// an array, because a map would pad a uint64.
type indexKey [8]byte

// keyOf returns the key of a name in the index. The seed is random, so a client cannot construct
// two names with the same key.
func (s *Store) keyOf(name string) indexKey {
	var key indexKey
	binary.NativeEndian.PutUint64(key[:], maphash.String(s.seed, name))
	return key
}

// lock keeps other goroutines from changing the file called name, until the caller calls unlock.
// Many names share one mutex, so the caller must not lock a second name.
func (s *Store) lock(name string) (unlock func()) {
	nameLock := s.lockOf(name)
	nameLock.Lock()
	return nameLock.Unlock
}

func (s *Store) lockOf(name string) *sync.RWMutex {
	i := maphash.String(s.seed, name) % uint64(len(s.nameLocks))
	return &s.nameLocks[i]
}
