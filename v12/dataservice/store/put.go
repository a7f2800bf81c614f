package store

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"time"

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
// If the store already has the same bytes, Put writes nothing. If it has a corrupt file, Put
// replaces that file, and keeps it in quarantine/ for the operator.
func (s *Store) Put(name string, content []byte) (time.Duration, error) {
	if err := s.RefuseIfUnreadable(name); err != nil {
		return 0, err
	}

	encoding, err := verifyShard(bytes.NewReader(content), int64(len(content)), name)
	if err != nil {
		return 0, wrongShardError(name, err)
	}

	unlock := s.lock(name)
	defer unlock()

	// This is the lease. It comes first, so that it also protects a file that is already here.
	s.uses.record(name)

	hasOldFile := false
	if s.mayHave(name) {
		same, oldEncoding, err := s.compareWithStored(name, content)
		if httpd.IsUnavailable(err) { // the old file cannot be read now, but it may be intact
			return 0, err
		}

		if same {
			// On a failed disk, the old file may not be durable.
			if err := s.dir.Failure(); err != nil {
				return 0, err
			}
			return s.leaseDuration(), nil
		}

		isIntact := err == nil
		if isIntact && oldEncoding != encoding {
			return 0, ErrOtherEncoding
		}

		hasOldFile = !errors.Is(err, fs.ErrNotExist)
		if hasOldFile {
			s.logReplacement(name, err)
		}
	}

	if err := s.writeFile(name, content, hasOldFile); err != nil {
		return 0, err
	}

	s.counts.Written.Inc()
	s.addToIndex(name)
	return s.leaseDuration(), nil
}

// compareWithStored reports whether the file called name has this content. If not, it returns the
// file's encoding, or an error if the file is not intact.
func (s *Store) compareWithStored(name string, content []byte) (same bool, encoding hash.Hash, err error) {
	oldFile, size, err := s.dir.Open(name)
	if err != nil {
		return false, hash.Hash{}, err
	}
	defer oldFile.Close() // opened for reading

	if size == int64(len(content)) {
		oldContent, err := io.ReadAll(oldFile) // after an error, verifyShard reads it again
		if err == nil && bytes.Equal(oldContent, content) {
			return true, hash.Hash{}, nil
		}
	}

	encoding, err = verifyShard(oldFile, size, name)
	return false, encoding, err
}

// writeFile durably stores content as name, and quarantines the old file if there is one. The error
// is a 409 if the old file is intact and states another size for the blob.
func (s *Store) writeFile(name string, content []byte, hasOldFile bool) error {
	if hasOldFile {
		if err := s.admitShard(name, bytes.NewReader(content)); err != nil {
			return err
		}
	}

	temp, err := s.Create(int64(len(content)), NoReserve)
	if err != nil {
		return err
	}
	if _, err := temp.Append(bytes.NewReader(content)); err != nil {
		return errors.Join(err, temp.Drop())
	}

	if hasOldFile {
		return temp.Replace(name)
	}
	return temp.CommitOrUndo(name)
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
	if _, err := receiveShard(temp, body, name); err != nil {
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
	if err := temp.CommitOrUndo(name); err != nil {
		return err
	}

	s.counts.Written.Inc()
	s.addToIndex(name)
	return nil
}

// receiveShard copies body to temp, and checks that it is the intact shard called name.
func receiveShard(temp *files.Temp, body io.Reader, name string) (encoding hash.Hash, err error) {
	if _, err := temp.Append(body); err != nil {
		return hash.Hash{}, err
	}

	newFile, size, err := temp.Written()
	if err != nil {
		return hash.Hash{}, wrongShardError(name, err)
	}

	encoding, err = verifyShard(newFile, size, name)
	if err != nil {
		return hash.Hash{}, wrongShardError(name, err)
	}
	return encoding, nil
}
