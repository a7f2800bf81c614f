package objects

import (
	"context"
	"io"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/quota"
	"gostore/common/budget"
)

// CheckQuota refuses an upload whose object does not fit now, before the client sends any of it. It
// reserves nothing, because the client may never continue.
func (s *Service) CheckQuota(ctx context.Context, version es.Metadata) error {
	claim, err := s.quotas.Claim(ctx, quota.Write{Name: version.Name, Size: version.Size, Versioned: true})
	if err != nil {
		return err
	}

	claim.Release()
	return nil
}

// Append stores a body as the next bytes of the object, and adds the version after the last one. The
// body must fit into the bucket's quota. If length is −1, it needs room for all missing bytes.
func (u *Upload) Append(ctx context.Context, body io.Reader, length int64) error {
	size := u.Size() - u.Offset()
	if length >= 0 {
		size = min(size, length)
	}

	write := quota.Write{Name: u.first.Object.Name, Size: size, Versioned: true, Unsigned: true}
	claim, err := u.quotas.Claim(ctx, write)
	if err != nil {
		return err
	}
	defer claim.Release()

	releaseMemory, err := budget.Take(ctx, piecesCost(u.Size()))
	if err != nil {
		return err
	}
	defer releaseMemory()

	releaseSpool, err := takeSpool(ctx, u.Size())
	if err != nil {
		return err
	}
	defer releaseSpool()

	return u.append(quota.WithClaim(ctx, claim), claim.Reader(body), length)
}
