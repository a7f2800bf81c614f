package store

import (
	"bytes"
	"errors"
	"io"
	"time"

	"gostore/chapter12/rs"
	"gostore/common/files"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// ErrOtherEncoding is returned by Put if the store has an intact shard that cannot be decoded
// together with the new one, because it has another encoding: its blob was compressed differently.
var ErrOtherEncoding = errors.New("the store has an intact shard of another encoding")

// Put durably stores a whole shard as name and grants a lease on it: a promise not to remove it for
// a while. Put returns how long the caller may rely on the lease. The error is a 400 if content is
// not the shard called name.
//
// Put writes the shard even if the store has it: see rewrite.go. A file with another size or table
// is replaced only if it is corrupt, and is kept in quarantine/ for the operator.
func (s *Store) Put(name string, content []byte) (time.Duration, error) {
	if err := s.RefuseIfUnreadable(name); err != nil {
		return 0, err
	}

	var check rs.Precheck
	_, _ = check.Write(content) // never fails

	size := int64(len(content))
	shard, err := verifyRest(bytes.NewReader(content), size, name, &check)
	if err != nil {
		return 0, wrongShardError(name, err)
	}

	temp, err := s.Create(size, NoReserve)
	if err != nil {
		return 0, err
	}
	if _, err := temp.Append(bytes.NewReader(content)); err != nil {
		return 0, errors.Join(err, temp.Drop())
	}
	return s.putVerified(temp, name, shard)
}

// putVerified is the end of Put, for a shard that is in temp.
func (s *Store) putVerified(temp *files.Temp, name string, shard intactShard) (time.Duration, error) {
	_, err := s.write(temp, name, shard)
	if errors.Is(err, errOtherFile) {
		err = s.replaceIfCorrupt(temp, name, shard.encoding)
	}
	if err != nil {
		return 0, err
	}
	return s.leaseDuration(), nil // each commit counts as a use
}

// replaceIfCorrupt is like Commit, but returns ErrOtherEncoding if the old file is intact and
// has another encoding.
func (s *Store) replaceIfCorrupt(temp *files.Temp, name string, encoding hash.Hash) error {
	unlock := s.lock(name)
	defer unlock()

	old, err := s.verifyStored(name)
	if httpd.IsUnavailable(err) { // the old file cannot be read now, but it may be intact
		return errors.Join(err, temp.Drop())
	}

	isIntact := err == nil
	if isIntact && old.encoding != encoding {
		return errors.Join(ErrOtherEncoding, temp.Drop())
	}

	_, err = s.commitLocked(temp, name)
	return err
}

// verifyStored is verifyShard for the file called name.
func (s *Store) verifyStored(name string) (intactShard, error) {
	file, size, err := s.dir.Open(name)
	if err != nil {
		return intactShard{}, err
	}
	defer file.Close() // opened for reading

	return verifyShard(file, size, name)
}

// PutIfAbsent durably stores a shard file that comes from another data service. It never replaces a
// file, because the existing file may be newer. The error is a 400 if body is not the intact shard
// called name.
func (s *Store) PutIfAbsent(name string, body io.Reader, size int64) error {
	if err := s.RefuseIfUnreadable(name); err != nil {
		return err
	}

	temp, err := s.Create(size, HalfReserve)
	if err != nil {
		return err
	}
	if _, err := s.receiveShard(temp, body, name); err != nil {
		return errors.Join(err, temp.Drop())
	}

	unlock := s.lock(name)
	defer unlock()

	exists, err := s.dir.Has(name)
	mayExist := exists || err != nil
	if mayExist {
		diskErr := s.dir.Failure() // on a failed disk, the old file may not be durable
		return errors.Join(err, diskErr, temp.Drop())
	}

	s.uses.record(name)
	return s.publish(name, temp.CommitOrUndo)
}
