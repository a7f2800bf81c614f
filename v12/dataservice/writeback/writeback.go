// Package writeback writes a file to disk while more of it arrives, so that the fsync at the end
// takes less time.
package writeback

import (
	"io"
	"os"
)

const (
	// ChunkSize is a good size for the buffer of Reader. The kernel takes much less time for whole,
	// aligned chunks than for the 16 KiB that one read from TLS returns.
	ChunkSize = 256 << 10
	// maxPending is how many bytes may collect in memory before the kernel starts to write them to
	// disk.
	maxPending = 1 << 20
)

// Reader wraps a body. While io.Copy copies it to a file, the kernel already writes to disk. The
// copy uses chunk as its buffer.
func Reader(body io.Reader, chunk []byte) io.Reader {
	return reader{Reader: body, chunk: chunk}
}

type reader struct {
	io.Reader
	chunk []byte
}

// WriteTo copies the body to w. If w is a file, it tells the kernel to start writing after every
// maxPending bytes. io.Copy calls WriteTo instead of Read.
func (r reader) WriteTo(w io.Writer) (int64, error) {
	file, isFile := w.(*os.File)

	var written int64
	pending := 0
	for {
		n, readErr := r.fillChunk() // bytes may come with an error, so write them first
		if _, err := w.Write(r.chunk[:n]); err != nil {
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

// fillChunk reads until the chunk is full, or an error occurs. Unlike io.ReadFull, it lets the
// caller tell the end of the body from a connection that has broken.
func (r reader) fillChunk() (filled int, err error) {
	for filled < len(r.chunk) && err == nil {
		var n int
		n, err = r.Read(r.chunk[filled:])
		filled += n
	}
	return filled, err
}
