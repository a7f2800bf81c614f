package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"gostore/chapter12/rs"
	"gostore/common/files"
)

// versionSearchTime is how long a start looks for a shard with an intact header. Normally the first
// file has one. But a disk may have only damaged files, or huge directories that are empty now.
const versionSearchTime = 3 * time.Second

// checkVersionIn fails if the first intact header in the partitions has another version.
// After limit it stops looking, but it always tries the first file or empty partition.
func (s *Store) checkVersionIn(partitions []string, limit time.Duration) error {
	start := time.Now()
	checkFile := func(name string) error {
		isOurs, err := s.hasOurVersion(name)
		if err != nil {
			return err
		}
		if isOurs || time.Since(start) >= limit {
			return fs.SkipAll
		}
		return nil
	}

	for _, partition := range partitions {
		err := s.namesIn(partition, checkFile)
		if errors.Is(err, fs.SkipAll) {
			return nil
		}
		if err != nil && !errors.Is(err, files.ErrUnreadable) {
			return err
		}

		if time.Since(start) >= limit {
			break
		}
	}
	return nil
}

// newVersionCheck returns a function to call with the name of each file. The function fails for a
// shard of another version. Once it has seen one of ours, it reads no more files.
func (s *Store) newVersionCheck() func(name string) error {
	confirmed := false

	return func(name string) error {
		if confirmed {
			return nil
		}

		isOurs, err := s.hasOurVersion(name)
		if err != nil {
			return err
		}
		confirmed = isOurs
		return nil
	}
}

// hasOurVersion reports whether a file is a shard file of our version. The error wraps
// rs.ErrVersion if it has another one.
func (s *Store) hasOurVersion(name string) (bool, error) {
	file, _, err := s.dir.Open(name) // _ is the size
	if err != nil {
		return false, nil // a later read reports it
	}
	defer file.Close() // opened for reading

	_, _, err = ReadHeader(file) // only the error matters
	if errors.Is(err, rs.ErrVersion) {
		return false, fmt.Errorf("STORE_ROOT has shards of another chapter: %s: %w", name, err)
	}
	if err != nil {
		return false, nil // a damaged file says nothing about the format
	}
	return true, nil
}

// ReadHeader reads the header of a shard file.
func ReadHeader(file io.ReaderAt) (blob rs.Blob, shard int, err error) {
	header := make([]byte, rs.HeaderSize)
	if _, err := file.ReadAt(header, 0); err != nil {
		return rs.Blob{}, 0, err
	}
	return rs.ParseHeader(header)
}
