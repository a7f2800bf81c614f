package store

import (
	"io"

	"gostore/chapter12/dataservice/writeback"
	"gostore/chapter12/rs"
	"gostore/common/files"
)

// Receive appends body to temp, and returns the number of bytes. check sees them too, and must have
// seen all earlier ones.
func (s *Store) Receive(temp *files.Temp, body io.Reader, check *rs.Precheck) (int64, error) {
	chunk := s.chunks.Get(writeback.ChunkSize)
	defer s.chunks.Put(chunk)

	return temp.Append(writeback.Reader(io.TeeReader(body, check), chunk))
}

// receiveShard copies body to temp, and checks that it is the intact shard called name.
func (s *Store) receiveShard(temp *files.Temp, body io.Reader, name string) (intactShard, error) {
	var check rs.Precheck
	if _, err := s.Receive(temp, body, &check); err != nil {
		return intactShard{}, err
	}
	return verifyTemp(temp, name, &check)
}

// verifyTemp is verifyRest for a new file. The error is a 400, or a 503 if the disk is to blame.
func verifyTemp(temp *files.Temp, name string, check *rs.Precheck) (intactShard, error) {
	newFile, size, err := temp.Written()
	if err != nil {
		return intactShard{}, newFileError(name, err)
	}

	shard, err := verifyRest(newFile, size, name, check)
	if err != nil {
		return intactShard{}, newFileError(name, err)
	}
	return shard, nil
}
