package store

import (
	"fmt"
	"io"
	"net/http"

	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// admit protects the store from an API service that has a bug or belongs to another chapter. It returns a 400 if file
// lacks the header of the shard called name, in this chapter's format. It returns a 409 if an intact shard of that name
// gives another size, because one hash has only one size. The caller holds the lock of the name.
func (s *Store) admit(name string, file io.ReaderAt) error {
	b, _, err := headerOf(file, name)
	if err != nil {
		return httpd.Errorf(http.StatusBadRequest, "not what %.80q names: %v", name, err)
	}
	other, err := s.hasOtherSize(name, b)
	if other {
		return httpd.Errorf(http.StatusConflict, "%s is an intact shard, and its object does not have %d bytes",
			name, b.Size())
	}
	if httpd.IsUnavailable(err) { // the old file cannot be read now, but it may be intact
		return err
	}
	return nil
}

// hasOtherSize reports whether the file called name is an intact shard of an object whose size differs from that of b.
func (s *Store) hasOtherSize(name string, b rs.Blob) (bool, error) {
	f, size, err := s.dir.Open(name)
	if err != nil {
		return false, err
	}
	defer f.Close() // opened for reading
	held, _, err := headerOf(f, name)
	if err != nil || held.Size() == b.Size() {
		return false, err
	}
	_, err = verify(f, size, name)
	return err == nil, err
}

// headerOf reads the header of a file, and returns an error unless it belongs to the shard called name. An empty object
// has a known hash, so a header that gives size 0 for any other hash is wrong.
func headerOf(f io.ReaderAt, name string) (b rs.Blob, shard int, err error) {
	b, shard, err = ReadHeader(f)
	if err == nil && (rs.Name(b.Hash(), shard) != name || b.Size() == 0 && b.Hash() != hash.Of(nil)) {
		err = fmt.Errorf("%w: it belongs to another file", rs.ErrHeader)
	}
	return b, shard, err
}
