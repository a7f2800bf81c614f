package s3

import (
	"strings"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
	"gostore/chapter12/tenants/quota"
)

// quotaWrite describes a write of size bytes to the request's object.
func (r *request) quotaWrite(size int64) quota.Write {
	return quota.Write{Name: r.objectName(), Size: size, Versioned: r.settings.Versioning != ""}
}

// storeWithinQuota is like storeBody, but reads nothing unless the body fits into the bucket's quota.
func (s *Service) storeWithinQuota(
	r *request, version es.Metadata, body *verifyingBody, condition leases.Condition,
) (es.Metadata, error) {
	write := r.quotaWrite(body.Size)
	write.Unsigned = !r.signature.HasLength
	if r.form != nil { // its length includes the fields
		write.Size = min(write.Size, r.form.policy.maxSize)
	}

	claim, err := s.Quotas.Claim(r.Context(), write)
	if err != nil {
		return es.Metadata{}, err
	}
	defer claim.Release()
	body.Reader = claim.Reader(body.Reader)

	// A count includes the pieces of a PUT one by one, but a part only when it is whole.
	ctx := r.Context()
	if !strings.HasPrefix(version.Name, buckets.PartsPrefix) {
		ctx = quota.WithClaim(ctx, claim)
	}

	version, err = s.storeBody(ctx, r, version, body, condition)
	if err != nil {
		return es.Metadata{}, err
	}

	claim.Complete(version.Size)
	return version, nil
}
