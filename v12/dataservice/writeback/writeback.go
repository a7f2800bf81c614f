// Package writeback writes a file to disk while more of it arrives, so that the fsync at the end takes less time.
package writeback

import (
	"errors"
	"io"
	"os"
)

const (
	chunkSize = 128 << 10
	// early is how many bytes may collect in memory before the kernel starts to write them to disk.
	early = 1 << 20
)

// Reader wraps a body. While io.Copy copies it to a file, the kernel already writes to disk.
func Reader(body io.Reader) io.Reader { return reader{body} }

type reader struct{ io.Reader }

// WriteTo implements io.WriterTo, which io.Copy prefers.
func (r reader) WriteTo(w io.Writer) (written int64, err error) {
	f, isFile := w.(*os.File)
	begun := int64(0)
	for chunk := make([]byte, chunkSize); err == nil; {
		var n int
		n, err = r.Read(chunk)
		if _, failed := w.Write(chunk[:n]); failed != nil {
			return written, failed
		}
		written += int64(n)
		if isFile && written-begun >= early {
			begin(f)
			begun = written
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return written, err
}
