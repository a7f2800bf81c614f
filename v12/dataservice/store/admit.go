package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"

	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// admitShard checks a new file before it is stored. That protects the store from an API service
// that has a bug. The caller holds the lock of the name.
//
// The error is a 400 if newFile lacks the header of the shard called name, in our version
// of the file. It is a 409 if an intact shard of that name states another size for the blob, because one
// hash has only one size. It is a 503 if the disk cannot read newFile.
func (s *Store) admitShard(name string, newFile io.ReaderAt) error {
	blob, _, err := verifyHeader(newFile, name) // _ is the shard's number
	if err != nil {
		return newFileError(name, err)
	}

	// Most errors mean that the old file is missing or corrupt, and then there is no conflict.
	conflicts, err := s.hasOtherSize(name, blob)
	if httpd.IsUnavailable(err) { // the old file cannot be read now, but it may be intact
		return err
	}
	if conflicts {
		return httpd.Errorf(http.StatusConflict, "%s is an intact shard, and its object does not have %d bytes",
			name, blob.Size())
	}
	return nil
}

// hasOtherSize reports whether the file called name is an intact shard of a blob whose size differs
// from that of newBlob.
func (s *Store) hasOtherSize(name string, newBlob rs.Blob) (bool, error) {
	oldFile, size, err := s.dir.Open(name)
	if err != nil {
		return false, err
	}
	defer oldFile.Close() // opened for reading

	oldBlob, _, err := verifyHeader(oldFile, name) // _ is the shard's number
	if err != nil {
		return false, err
	}
	if oldBlob.Size() == newBlob.Size() {
		return false, nil
	}

	if _, err := verifyShard(oldFile, size, name); err != nil {
		return false, err
	}
	return true, nil
}

// verifyHeader returns what the header of a file says, or an error if it is not the header of the
// shard called name.
func verifyHeader(file io.ReaderAt, name string) (blob rs.Blob, shard int, err error) {
	blob, shard, err = ReadHeader(file)
	if err != nil {
		return rs.Blob{}, 0, err
	}

	wrongName := rs.Name(blob.Hash(), shard) != name
	wrongSize := blob.Size() == 0 && blob.Hash() != hash.Of(nil) // an empty blob has a known hash
	if wrongName || wrongSize {
		return rs.Blob{}, 0, fmt.Errorf("%w: it belongs to another file", rs.ErrHeader)
	}
	return blob, shard, nil
}

// newFileError returns the error for a new file that has failed a check.
func newFileError(name string, err error) error {
	if _, isDiskError := errors.AsType[*fs.PathError](err); isDiskError {
		return readBackError(name, err)
	}
	return wrongShardError(name, err)
}

// readBackError returns the 503 for a new file that the disk cannot read. That is not the fault of
// the sender, and says nothing about an old file of that name.
func readBackError(name string, err error) error {
	return httpd.Unavailable("read back the new file for %.80q: %v", name, err)
}

// wrongShardError returns the 400 for a file that is not the shard called name.
func wrongShardError(name string, err error) error {
	return httpd.Errorf(http.StatusBadRequest, "not what %.80q names: %v", name, err)
}
