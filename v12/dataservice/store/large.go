package store

import (
	"errors"
	"io"
	"time"
)

// PutLarge is like Put, but streams a shard of size bytes to the disk.
func (s *Store) PutLarge(name string, body io.Reader, size int64) (time.Duration, error) {
	temp, err := s.Create(size, NoReserve)
	if err != nil {
		return 0, err
	}

	shard, err := s.receiveShard(temp, body, name)
	if err != nil {
		return 0, errors.Join(err, temp.Drop())
	}
	return s.putVerified(temp, name, shard)
}
