package store

import (
	"errors"
	"io/fs"
	"time"

	"gostore/chapter12/rs"
	"gostore/common/files"
)

// All accounts share equal blobs. If the PUT of a stored blob were faster, or slower, or needed no
// space, a client could tell what others have stored. So a client's shard is always verified,
// written, synced and renamed. Of an old file only the table is read, to see whether it is the same
// shard. The new file then replaces it, and with it any corrupt blocks.

// closeDelay is how long a replaced file stays open. The last Close frees its blocks, and the rest
// of the client's PUT should not wait for that.
const closeDelay = 200 * time.Millisecond

// errOtherFile means that a name belongs to a file that may not be the same shard.
var errOtherFile = errors.New("another file has this name")

// CommitForClient is like Commit, but does the same work whether or not the store has the shard.
// The error is a 400 if temp is not intact. check is the one from Receive.
func (s *Store) CommitForClient(temp *files.Temp, name string, check *rs.Precheck) (isNew bool, err error) {
	shard, err := verifyTemp(temp, name, check)
	if err != nil {
		return false, errors.Join(err, temp.Drop())
	}

	unlock := s.lock(name)
	defer unlock()

	isNew, err = s.rewrite(temp, name, shard)
	if errors.Is(err, errOtherFile) {
		return s.commitLocked(temp, name)
	}
	return isNew, err
}

// rewrite commits temp if its name is free, or belongs to a file with the same size and table.
// Otherwise it returns errOtherFile, and leaves temp to the caller, who holds the lock of the name.
func (s *Store) rewrite(temp *files.Temp, name string, shard intactShard) (isNew bool, err error) {
	if err := s.RefuseIfUnreadable(name); err != nil {
		return false, errors.Join(err, temp.Drop())
	}
	if err := s.dir.Failure(); err != nil { // the new file may have lost a write
		return false, errors.Join(err, temp.Drop())
	}

	s.uses.record(name) // protects the shard from removal for a while

	oldFile, size, err := s.dir.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return true, s.publish(name, temp.CommitOrUndo)
	}
	if err != nil {
		return false, errOtherFile
	}
	defer time.AfterFunc(closeDelay, func() { _ = oldFile.Close() }) // opened for reading

	// The checksum of the table depends on the header, so that need not be read.
	oldTable, err := readTable(oldFile, size, shard.blob, shard.number)
	if err != nil || oldTable.Encoding() != shard.encoding {
		return false, errOtherFile
	}

	// Both files are complete, so even a failed commit leaves a shard. Undoing it would leave none.
	return false, s.publish(name, temp.Commit)
}
