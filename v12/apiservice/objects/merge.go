package objects

import (
	"context"
	"io"

	"gostore/chapter12/es"
	"gostore/chapter12/rs"
)

// mergeShortPieces puts earlier pieces in front of the new one, within the capacity of its buffer.
// It begins with that of the record previous. It returns the merged piece, and updates next to
// describe it. An error only ends the merging.
//
// It continues while the previous piece is less than twice as long as the new one. So few short
// pieces remain, and no byte is written more than about 20 times, however short the requests are.
// The last piece takes everything that fits, so a small object is stored in one piece, as after a
// PUT.
func (u *Upload) mergeShortPieces(ctx context.Context, previous es.Record, piece []byte, next *es.Piece) []byte {
	isLast := next.Offset+int64(len(piece)) == u.Size()

	for previous.Piece != nil {
		previousSize := int(previous.Blob.Size)
		if previousSize+len(piece) > cap(piece) {
			break
		}
		if previousSize >= 2*len(piece) && !isLast {
			break
		}

		// merged and piece share one buffer. Shift the new bytes to make space in front of them.
		merged := piece[:previousSize+len(piece)]
		copy(merged[previousSize:], piece)
		if err := u.readPiece(ctx, previous.Blob, merged[:previousSize]); err != nil {
			copy(piece, merged[previousSize:]) // undo the shift: the pieces stay separate
			break
		}

		piece = merged
		next.Offset = previous.Offset
		next.Before = previous.Before
		next.Count = previous.Count

		records, err := u.esClient.Uploads().Records(ctx, u.id(), previous.Before)
		if err != nil || len(records) == 0 {
			break
		}
		previous = records[0]
	}
	return piece
}

// readPiece reads a whole stored piece into buffer.
func (u *Upload) readPiece(ctx context.Context, blob es.Blob, buffer []byte) error {
	content, err := u.blobs.Open(ctx, rs.NewBlob(blob.Size, blob.Hash), 0, blob.Size)
	if err != nil {
		return err
	}
	defer content.Close() // never fails

	_, err = io.ReadFull(content, buffer)
	return err
}
