package uploads

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"time"

	"gostore/chapter10/apiservice/claims"
	"gostore/chapter10/apiservice/objects"
	"gostore/chapter10/es"
	"gostore/common/hash"
)

// Store stores a body of m.Size bytes and returns the version that it adds. It works like an upload in one request, so
// the hash need not be known in advance. The caller may add to m.Headers until the last byte of the body has been read.
func (s *Service) Store(ctx context.Context, m es.Metadata, body io.Reader,
	allows claims.Condition) (es.Metadata, error) {
	if err := s.contents.CheckRoom(m.Size); err != nil {
		return m, err
	}
	u, err := s.begin(ctx, m, allows)
	if err != nil {
		return m, err
	}
	defer u.end(ctx)
	if err := u.append(ctx, body, m.Size); err != nil {
		return m, err
	}
	if u.offset() < m.Size {
		return m, io.ErrUnexpectedEOF
	}
	return *u.last.Object, nil
}

// end ends an upload. Otherwise maintenance would keep its pieces until it expires, even if it failed or if its version
// is deleted earlier.
func (u *upload) end(ctx context.Context) {
	_ = u.add(context.WithoutCancel(ctx), es.Record{Ended: true}) // if this fails, the upload expires later
}

// Assemble adds a version that consists of stored pieces. It copies no data. The hash of the whole object is unknown,
// so the version gets the hash of the list of pieces.
func (s *Service) Assemble(ctx context.Context, m es.Metadata, pieces []objects.Piece,
	allows claims.Condition) (_ es.Metadata, err error) {
	if m.Size == 0 { // readers accept only one hash for an empty object
		m.Hash = hash.Of(nil).String()
		m.Version, err = s.claims.AddVersion(ctx, m, allows)
		return m, err
	}
	u, err := s.begin(ctx, m, allows)
	if err != nil {
		return m, err
	}
	defer u.end(ctx)
	for _, p := range pieces {
		where := &es.Piece{Offset: p.Offset, Before: u.last.Number}
		if err := u.add(ctx, es.Record{Hash: p.Hash.String(), Size: p.Size, Piece: where}); err != nil {
			return m, err
		}
	}
	list, size, err := s.contents.PutList(ctx, pieces)
	if err != nil {
		return m, err
	}
	m.Hash, m.List, m.Pieces = list, list, int64(len(pieces))
	m.Upload = hash.Of([]byte(u.first.Upload)).Hex()
	if err := u.create(ctx, es.Record{Hash: list, Size: size, Object: &m}); err != nil {
		return m, err
	}
	return *u.last.Object, nil
}

// begin creates the first record of an upload.
func (s *Service) begin(ctx context.Context, m es.Metadata, allows claims.Condition) (*upload, error) {
	var id [32]byte
	_, _ = rand.Read(id[:]) // never fails
	first := es.Record{Upload: hex.EncodeToString(id[:]), Time: time.Now().UnixMilli(), Object: &m}
	return &upload{s, first, first, sha256.New(), allows}, s.metadata.BeginUpload(ctx, first)
}
