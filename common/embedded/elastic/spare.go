package elastic

import (
	"os"

	"go.etcd.io/bbolt"
)

// spareStep is how many bytes of spare space are added at a time.
const spareStep = 256 << 10

// spare is space on the disk behind the last page that bbolt uses. bbolt itself leaves a hole there.
type spare struct {
	file *os.File
	size int64 // wanted, in bytes
	end  int64 // the offset up to which the file is known to have no hole
}

// KeepSpare makes the server hold so many bytes of its disk for later writes. So a store can still
// delete objects when another program has filled the disk. Call it at most once.
func (s *Server) KeepSpare(size int64) error {
	s.store.writing.Lock()
	defer s.store.writing.Unlock()

	file, err := os.OpenFile(s.store.db.Path(), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	s.store.spare = &spare{file: file, size: size}

	return s.store.db.View(func(tx *bbolt.Tx) error {
		s.store.spare.refill(tx.Size())
		return nil
	})
}

// refill writes zeros behind the used bytes of the file, as far as the disk has space. The caller
// holds store.writing.
func (s *spare) refill(used int64) {
	s.end = max(s.end, used)

	for s.end < used+s.size {
		n, err := s.file.WriteAt(make([]byte, spareStep), s.end)
		s.end += int64(n)
		if err != nil {
			return // the next commit tries again
		}
	}
}
