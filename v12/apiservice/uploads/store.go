package uploads

import (
	"context"
	"errors"
	"io"

	"gostore/chapter12/apiservice/leases"
	"gostore/chapter12/es"
)

// Store stores a body of at most m.Size bytes and returns the version that it adds. It works like an upload in one
// request, so the hash need not be known in advance. The caller may add to m.Headers until the body has ended.
func (s *Service) Store(ctx context.Context, m es.Metadata, body io.Reader,
	allows leases.Condition) (es.Metadata, error) {
	u, err := s.begin(ctx, es.Record{Object: &m})
	if err != nil {
		return m, err
	}
	defer u.end(ctx)
	u.allows = allows
	if err := u.append(ctx, body, m.Size); err != nil {
		return m, err
	}
	if u.offset() < m.Size {
		if _, err := body.Read(nil); !errors.Is(err, io.EOF) { // append also accepts a body that has broken off
			return m, io.ErrUnexpectedEOF
		}
		m.Size = u.offset()
		if err := u.finish(ctx); err != nil {
			return m, err
		}
	}
	return *u.last.Object, nil
}

// end ends an upload. Otherwise maintenance would keep its pieces until it expires, even if it failed or if its version
// is deleted earlier.
func (u *upload) end(ctx context.Context) {
	_ = u.add(context.WithoutCancel(ctx), es.Record{Ended: true}) // if this fails, the upload expires later
}
