package objects

import (
	"context"
	"errors"
	"io"

	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/common/budget"
)

// Get calls send with the byte range [from, to) of a version, for a client. A small object normally
// comes as a *bytes.Reader. Get first waits for the memory that it needs.
func (s *Service) Get(ctx context.Context, version es.Metadata, from, to int64, send func(io.Reader) error) error {
	blobHash, err := version.BlobHash()
	if err != nil {
		return err
	}

	release, err := budget.Take(ctx, getCost(version, to-from))
	if err != nil {
		return err
	}
	defer release()

	if isSmall(version) {
		err := s.sendSmall(ctx, rs.NewBlob(version.Size, blobHash), from, to, send)
		if !errors.Is(err, errFallback) {
			return err
		}
	}

	err = s.sendStripes(ctx, version, from, to, send)
	if err != nil && ctx.Err() == nil {
		s.guesses.forgetList(version)
	}
	return err
}

// sendStripes is Get with a reader that decodes one stripe at a time.
func (s *Service) sendStripes(ctx context.Context, version es.Metadata, from, to int64,
	send func(io.Reader) error) error {
	content, err := s.openForGet(ctx, version, from, to)
	if err != nil {
		return err
	}
	defer content.Close() // never fails

	return send(content)
}

// OpenRange returns a reader for the byte range [from, to) of a version. The caller must close it.
func (s *Service) OpenRange(ctx context.Context, version es.Metadata, from, to int64) (io.ReadCloser, error) {
	exact := opener{listPieces: s.esClient.Blobs, openBlob: s.blobs.Open}
	return exact.openRange(ctx, version, from, to)
}

// opener says how to find the pieces of a version, and how to open a blob.
type opener struct {
	listPieces func(ctx context.Context, version es.Metadata) ([]es.Blob, error)
	openBlob   func(ctx context.Context, blob rs.Blob, from, to int64) (io.ReadCloser, error)
}

func (o opener) openRange(ctx context.Context, version es.Metadata, from, to int64) (io.ReadCloser, error) {
	if version.Pieces > 0 {
		return o.openPieces(ctx, version, from, to)
	}

	blobHash, err := version.BlobHash()
	if err != nil {
		return nil, err
	}
	blob := rs.NewBlob(version.Size, blobHash)
	return o.openBlob(ctx, blob, from, to)
}
