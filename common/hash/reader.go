package hash

import (
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
)

// Reader reads from another reader and checks the hash. It returns the last bytes only if the hash
// matches, so a caller that knows the length never accepts wrong data. It is not safe for
// concurrent use.
type Reader struct {
	from io.Reader
	sum  hash.Hash // of the bytes so far
	want Hash
	left int64 // bytes still to come
	err  error // once it is set, every Read returns it
}

// NewReader returns a Reader for the first size bytes of from, which must have the hash want. Read
// returns an error if from ends earlier. If size is 0, the first Read checks the hash.
func NewReader(from io.Reader, want Hash, size int64) *Reader {
	return &Reader{from: from, sum: sha256.New(), want: want, left: size}
}

// Read implements io.Reader. The error wraps ErrMismatch if the hash is wrong, and
// io.ErrUnexpectedEOF if bytes are missing. After an error, Read returns it again.
func (r *Reader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	if r.left == 0 { // the content is empty
		r.err = r.checkHash()
		return 0, r.err
	}

	limit := min(int64(len(p)), r.left)
	n, err := r.from.Read(p[:limit])
	r.sum.Write(p[:n]) // never fails
	r.left -= int64(n)

	switch {
	case r.left == 0:
		r.err = r.checkHash()
	case err == io.EOF:
		r.err = fmt.Errorf("%d bytes are missing: %w", r.left, io.ErrUnexpectedEOF)
	default:
		r.err = err
	}

	// After a failure, hold back the bytes of this call, so that the caller never has all of them.
	if r.err != nil && r.err != io.EOF {
		return 0, r.err
	}
	return n, r.err
}

// checkHash returns the error with which the content ends: io.EOF if the hash matches.
func (r *Reader) checkHash() error {
	if err := Check(r.sum, r.want); err != nil {
		return err
	}
	return io.EOF
}

// Check returns an error that wraps ErrMismatch if sum is not the wanted hash.
func Check(sum hash.Hash, want Hash) error {
	if got := Hash(sum.Sum(nil)); got != want {
		return fmt.Errorf("%w: the content has %s, not %s", ErrMismatch, got, want)
	}
	return nil
}

// Err returns the first error other than io.EOF that Read returned.
func (r *Reader) Err() error {
	if r.err == io.EOF {
		return nil
	}
	return r.err
}
