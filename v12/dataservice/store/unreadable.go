package store

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"gostore/common/files"
	"gostore/common/httpd"
)

// One directory that cannot be read must not take the other 255 partitions with it. A partition is
// unreadable from a failed attempt to list it until a complete one. Meanwhile readers get whatever
// a lookup still finds there, but nothing in it is listed, verified, stored or removed.

// Unreadable returns the unreadable partitions, sorted. It does not wait for the disk.
func (s *Store) Unreadable() []string {
	s.mu.RLock()
	defer s.mu.RUnlock()

	return slices.Sorted(maps.Keys(s.unreadable))
}

// whyUnreadable returns an error that wraps files.ErrUnreadable if a partition is unreadable. name
// is the partition, or a file in it.
func (s *Store) whyUnreadable(name string) error {
	s.mu.RLock()
	defer s.mu.RUnlock()

	return s.unreadable[truncate(name, partitionLen)]
}

// RefuseIfUnreadable returns a 503 if the partition of a file is unreadable. The sender of a shard
// then chooses another data service. A 507 would let the collector go on without the journal.
func (s *Store) RefuseIfUnreadable(name string) error {
	if err := s.whyUnreadable(name); err != nil {
		refusal := httpd.Unavailable("cannot read objects/%s", truncate(name, partitionLen))
		return httpd.WithCause(refusal, err)
	}
	return nil
}

// CheckPartitions notices partitions that can no longer be opened, and unreadable ones that work
// again. It returns files.ErrUnreadable while there are any.
func (s *Store) CheckPartitions() error {
	if _, err := s.findUnreadable(); err != nil {
		return err // the whole disk is gone
	}
	for _, partition := range s.Unreadable() {
		s.retry(partition)
	}

	if len(s.Unreadable()) > 0 {
		return files.ErrUnreadable
	}
	return nil
}

// WarnIfUnlisted logs if Open could not list objects/ itself.
func (s *Store) WarnIfUnlisted() {
	if s.objectsErr != nil {
		s.Log.Warn("cannot list objects/, so only its partitions are used: check the kernel's log",
			"error", s.objectsErr)
	}
}

// findUnreadable marks the partitions that cannot be opened. It returns all partitions.
func (s *Store) findUnreadable() ([]string, error) {
	partitions, err := s.dir.AllPartitions()
	if err != nil {
		return nil, err
	}

	for _, partition := range partitions {
		if err := s.dir.CheckPartition(partition); err != nil {
			_ = s.markUnreadable(partition, err) // the mark keeps the error
		}
	}
	return partitions, nil
}

// retry reads an unreadable partition again, and removes its mark if that works.
func (s *Store) retry(partition string) {
	err := s.Refresh(partition)

	isRemoved := errors.Is(err, fs.ErrNotExist) // by the operator, so now it is really empty
	if err != nil && !isRemoved {
		return
	}

	s.mu.Lock()
	delete(s.unreadable, partition)
	s.dir.SetSkipped(partition, false)
	s.mu.Unlock()

	s.Log.Info("a partition is no longer unreadable", "partition", partition, "removed", isRemoved)
}

// namesIn calls do with every name in a partition, until do returns an error. If the directory
// fails, even halfway, namesIn marks the partition, and the error wraps files.ErrUnreadable.
func (s *Store) namesIn(partition string, do func(name string) error) error {
	if err := s.dir.CheckPartition(partition); err != nil {
		return s.markUnreadable(partition, err)
	}

	var doErr error
	err := s.dir.NamesIn(partition, func(name string) error {
		doErr = do(name)
		return doErr
	})
	if err != nil && doErr == nil {
		return s.markUnreadable(partition, err)
	}
	return err
}

// markUnreadable records that a partition has failed, and returns cause, wrapped in
// files.ErrUnreadable. It only returns cause if the directory is not to blame: it was removed, the
// whole disk is gone, or the process is out of file descriptors.
func (s *Store) markUnreadable(partition string, cause error) error {
	if errors.Is(cause, fs.ErrNotExist) || httpd.IsUnavailable(cause) {
		return cause
	}
	err := fmt.Errorf("%w: %w", files.ErrUnreadable, cause)

	s.mu.Lock()
	defer s.mu.Unlock()

	s.unreadable[partition] = err
	s.dir.SetSkipped(partition, true)
	if s.unread[partition] == nil {
		s.unread[partition] = new(sync.Once) // it may come back with other files
	}
	return err
}

// usePartitions moves shards from objects/ into their partitions. If objects/ cannot be listed, it
// goes on with the partitions that it can find by their names.
func (s *Store) usePartitions() error {
	partitions, err := s.findUnreadable() // first, because UsePartitions syncs all others
	if err != nil {
		return err
	}

	canMove := func(name string) bool { return isShard(name) && s.whyUnreadable(name) == nil }
	err = s.dir.UsePartitions(s.newVersionCheck(), canMove)

	pathErr, isPathErr := errors.AsType[*fs.PathError](err)
	cannotList := isPathErr && pathErr.Op != "sync" && filepath.Base(pathErr.Path) == "objects"
	if !cannotList || len(partitions) == 0 { // without partitions, all shards may be in objects/
		return err
	}

	s.objectsErr = err
	return s.dir.UseExistingPartitions()
}

// RenameUnreadable renames temp/ and quarantine/ in root if they cannot be listed, so that new ones
// take their place. The store needs nothing in them. Call it before the root is opened.
func RenameUnreadable(root string, log *slog.Logger) {
	for _, name := range []string{"temp", "quarantine"} {
		path := filepath.Join(root, name)
		cause := checkListing(path)
		if cause == nil || errors.Is(cause, fs.ErrNotExist) {
			continue
		}

		newPath := fmt.Sprintf("%s.unreadable-%d", path, time.Now().Unix())
		if err := os.Rename(path, newPath); err != nil {
			continue // whatever needs the directory will report the cause
		}
		log.Warn("renamed a directory that cannot be read: check the kernel's log", "to", newPath, "error", cause)
	}
}

// checkListing returns an error unless the directory at path, which must be small, can be listed.
func checkListing(path string) error {
	if err := files.CheckDir(path); err != nil {
		return err
	}

	_, err := os.ReadDir(path)
	return err
}
