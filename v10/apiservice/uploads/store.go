package uploads

import (
	"context"
	"io"

	"gostore/chapter10/apiservice/leases"
	"gostore/chapter10/es"
)

// Store stores a body of version.Size bytes and returns the version that it adds. It works
// like an upload in one request, so the hash need not be known in advance. The caller may add to
// version.Headers until the body has ended.
func (s *Service) Store(ctx context.Context, version es.Metadata, body io.Reader,
	precondition leases.Condition) (es.Metadata, error) {
	releaseSpool, err := takeSpool(ctx, version.Size) // the caller has taken the memory
	if err != nil {
		return es.Metadata{}, err
	}
	defer releaseSpool()

	upload, err := s.begin(ctx, newToken(), es.Record{Object: &version})
	if err != nil {
		return es.Metadata{}, err
	}
	defer upload.end(ctx)
	upload.precondition = precondition

	if err := upload.append(ctx, body, version.Size); err != nil {
		return es.Metadata{}, err
	}
	if upload.offset() < version.Size { // otherwise append has added the version
		return es.Metadata{}, io.ErrUnexpectedEOF
	}

	added := *upload.last.Object // the last step of the upload has recorded the version
	return added, nil
}

// end marks an upload as ended. Otherwise the maintenance program would keep the uploaded blobs
// until the upload expires, even if the upload failed or its version is deleted earlier.
func (u *upload) end(ctx context.Context) {
	// If this fails, the upload expires later.
	_ = u.addRecord(context.WithoutCancel(ctx), es.Record{Ended: true})
}
