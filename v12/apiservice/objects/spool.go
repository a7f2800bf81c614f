package objects

import (
	"context"
	"fmt"
	"os"

	"gostore/common/budget"
	"gostore/common/httpd"
)

// spoolFile holds a piece that has no buffer. It has no name, so the kernel frees its space when it
// is closed, even if the process is killed. It needs no fsync, because no offset counts its bytes.
//
// A request has at most one such file. So whatever limits the requests also limits the disk space.
type spoolFile struct {
	file *os.File
}

// newSpoolFile returns an empty file in dir. The caller must close it.
func newSpoolFile(dir string) (*spoolFile, error) {
	file, err := createUnlinked(dir)
	if err != nil {
		return nil, spoolError(err)
	}
	return &spoolFile{file: file}, nil
}

func createUnlinked(dir string) (*os.File, error) {
	file, err := os.CreateTemp(dir, "gostore-piece-")
	if err != nil {
		return nil, err
	}

	if err := os.Remove(file.Name()); err != nil {
		_ = file.Close() // nothing was written
		return nil, err
	}
	return file, nil
}

func (f *spoolFile) Write(p []byte) (int, error) {
	n, err := f.file.Write(p)
	if err != nil {
		return n, spoolError(err)
	}
	return n, nil
}

func (f *spoolFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.file.ReadAt(p, offset)
	if err != nil { // also io.EOF: callers read only what they have written
		return n, spoolError(err)
	}
	return n, nil
}

func (f *spoolFile) Close() error { return f.file.Close() }

// spoolError returns a 503, even for a full disk: the store itself may have space, and the next
// attempt may get a buffer, or reach another API service.
func spoolError(cause error) error {
	unavailable := httpd.Unavailable("this API service cannot use its directory SPOOL_DIR: try again")
	return fmt.Errorf("%w: %w", unavailable, cause)
}

// CheckSpool returns an error if pieces cannot wait in dir. Without this check at the start, a
// wrong setting would show only under load.
func CheckSpool(dir string) error {
	file, err := createUnlinked(dir)
	if err != nil {
		return fmt.Errorf("SPOOL_DIR must be a writable directory: %w", err)
	}
	return file.Close()
}

// takeSpool waits for the disk space for one piece of an object of size bytes. A request takes it
// before it reads its body, so that it is not refused halfway.
func takeSpool(ctx context.Context, size int64) (release func(), err error) {
	if size <= MaxSmall {
		return func() {}, nil
	}
	return budget.TakeSpool(ctx, min(size, MaxPiece))
}
