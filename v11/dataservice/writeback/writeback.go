// Package writeback writes a file to disk while more of it arrives, so that the fsync at the end
// takes less time.
package writeback

import (
	"io"
	"os"
)

const (
	chunkSize = 128 << 10
	// maxPending is how many bytes may collect in memory before the kernel starts to write them to
	// disk.
	maxPending = 1 << 20
)

// Reader wraps a body. While io.Copy copies it to a file, the kernel already writes to disk.
func Reader(body io.Reader) io.Reader {
	return reader{Reader: body}
}

type reader struct{ io.Reader }

// WriteTo copies the body to w. If w is a file, it tells the kernel to start writing after every
// maxPending bytes. io.Copy calls WriteTo instead of Read.
func (r reader) WriteTo(w io.Writer) (int64, error) {
	file, isFile := w.(*os.File)
	chunk := make([]byte, chunkSize)

	var written int64
	pending := 0
	for {
		n, readErr := r.Read(chunk) // bytes may come with an error, so write them first
		if _, err := w.Write(chunk[:n]); err != nil {
			return written, err
		}
		written += int64(n)
		pending += n

		if isFile && pending >= maxPending {
			beginWriteback(file)
			pending = 0
		}

		if readErr == io.EOF {
			return written, nil
		}
		if readErr != nil {
			return written, readErr
		}
	}
}
