package objects

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/es"
	"gostore/chapter12/rs"
)

const (
	// MaxSmall is the maximum size in bytes of a small object, which a request holds in memory.
	MaxSmall = erasure.MaxSmall

	// MaxPiece is the maximum size in bytes of a piece: one of the blobs that an upload is cut
	// into.
	MaxPiece = erasure.MaxWhole

	// MaxPieces is the maximum number of pieces in an object. Their list must fit into the document
	// of its version.
	MaxPieces = 32 << 10

	// piecesInMemory is how many entries of that list a reader remembers. The longest list would
	// take 1.3 MB for each reader.
	piecesInMemory = 1000
)

// pieceReader reads a range of an object that is stored as several blobs, its pieces.
type pieceReader struct {
	ctx  context.Context
	open func(ctx context.Context, piece rs.Blob, from, to int64) (io.ReadCloser, error)
	list func() ([]es.Blob, error) // returns all pieces of the object

	current io.ReadCloser // the piece that is being read
	pieces  []es.Blob     // the next few pieces; the first one contains byte next

	// These positions count from the start of the object.
	offset int64 // where pieces[0] starts
	next   int64 // the first byte to read after current
	to     int64 // the end of the range, exclusive
}

// openPieces returns a reader for the byte range [from, to) of a version that has pieces. The
// caller must close it.
func (o opener) openPieces(ctx context.Context, version es.Metadata, from, to int64) (io.ReadCloser, error) {
	list := func() ([]es.Blob, error) {
		return o.listPieces(ctx, version)
	}
	reader := &pieceReader{ctx: ctx, open: o.openBlob, list: list, next: from, to: to}

	if err := reader.openNext(); err != nil {
		return nil, err
	}
	return reader, nil
}

// Read reads from the current piece. When that ends, it continues with the next one.
func (r *pieceReader) Read(p []byte) (int, error) {
	for {
		n, err := r.current.Read(p)
		if err != io.EOF { // an error that only wraps io.EOF is a broken connection
			return n, err
		}

		if r.next == r.to {
			return 0, io.EOF
		}
		if err := r.openNext(); err != nil {
			return 0, err
		}
	}
}

// WriteTo is like Read, but lets each piece write its stripes to w. Without it, io.Copy would move
// them in steps of 32 KiB.
func (r *pieceReader) WriteTo(w io.Writer) (int64, error) {
	var written int64
	for {
		n, err := io.Copy(w, r.current)
		written += n
		if err != nil {
			return written, err
		}

		if r.next == r.to {
			return written, nil
		}
		if err := r.openNext(); err != nil {
			return written, err
		}
	}
}

// openNext opens the piece that contains byte r.next, and makes it the current one.
func (r *pieceReader) openNext() error {
	if len(r.pieces) == 0 {
		if err := r.readList(); err != nil {
			return fmt.Errorf("list of pieces: %w", err)
		}
	}
	piece := r.pieces[0]

	// Close the previous piece first, so that the next one can reuse its memory.
	_ = r.Close() // never fails
	r.current = http.NoBody

	// from and to count from the start of the piece.
	from := r.next - r.offset
	to := min(r.to-r.offset, piece.Size)
	reader, err := r.open(r.ctx, rs.NewBlob(piece.Size, piece.Hash), from, to)
	if err != nil {
		return err
	}
	r.current = reader

	r.next = r.offset + to
	r.offset += piece.Size
	r.pieces = r.pieces[1:]
	return nil
}

// readList fills r.pieces, starting with the piece that contains byte r.next, and sets r.offset to
// the start of that piece.
func (r *pieceReader) readList() error {
	all, err := r.list()
	if err != nil {
		return err
	}

	r.offset = 0
	for i, piece := range all {
		if r.next < r.offset+piece.Size {
			end := min(i+piecesInMemory, len(all))
			r.pieces = slices.Clone(all[i:end]) // a copy, so that the whole list can be freed
			return nil
		}
		r.offset += piece.Size
	}
	return io.ErrUnexpectedEOF
}

// Close closes the current piece. It never fails.
func (r *pieceReader) Close() error {
	if r.current != nil {
		_ = r.current.Close() // never fails
	}
	return nil
}
