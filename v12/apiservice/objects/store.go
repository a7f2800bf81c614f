package objects

import (
	"context"
	"crypto/rand"
	"io"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/common/hash"
)

// putPieces is Put for a body that is cut into pieces, so its hash need not be known in advance. A
// body of several pieces works like an upload in one request.
func (s *Service) putPieces(ctx context.Context, version es.Metadata, body io.Reader,
	precondition leases.Condition) (es.Metadata, error) {
	releaseSpool, err := takeSpool(ctx, version.Size) // the caller has taken the memory
	if err != nil {
		return es.Metadata{}, err
	}
	defer releaseSpool()

	if version.Size <= MaxPiece {
		return s.putOnePiece(ctx, version, body, precondition, s.cutter.receive)
	}

	id := hash.Of([]byte(rand.Text())).Hex() // no client can continue this upload
	upload, err := s.BeginUpload(ctx, id, es.Record{Object: &version})
	if err != nil {
		return es.Metadata{}, err
	}
	upload.precondition = precondition

	added, err := upload.storeAll(ctx, body)
	upload.end(ctx, err)
	return added, err
}

// storeAll stores the whole body of a new upload, and returns the version that it adds.
func (u *Upload) storeAll(ctx context.Context, body io.Reader) (es.Metadata, error) {
	if err := u.append(ctx, body, u.Size()); err != nil {
		return es.Metadata{}, err
	}
	if u.Offset() < u.Size() { // otherwise append has added the version
		if err := u.finishShort(ctx, body); err != nil {
			return es.Metadata{}, err
		}
	}

	added := *u.last.Object // the last step of the upload has recorded the version
	return added, nil
}

// finishShort adds the version with the bytes received so far, although the upload expected more.
// The body must have reached its end: one that has broken off is an error.
func (u *Upload) finishShort(ctx context.Context, body io.Reader) error {
	// A read into an empty buffer consumes nothing. It only shows how the body has ended.
	if _, err := body.Read(nil); err != io.EOF {
		return io.ErrUnexpectedEOF
	}

	u.first.Object.Size = u.Offset()
	return u.Finish(ctx)
}

// end marks an upload as ended, after it has succeeded or failed with uploadErr. Otherwise the
// maintenance program would keep the uploaded blobs until the upload expires, even if the upload
// failed or its version is deleted earlier.
func (u *Upload) end(ctx context.Context, uploadErr error) {
	record := es.Record{Ended: true, NotAdded: leases.IsNotAdded(uploadErr)}

	// If this fails, the upload expires later.
	_ = u.addRecord(context.WithoutCancel(ctx), record)
}
