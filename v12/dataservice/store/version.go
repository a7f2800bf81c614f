package store

import (
	"errors"
	"fmt"
	"io"

	"gostore/chapter12/rs"
)

// checkVersion reports whether a file is a shard of this chapter. The error wraps rs.ErrVersion if a chapter with
// another format wrote it.
func (s *Store) checkVersion(name string) (ours bool, err error) {
	f, _, err := s.dir.Open(name)
	if err != nil {
		return false, nil // a later read reports it
	}
	defer f.Close() // opened for reading
	_, _, err = ReadHeader(f)
	if errors.Is(err, rs.ErrVersion) {
		return false, fmt.Errorf("STORE_ROOT has shards of another chapter: %s: %w", name, err)
	}
	return err == nil, nil
}

// ReadHeader reads the header of a shard file.
func ReadHeader(f io.ReaderAt) (b rs.Blob, shard int, err error) {
	header := make([]byte, rs.HeaderSize)
	if _, err := f.ReadAt(header, 0); err != nil {
		return b, 0, err
	}
	return rs.ParseHeader(header)
}
