package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"gostore/chapter12/es"
	"gostore/chapter12/rs"
)

const (
	MaxPiece  = 8 << 20  // bytes of a piece
	MaxPieces = 32 << 10 // pieces of an object: their list must fit into the document of its version

	// window is how many pieces of a list a reader remembers. The longest list would take 1.3 MB for each reader.
	window = 1000
)

// pieceReader reads an object piece by piece.
type pieceReader struct {
	ctx      context.Context
	blobs    *Blobs
	list     func() ([]es.Blob, error) // returns all pieces
	pieces   []es.Blob                 // the next few, starting with the one that contains byte next
	offset   int64                     // in the object, of the first byte of pieces[0]
	piece    io.ReadCloser
	next, to int64 // the range still to read after piece
}

// openPieces returns a reader for the bytes [from, to) of an object that has pieces.
func (h *Service) openPieces(ctx context.Context, m es.Metadata, from, to int64) (io.ReadCloser, error) {
	list := func() ([]es.Blob, error) { return h.versions.Blobs(ctx, m) }
	r := &pieceReader{ctx: ctx, blobs: h.Blobs, list: list, next: from, to: to}
	return r, r.openNext()
}

func (r *pieceReader) Read(p []byte) (int, error) {
	for {
		n, err := r.piece.Read(p)
		if !errors.Is(err, io.EOF) {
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

// openNext opens the piece that contains byte r.next.
func (r *pieceReader) openNext() error {
	if len(r.pieces) == 0 {
		if err := r.readList(); err != nil {
			return fmt.Errorf("list of pieces: %w", err)
		}
	}
	p := r.pieces[0]
	to := min(r.to-r.offset, p.Size)
	piece, err := r.blobs.Open(r.ctx, rs.NewBlob(p.Size, p.Hash), r.next-r.offset, to)
	if err != nil {
		return err
	}
	_ = r.Close() // never fails
	r.piece, r.next = piece, r.offset+to
	r.pieces, r.offset = r.pieces[1:], r.offset+p.Size
	return nil
}

// readList sets r.pieces and r.offset.
func (r *pieceReader) readList() error {
	all, err := r.list()
	r.offset = 0
	for i, p := range all {
		if r.next < r.offset+p.Size {
			r.pieces = slices.Clone(all[i:min(i+window, len(all))])
			return nil
		}
		r.offset += p.Size
	}
	return cmp.Or(err, io.ErrUnexpectedEOF)
}

// Close never fails.
func (r *pieceReader) Close() error {
	if r.piece != nil {
		_ = r.piece.Close() // never fails
	}
	return nil
}
