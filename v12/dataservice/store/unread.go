package store

import "time"

// A hard disk needs half an hour to return ten million names, so a store serves before its index is
// complete. A partition is unread until Refresh or List has seen all its names. Until then, a name
// that the index lacks may still be on the disk.
//
// The index may also have a name too many, if a file is removed while its partition is read. That
// is harmless, because only the disk can say yes.

// readPartition calls do with every name in a partition, until do returns an error. If the
// partition is unread, it also fills the index. After an error the partition stays unread.
func (s *Store) readPartition(partition string, do func(name string) error) error {
	if !s.isUnread(partition) {
		return s.namesIn(partition, do)
	}

	err := s.namesIn(partition, func(name string) error {
		if err := s.indexListed(name); err != nil {
			return err
		}
		return do(name)
	})
	if err != nil {
		return err
	}

	s.markRead(partition)
	return nil
}

// indexListed adds a name from a directory to the index. It rarely looks at the file, because that
// costs a seek.
func (s *Store) indexListed(name string) error {
	if s.uses.isRecorded(name) {
		return s.indexIfPresent(name) // waits for a commit in progress, which may still be undone
	}

	s.addToIndex(name)
	return nil
}

// indexIfUnread adds a name to the index if its partition is unread, and its file is on the disk.
func (s *Store) indexIfUnread(name string) error {
	if !s.isUnread(name) {
		return nil
	}

	// Look without the lock first, so that a no does not wait for the commits of other names.
	exists, err := s.dir.Has(name)
	if err != nil {
		return err
	}
	if !exists {
		return nil
	}
	return s.indexIfPresent(name)
}

// mayHave reports whether the caller must look for a file on the disk.
func (s *Store) mayHave(name string) bool {
	// In the other order, the partition could be read between the two calls, and both would say no.
	return s.isUnread(name) || s.isIndexed(name)
}

// isUnread reports whether a partition is unread. name is the partition, or a file in it.
func (s *Store) isUnread(name string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()

	_, found := s.unread[truncate(name, partitionLen)]
	return found
}

// markRead records that the index has all names of a partition.
func (s *Store) markRead(partition string) {
	s.mu.Lock()
	_, wasUnread := s.unread[partition]
	delete(s.unread, partition)
	wasLast := wasUnread && len(s.unread) == 0
	s.mu.Unlock()

	if wasLast {
		s.Log.Info("all partitions are read", "shards", s.numFiles(), "took", time.Since(s.uses.start))
	}
}

// warnUnreadable logs why a partition stays unread, but only the first time.
func (s *Store) warnUnreadable(partition string, err error) {
	s.mu.RLock()
	warning := s.unread[partition]
	s.mu.RUnlock()

	if warning == nil {
		return // it has been read
	}
	warning.Do(func() {
		s.Log.Warn("cannot read a partition: check its permissions and the kernel's log",
			"partition", partition, "error", err)
	})
}
