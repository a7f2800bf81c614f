package objects

import (
	"context"
	"crypto/sha256"
	"encoding"
	"errors"
	"fmt"
	stdhash "hash"
	"io"
	"net/http"
	"strconv"
	"time"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/common/httpd"
)

// An upload cuts the object into consecutive pieces. It stores each piece like the body of a PUT, and
// then creates a numbered document that records it. If two requests append at the same offset, only
// one can create the document with the next number, and the other fails. API services need no other
// coordination: any of them can continue an upload.

// Upload is the state of an upload according to its records: numbered documents in Elasticsearch,
// one for each step. Most steps add a piece, a blob with the next bytes of the object. The struct
// lives for one request.
type Upload struct {
	*Service
	first es.Record    // record 0, which describes the object
	last  es.Record    // the newest record that this request has seen
	sum   stdhash.Hash // SHA-256 of the bytes received so far

	precondition leases.Condition // can refuse the new version; may be nil
}

// BeginUpload starts an upload with a new ID. It refuses an object that needs too many pieces, or more
// space than the disks have, or that cannot get a version now.
func (s *Service) BeginUpload(ctx context.Context, id string, first es.Record) (*Upload, error) {
	const usedPieces = 0
	if err := checkPieceLimit(usedPieces, first.Object.Size); err != nil {
		return nil, err
	}
	if err := s.blobs.CheckSpace(ctx, first.Object.Size); err != nil {
		return nil, err
	}
	if err := s.leaseClient.CheckVersion(ctx, *first.Object); err != nil {
		return nil, err
	}

	first.Upload = id
	first.Time = time.Now().UnixMilli()

	if err := s.esClient.Uploads().BeginUpload(ctx, first); err != nil {
		return nil, err
	}
	return &Upload{Service: s, first: first, last: first, sum: sha256.New()}, nil
}

// FindUpload returns the state of an upload, or a 404 if it is unknown, has ended or has expired.
func (s *Service) FindUpload(ctx context.Context, id string) (*Upload, error) {
	first, last, err := s.esClient.Uploads().FirstAndLast(ctx, id)
	if errors.Is(err, es.ErrNotFound) {
		return nil, notFoundError()
	}
	if err != nil {
		return nil, err
	}

	idle := s.now().Sub(time.UnixMilli(last.Time))
	if last.Ended || idle > s.maxIdle {
		return nil, notFoundError()
	}

	// The request that wrote the last record may have failed. Callers report its offset, or add the
	// next record, so it must stay.
	if err := s.esClient.Uploads().Confirm(ctx, last); err != nil {
		return nil, err
	}

	// Continue the SHA-256 from the state that was saved with the last piece.
	u := &Upload{Service: s, first: first, last: last, sum: sha256.New()}
	if last.Piece != nil {
		if err := u.sum.(encoding.BinaryUnmarshaler).UnmarshalBinary(last.Sum); err != nil {
			return nil, fmt.Errorf("record %d of upload %s: %w", last.Number, id, err)
		}
	}
	return u, nil
}

// EndUpload ends an upload. This works even if the disks are full. It does not remove the pieces.
func (s *Service) EndUpload(ctx context.Context, id string) error {
	for {
		upload, err := s.FindUpload(ctx, id)
		if err != nil {
			return err
		}

		err = upload.addRecord(ctx, es.Record{Ended: true})
		if !errors.Is(err, es.ErrExists) { // otherwise another request has appended first
			return err
		}
	}
}

func notFoundError() error {
	return httpd.Errorf(http.StatusNotFound, "there is no such upload: it may have expired or been ended")
}

func (u *Upload) id() string { return u.first.Upload }

// Name returns the name of the object.
func (u *Upload) Name() string { return u.first.Object.Name }

// Size returns how many bytes the complete object has.
func (u *Upload) Size() int64 { return u.first.Object.Size }

// Offset returns how many bytes have been stored.
func (u *Upload) Offset() int64 {
	if u.last.Piece != nil {
		return u.last.Offset + u.last.Blob.Size
	}
	if u.last.Number == 0 { // the upload has just begun
		return 0
	}
	return u.Size() // a record without a piece announces the version, after the last piece
}

// Metadata returns the text that the client has given the upload, to get it back unchanged.
func (u *Upload) Metadata() string { return u.first.Metadata }

// Expires returns when the upload ends unless it stores more.
func (u *Upload) Expires() time.Time { return time.UnixMilli(u.last.Time).Add(u.maxIdle) }

// VersionNumber returns the number of the version after Finish has succeeded, and 0 while bytes are missing.
func (u *Upload) VersionNumber() int64 {
	if u.last.Object == nil {
		return 0
	}
	return u.last.Object.Version
}

// addRecord creates the record after u.last. It returns es.ErrExists if another request was faster.
func (u *Upload) addRecord(ctx context.Context, record es.Record) error {
	return u.addLeasedRecord(ctx, record, time.Time{})
}

// addLeasedRecord is like addRecord, for a piece that is leased until the given time.
func (u *Upload) addLeasedRecord(ctx context.Context, record es.Record, until time.Time) error {
	record.Upload = u.id()
	record.Number = u.last.Number + 1
	record.Time = time.Now().UnixMilli()

	if err := u.leaseClient.AddRecord(ctx, record, until); err != nil {
		return err
	}
	u.last = record
	return nil
}

// append stores the body, and adds the version once the object is complete. If the body breaks off,
// append stores what has arrived. length is the size of the body, or −1 if unknown.
func (u *Upload) append(ctx context.Context, body io.Reader, length int64) error {
	missing := u.Size() - u.Offset()
	if length > missing {
		return httpd.Errorf(http.StatusBadRequest,
			"the body has %d bytes, but only %d are missing: nothing was stored", length, missing)
	}

	wanted := &missingBytes{body: body, left: missing}
	if missing == 0 { // there are no last bytes
		if err := wanted.readEnd(); err != nil {
			return err
		}
	}

	if err := u.addPieces(ctx, wanted); err != nil {
		return err
	}
	if u.Offset() < u.Size() {
		return nil // the rest comes in a later request
	}

	if err := u.Finish(ctx); err != nil {
		return err
	}

	if wanted.isTooLong {
		return httpd.Errorf(http.StatusBadRequest,
			"the body has more than the %d bytes that were missing: the rest was ignored", missing)
	}
	return nil
}

// checkPieceLimit returns a 413 if an object has too few pieces left for its missing bytes.
func checkPieceLimit(usedPieces int, missingBytes int64) error {
	piecesLeft := int64(MaxPieces - usedPieces)
	if missingBytes <= piecesLeft*MaxPiece {
		return nil
	}

	return httpd.Errorf(http.StatusRequestEntityTooLarge,
		"an object has at most %d pieces of 8 MiB, which is 256 GiB, "+
			"but %d bytes would be left after %d pieces: short requests make shorter pieces",
		MaxPieces, missingBytes, usedPieces)
}

// ConflictError returns a 409 with the current offset, for a client that appends at another one.
func (u *Upload) ConflictError(ctx context.Context) error {
	current, err := u.FindUpload(ctx, u.id())
	if err != nil {
		return err
	}
	offset := current.Offset()

	conflict := httpd.Errorf(http.StatusConflict, "the upload has %d bytes: continue from there", offset)
	conflict.Header = http.Header{"Upload-Offset": {strconv.FormatInt(offset, 10)}}
	return conflict
}
