package objects

import (
	"errors"
	"io"

	"gostore/common/httpd"
)

// An upload keeps what has arrived of a body that breaks off, and its last byte adds the version.
// But a body that ends with a trailer is refused, because the trailer may ask for a lock. So an
// upload looks at the end of a body before it takes the last byte, and drops the piece that was
// arriving.

// missingBytes reads the bytes that an upload lacks, from a body that may have more or fewer.
type missingBytes struct {
	body      io.Reader
	left      int64
	isTooLong bool // the body has more; known once Read has returned the last of them
}

// Read implements io.Reader. If a trailer follows the last bytes, it returns httpd.ErrTrailer
// instead of them.
func (m *missingBytes) Read(p []byte) (int, error) {
	if m.left == 0 {
		return 0, io.EOF
	}

	limit := min(int64(len(p)), m.left)
	n, err := m.body.Read(p[:limit])
	if int64(n) == m.left {
		if err := m.readEnd(); err != nil {
			return 0, err
		}
	}

	m.left -= int64(n)
	return n, err
}

// readEnd reads one more byte. Only that can tell how a body of unknown length ends. It ignores all
// errors but httpd.ErrTrailer, because no byte is missing.
func (m *missingBytes) readEnd() error {
	extra, err := io.CopyN(io.Discard, m.body, 1)
	if errors.Is(err, httpd.ErrTrailer) {
		return err
	}

	m.isTooLong = extra > 0
	return nil
}

// isWorthStoring reports whether to store a piece of size bytes, whose reading has ended with
// readErr.
func isWorthStoring(size int, readErr error) bool {
	return size > 0 && !errors.Is(readErr, httpd.ErrTrailer)
}
