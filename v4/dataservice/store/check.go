package store

import (
	"errors"
	"io"
	"io/fs"

	"gostore/common/hash"
)

// Check reads a blob from end to end. If it is corrupt, Check quarantines it, and the error wraps
// hash.ErrMismatch. If it is missing, the error is fs.ErrNotExist.
func (s *Store) Check(name string) error {
	unlock := s.lock(name)
	defer unlock()

	err := s.verify(name)
	switch {
	case err == nil:
		return s.dir.Failure() // a PUT must not rely on a disk that has failed
	case errors.Is(err, fs.ErrNotExist):
		s.removeFromIndex(name)
		return err
	case errors.Is(err, hash.ErrMismatch):
		s.counts.Corrupt.Inc()
		s.removeFromIndex(name)
		quarantineErr := s.dir.Quarantine(name)
		return errors.Join(err, quarantineErr)
	default:
		return err
	}
}

// verify checks that a file has the hash that it is named after. It changes nothing.
func (s *Store) verify(name string) error {
	wantHash, err := hash.ParseHex(name)
	if err != nil {
		return err
	}

	file, size, err := s.dir.Open(name)
	if err != nil {
		return err
	}
	defer file.Close() // opened for reading

	verified := hash.NewReader(file, wantHash, size) // its last Read fails if the hash is wrong
	_, err = io.Copy(io.Discard, verified)
	return err
}
