package elastic

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"runtime/debug"
	"syscall"

	"go.etcd.io/bbolt"
)

// bbolt trusts its file. A flipped bit in a key hides a document, and one in a header brings back
// the state before the last commit. So the server reads the whole file before it uses it.

// ErrDamaged means that the file is not as the server wrote it.
var ErrDamaged = errors.New("is damaged")

// adviceAfterDamage is for the operator.
const adviceAfterDamage = "Restore the store's directory from a backup, or start an empty store in another " +
	`directory. In chapter 12, move the file away, start again, and run "gostore-admin recover".`

func damaged(cause any) error { return fmt.Errorf("%w (%v)", ErrDamaged, cause) }

// openVerified returns the store in a file. If that is damaged, it leaves it unchanged.
func openVerified(path string) (*store, error) {
	s, err := openChecked(path)
	if errors.Is(err, ErrDamaged) {
		return nil, fmt.Errorf("%s %w, and was left unchanged. %s", path, err, adviceAfterDamage)
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return s, nil
}

func openChecked(path string) (s *store, err error) {
	// bbolt panics on a damaged page, or reads beyond its memory map.
	wasOn := debug.SetPanicOnFault(true)
	defer debug.SetPanicOnFault(wasOn)
	defer func() {
		if cause := recover(); cause != nil {
			err = damaged(cause)
		}
	}()

	if err := checkFile(path); err != nil {
		return nil, err
	}
	s = newStore(nil)
	if err := s.checkAndLoad(path); err != nil {
		return nil, err
	}

	s.db, err = bbolt.Open(path, 0o600, optionsForWriting())
	return s, err
}

// checkFile verifies both headers and the tree. It first reads the file into the page cache, because
// the tree has its pages in no useful order.
func checkFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close() // opened for reading

	headers := make([]byte, 2*pageSize)
	_, err = io.ReadFull(file, headers)
	if err == nil {
		_, err = io.Copy(io.Discard, file)
	}
	if err != nil {
		return asDamage(err)
	}

	if !isHeader(headers) || !isHeader(headers[pageSize:]) {
		return damaged("wrong header")
	}
	return checkPages(file, headers)
}

// asDamage wraps ErrDamaged around the error of a read that shows damage.
func asDamage(err error) error {
	isShort := err == io.EOF || err == io.ErrUnexpectedEOF
	if isShort || errors.Is(err, syscall.EIO) {
		return damaged(err)
	}
	return err
}

// isHeader reports whether a meta page of bbolt has its checksum. Its content lies in one sector, so
// a crash cannot tear it.
func isHeader(page []byte) bool {
	const (
		start = 16 // after the header that every page has
		end   = start + 56
	)

	sum := fnv.New64a()
	sum.Write(page[start:end]) // never fails
	return sum.Sum64() == binary.NativeEndian.Uint64(page[end:])
}

// checkAndLoad verifies all tables, and reads the definitions.
func (s *store) checkAndLoad(path string) error {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	defer db.Close() // opened for reading

	return db.View(func(tx *bbolt.Tx) error {
		if err := s.loadCatalog(tx); err != nil {
			return err
		}

		for name, x := range s.indices {
			t := tablesOf(tx, name)
			for _, each := range t.all() {
				if each.bucket == nil || !each.isIntact() {
					return damaged("wrong checksum in the index " + name)
				}
			}
			x.refresh(t.count())
		}
		return nil
	})
}
