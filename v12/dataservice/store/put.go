package store

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"time"

	"gostore/common/hash"
	"gostore/common/httpd"
)

// ErrOtherEncoding is returned by Put if the store has an intact shard that cannot be decoded together with the
// new one.
var ErrOtherEncoding = errors.New("the store has an intact shard of another encoding")

// Put durably stores a whole shard as name and grants a lease on it. It returns how long the
// caller may rely on the protection. If the store already has the same bytes, Put writes nothing. If it has a corrupt
// file, Put quarantines and replaces it. The error is a 400 if file is not the shard called name.
func (s *Store) Put(name string, file []byte) (time.Duration, error) {
	encoding, err := verify(bytes.NewReader(file), int64(len(file)), name)
	if err != nil {
		return 0, httpd.Errorf(http.StatusBadRequest, "not what %.80q names: %v", name, err)
	}
	defer s.lock(name)()
	s.uses.note(name)
	there := s.indexed(name)
	if there {
		same, held, err := s.compareWhole(name, file)
		if same {
			return s.uses.age / 2, s.dir.Failure()
		}
		if err == nil && held != encoding {
			return 0, ErrOtherEncoding
		}
		if httpd.IsUnavailable(err) { // the old file cannot be read now, but it may be intact
			return 0, err
		}
	}
	if err := s.write(name, file, there); err != nil {
		return 0, err
	}
	s.counts.Written.Inc()
	s.add(name)
	return s.uses.age / 2, nil
}

// compareWhole reports whether the file called name has the same bytes. If the bytes differ but the file is intact,
// compareWhole returns its encoding.
func (s *Store) compareWhole(name string, file []byte) (same bool, encoding hash.Hash, err error) {
	f, size, err := s.dir.Open(name)
	if err != nil {
		return false, encoding, err
	}
	defer f.Close() // opened for reading
	if size == int64(len(file)) {
		if held, err := io.ReadAll(f); err == nil && bytes.Equal(held, file) {
			return true, encoding, nil
		}
	}
	encoding, err = verify(f, size, name)
	return false, encoding, err
}

// write durably stores a file as name. If replaced is set, it quarantines the old file, unless admit refuses.
func (s *Store) write(name string, file []byte, replaced bool) error {
	if replaced {
		if err := s.admit(name, bytes.NewReader(file)); err != nil {
			return err
		}
	}
	t, err := s.Create(int64(len(file)))
	if err != nil {
		return err
	}
	if _, err := t.Append(bytes.NewReader(file)); err != nil {
		return errors.Join(err, t.Drop())
	}
	if replaced {
		return t.Replace(name)
	}
	return t.CommitOrUndo(name)
}

// PutIfAbsent durably stores a shard file that comes from another data service. It never replaces a file, because that
// one may be newer. The error is a 400 if file is not the intact shard called name.
func (s *Store) PutIfAbsent(name string, file io.Reader, size int64) error {
	t, err := s.Create(size)
	if err != nil {
		return err
	}
	if _, err := t.Append(file); err != nil {
		return errors.Join(err, t.Drop())
	}
	written, size, err := t.Written()
	if err == nil {
		_, err = verify(written, size, name)
	}
	if err != nil {
		return errors.Join(httpd.Errorf(http.StatusBadRequest, "not what %.80q names: %v", name, err), t.Drop())
	}
	defer s.lock(name)()
	if there, err := s.dir.Has(name); there || err != nil {
		return errors.Join(err, s.dir.Failure(), t.Drop())
	}
	s.uses.note(name)
	if err := t.CommitOrUndo(name); err != nil {
		return err
	}
	s.counts.Written.Inc()
	s.add(name)
	return nil
}
