package store

import (
	"fmt"
	"io"
	"net/http"
	"syscall"

	"gostore/common/files"
	"gostore/common/httpd"
)

// Deleting an object needs space: Elasticsearch must write, perhaps to the same disk, and the
// collector removes nothing until the journal has the change. So clients must leave a reserve.

// checkEvery is how many bytes of a body may arrive between two checks of the reserve.
const checkEvery = 1 << 20

// Claim says how much of the reserve a new file may use.
type Claim int

// The claims.
const (
	NoReserve    Claim = iota // the writes of clients
	HalfReserve               // repairs, moves and checkpoints
	WholeReserve              // the changes in the journal
)

// Available returns how many of the disk's free bytes a claim may use.
func (s *Store) Available(free int64, claim Claim) int64 {
	return max(free-s.keptFrom(claim), 0)
}

// keptFrom returns how many bytes of the reserve a claim must leave free.
func (s *Store) keptFrom(claim Claim) int64 {
	switch claim {
	case WholeReserve:
		return 0
	case HalfReserve:
		return s.Reserve / 2
	default:
		return s.Reserve
	}
}

// Create starts a file that is invisible until Commit. It returns syscall.ENOSPC if the claim has no
// space for size bytes.
func (s *Store) Create(size int64, claim Claim) (*files.Temp, error) {
	if s.Retired {
		return nil, httpd.Errorf(http.StatusInsufficientStorage, "this data service is being retired: its WEIGHT is 0")
	}
	if claim == WholeReserve {
		return s.dir.CreateInReserve(size) // it may even use most of the MiB that every disk keeps
	}

	if err := s.checkReserve(size, claim); err != nil {
		return nil, err
	}
	return s.dir.Create(size)
}

// checkReserve returns syscall.ENOSPC if size more bytes would take space that the claim must leave.
func (s *Store) checkReserve(size int64, claim Claim) error {
	if s.keptFrom(claim) == 0 {
		return nil
	}

	free, err := s.dir.Free()
	if err != nil {
		return err
	}

	available := s.Available(free, claim)
	if available == 0 || available < size {
		return fmt.Errorf("file of %d bytes, %d bytes free beside DISK_RESERVE: %w", size, available, syscall.ENOSPC)
	}
	return nil
}

// WithinReserve returns a reader of body that fails with syscall.ENOSPC once the claim has no space
// left. The check in Create is not enough for a large file, because other files grow meanwhile.
func (s *Store) WithinReserve(body io.Reader, claim Claim) io.Reader {
	return &reserveReader{body: body, store: s, claim: claim}
}

type reserveReader struct {
	body      io.Reader
	store     *Store
	claim     Claim
	unchecked int // bytes since the last check
}

func (r *reserveReader) Read(p []byte) (int, error) {
	if r.unchecked >= checkEvery {
		r.unchecked = 0
		if err := r.store.checkReserve(0, r.claim); err != nil {
			return 0, err
		}
	}

	n, err := r.body.Read(p)
	r.unchecked += n
	return n, err
}
