package s3

import (
	"strings"

	"gostore/chapter12/apiservice/leases"
	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
	"gostore/chapter12/quota"
)

// claimQuota reserves room for size bytes in the request's bucket. The caller must release the claim.
func (s *Service) claimQuota(r *request, size int64) (*quota.Claim, error) {
	write := quota.Write{Name: r.objectName(), Size: size, Versioned: r.settings.Versioning != ""}
	return s.Quotas.Claim(r.Context(), write)
}

// storeWithinQuota is like storeBody, but reads nothing unless the body fits into the bucket's quota.
func (s *Service) storeWithinQuota(
	r *request, version es.Metadata, body *verifyingBody, condition leases.Condition,
) (es.Metadata, error) {
	size := body.Size
	if r.form != nil { // a stranger may announce any length, and must not reserve more than was signed
		size = min(size, r.form.policy.maxSize)
	}

	claim, err := s.claimQuota(r, size)
	if err != nil {
		return es.Metadata{}, err
	}
	defer claim.Release()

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
