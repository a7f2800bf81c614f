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
	defer s.lock(name)()
	err := s.verify(name)
	switch {
	case err == nil:
		return s.dir.Failure() // a PUT must not rely on a disk that has failed
	case errors.Is(err, fs.ErrNotExist):
		s.forget(name)
	case errors.Is(err, hash.ErrMismatch):
		s.counts.Corrupt.Inc()
		s.forget(name)
		return errors.Join(err, s.dir.Quarantine(name))
	}
	return err
}

// verify checks the hash of a file and changes nothing.
func (s *Store) verify(name string) error {
	want, err := hash.ParseHex(name)
	if err != nil {
		return err
	}
	f, size, err := s.dir.Open(name)
	if err != nil {
		return err
	}
	defer f.Close() // opened for reading
	_, err = io.Copy(io.Discard, hash.NewReader(f, want, size))
	return err
}
