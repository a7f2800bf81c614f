package store

import (
	"errors"
	"io/fs"
	"os"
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

var (
	errNoFile    = errors.New("no file has this name")
	errOtherFile = errors.New("another file has this name") // it may not be the same shard
)

// CommitForClient is like Commit, but writes the shard even if the store has it.
// The error is a 400 if temp is not intact. check is the one from Receive.
func (s *Store) CommitForClient(temp *files.Temp, name string, check *rs.Precheck) (isNew bool, err error) {
	shard, err := verifyTemp(temp, name, check)
	if err != nil {
		return false, errors.Join(err, temp.Drop())
	}

	isNew, err = s.write(temp, name, shard)
	if errors.Is(err, errOtherFile) {
		return s.Commit(temp, name)
	}
	return isNew, err
}

// write commits temp if its name is free, or belongs to a file with the same size and table.
// Otherwise it returns errOtherFile, and leaves temp to the caller.
func (s *Store) write(temp *files.Temp, name string, shard intactShard) (isNew bool, err error) {
	if err := s.RefuseIfUnreadable(name); err != nil {
		return false, errors.Join(err, temp.Drop())
	}
	if err := s.dir.Failure(); err != nil { // the new file may have lost a write
		return false, errors.Join(err, temp.Drop())
	}

	err = s.rewrite(temp, name, shard)
	if errors.Is(err, errNoFile) {
		return true, s.writeNew(temp, name)
	}
	return false, err
}

// writeNew is write for a name that was free a moment ago.
func (s *Store) writeNew(temp *files.Temp, name string) error {
	unlock := s.lock(name)
	defer unlock()

	exists, err := s.dir.Has(name)
	if exists || err != nil {
		return errOtherFile
	}

	s.uses.record(name) // protects the shard from removal for a while
	return s.publish(name, temp.CommitOrUndo)
}

// rewrite is write for a name that has a file. Otherwise it returns errNoFile.
//
// Equal blobs are common: all empty objects are one. So the rewrites of a name share its lock, and
// wait for the disk together.
func (s *Store) rewrite(temp *files.Temp, name string, shard intactShard) error {
	nameLock := s.lockOf(name)
	nameLock.RLock()
	defer nameLock.RUnlock()

	oldFile, size, err := s.dir.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return errNoFile
	}
	if err != nil {
		return errOtherFile
	}
	defer closeLater(oldFile)

	// The checksum of the table depends on the header, so that need not be read.
	oldTable, err := readTable(oldFile, size, shard.blob, shard.number)
	if err != nil || oldTable.Encoding() != shard.encoding {
		return errOtherFile
	}

	s.uses.record(name) // protects the shard from removal for a while

	// Both files are complete, so even a failed commit leaves a shard. Undoing it would leave none.
	return s.publish(name, temp.Commit)
}

// closeLater closes a file after closeDelay.
func closeLater(file *os.File) {
	time.AfterFunc(closeDelay, func() {
		_ = file.Close() // opened for reading
	})
}
