package uploads

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding"
	"encoding/hex"
	"errors"
	"fmt"
	stdhash "hash"
	"io"
	"net/http"
	"strconv"
	"time"

	"gostore/chapter9/apiservice/objects"
	"gostore/chapter9/es"
	"gostore/chapter9/rs"
	"gostore/common/httpd"
)

// upload is the state of an upload according to its records.
type upload struct {
	*Service
	first, last es.Record
	sum         stdhash.Hash // of the bytes received
}

// begin starts an upload with a new ID. It refuses one that cannot fit.
func (s *Service) begin(ctx context.Context, first es.Record) (*upload, error) {
	if err := cmp.Or(checkLimit(0, first.Object.Size), s.blobs.CheckSpace(first.Object.Size)); err != nil {
		return nil, err
	}
	var id [32]byte
	_, _ = rand.Read(id[:]) // never fails
	first.Upload, first.Time = hex.EncodeToString(id[:]), time.Now().UnixMilli()
	return &upload{Service: s, first: first, last: first, sum: sha256.New()}, s.metadata.Uploads().BeginUpload(ctx, first)
}

// find returns the state of an upload that has neither ended nor expired.
func (s *Service) find(ctx context.Context, id string) (*upload, error) {
	first, last, err := s.metadata.Uploads().FirstAndLast(ctx, id)
	if errors.Is(err, es.ErrNotFound) || err == nil && (last.Ended || time.Since(time.UnixMilli(last.Time)) > s.age) {
		return nil, httpd.Errorf(http.StatusNotFound, "there is no such upload: it may have expired or been ended")
	}
	if err != nil {
		return nil, err
	}
	u := &upload{Service: s, first: first, last: last, sum: sha256.New()}
	if last.Piece != nil {
		if err := u.sum.(encoding.BinaryUnmarshaler).UnmarshalBinary(last.Sum); err != nil {
			return nil, fmt.Errorf("record %d of upload %s: %w", last.Number, id, err)
		}
	}
	return u, nil
}

func (u *upload) size() int64 { return u.first.Object.Size }

// offset returns how many bytes have been stored.
func (u *upload) offset() int64 {
	switch {
	case u.last.Piece != nil:
		return u.last.Offset + u.last.Blob.Size
	case u.last.Number == 0:
		return 0
	}
	return u.size()
}

// add creates the next record. It returns es.ErrExists if another request has created it since find.
func (u *upload) add(ctx context.Context, r es.Record) error {
	r.Upload, r.Number, r.Time = u.first.Upload, u.last.Number+1, time.Now().UnixMilli()
	err := u.leases.AddRecord(ctx, r)
	if err == nil {
		u.last = r
	}
	return err
}

// append stores the body, and adds the version once the object is complete. If the body breaks off, append keeps what
// has arrived. length is the size of the body, or −1 if unknown.
func (u *upload) append(ctx context.Context, body io.Reader, length int64) error {
	rest := u.size() - u.offset()
	if length > rest {
		return httpd.Errorf(http.StatusBadRequest,
			"the body has %d bytes, but only %d are missing: nothing was stored", length, rest)
	}
	err := u.cutter.cut(io.LimitReader(body, rest), func(piece []byte) error { return u.addPiece(ctx, piece) })
	if err != nil || u.offset() < u.size() {
		return err
	}
	if err := u.finish(ctx); err != nil {
		return err
	}
	if n, _ := io.CopyN(io.Discard, body, 1); n > 0 {
		return httpd.Errorf(http.StatusBadRequest,
			"the body has more than the %d bytes that were missing: the rest was ignored", rest)
	}
	return nil
}

// addPiece stores the next piece, and only then records it. So an offset that a client has seen is durable.
func (u *upload) addPiece(ctx context.Context, piece []byte) error {
	u.sum.Write(piece) // never fails
	next := es.Piece{Offset: u.offset(), Before: u.last.Number, Count: 1}
	next.Sum, _ = u.sum.(encoding.BinaryMarshaler).MarshalBinary() // never fails for SHA-256
	if u.last.Piece != nil {
		next.Count += u.last.Count
	}
	piece = u.absorb(ctx, piece, &next)
	size := int64(len(piece))
	if err := checkLimit(next.Count, u.size()-next.Offset-size); err != nil {
		return err
	}
	stored, err := u.blobs.Put(ctx, piece)
	if err != nil {
		return err
	}
	err = u.add(ctx, es.Record{Blob: es.Blob{Hash: stored, Size: size}, Piece: &next})
	if errors.Is(err, es.ErrExists) {
		return u.conflict(ctx)
	}
	return err
}

// checkLimit returns a 413 if the rest of an object, in bytes, cannot fit after so many pieces.
func checkLimit(pieces int, rest int64) error {
	if rest <= int64(objects.MaxPieces-pieces)*objects.MaxPiece {
		return nil
	}
	return httpd.Errorf(http.StatusRequestEntityTooLarge, "an object has at most %d pieces of 8 MiB, which is 256 GiB, "+
		"but %d bytes would be left after %d pieces: short or slow requests make shorter pieces",
		objects.MaxPieces, rest, pieces)
}

// conflict returns the error for a client that appends at the wrong offset.
func (u *upload) conflict(ctx context.Context) error {
	now, err := u.find(ctx, u.first.Upload)
	if err != nil {
		return err
	}
	answer := httpd.Errorf(http.StatusConflict, "the upload has %d bytes: continue from there", now.offset())
	answer.Header = http.Header{"Upload-Offset": {strconv.FormatInt(now.offset(), 10)}}
	return answer
}

// absorb merges earlier pieces into the new one, and returns the result. It continues while the previous piece is less
// than twice as long as the new one, and both fit into its capacity. So few short pieces remain, and no byte is written
// more than about 20 times, however short the requests are. The last piece absorbs everything that fits, so a small
// object is stored in one piece, as after a PUT.
func (u *upload) absorb(ctx context.Context, piece []byte, next *es.Piece) []byte {
	isLast := next.Offset+int64(len(piece)) == u.size()
	for before := u.last; before.Piece != nil; {
		n := int(before.Blob.Size)
		if n+len(piece) > cap(piece) || n >= 2*len(piece) && !isLast {
			break
		}
		both := piece[:n+len(piece)]
		copy(both[n:], piece)
		if u.read(ctx, before.Blob, both[:n]) != nil {
			copy(piece, both[n:])
			break // the earlier piece stays separate
		}
		piece, next.Offset, next.Before, next.Count = both, before.Offset, before.Before, before.Count
		records, err := u.metadata.Uploads().Records(ctx, u.first.Upload, before.Before)
		if err != nil || len(records) == 0 {
			break
		}
		before = records[0]
	}
	return piece
}

// read reads a whole piece into buffer.
func (u *upload) read(ctx context.Context, p es.Blob, buffer []byte) error {
	content, err := u.blobs.Open(ctx, rs.NewBlob(p.Size, p.Hash), 0, p.Size)
	if err != nil {
		return err
	}
	defer content.Close() // never fails
	_, err = io.ReadFull(content, buffer)
	return err
}
