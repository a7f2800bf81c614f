package store

import (
	"errors"
	"io"
	"time"

	"gostore/common/hash"
	"gostore/common/httpd"
)

// PutLarge is like Put, but streams a shard of size bytes to the disk, and verifies it there.
func (s *Store) PutLarge(name string, body io.Reader, size int64) (time.Duration, error) {
	temp, err := s.Create(size, NoReserve)
	if err != nil {
		return 0, err
	}

	encoding, err := receiveShard(temp, body, name)
	if err != nil {
		return 0, errors.Join(err, temp.Drop())
	}

	unlock := s.lock(name)
	defer unlock()

	if err := s.checkEncoding(name, encoding); err != nil {
		return 0, errors.Join(err, temp.Drop())
	}
	if _, err := s.commitLocked(temp, name); err != nil { // this grants the lease
		return 0, err
	}
	return s.leaseDuration(), nil
}

// checkEncoding returns ErrOtherEncoding if the file called name is intact and has another
// encoding. A missing or corrupt file is not an error.
func (s *Store) checkEncoding(name string, encoding hash.Hash) error {
	oldEncoding, err := s.storedEncoding(name)
	if httpd.IsUnavailable(err) { // the old file cannot be read now, but it may be intact
		return err
	}

	isIntact := err == nil
	if isIntact && oldEncoding != encoding {
		return ErrOtherEncoding
	}
	return nil
}

// storedEncoding returns the encoding of the file called name, or an error if it is not intact.
func (s *Store) storedEncoding(name string) (hash.Hash, error) {
	file, size, err := s.dir.Open(name)
	if err != nil {
		return hash.Hash{}, err
	}
	defer file.Close() // opened for reading

	return verifyShard(file, size, name)
}
