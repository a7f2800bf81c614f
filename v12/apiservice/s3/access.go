package s3

import (
	"net/http"
	"strings"

	"gostore/chapter12/apiservice/protocol"
	"gostore/chapter12/tenants/buckets"
	"gostore/chapter12/tenants/signature"
)

// authenticate verifies the signature, and sets r.account and r.signature. A request without a
// signature is not an error: it just has no account. In a signed request, the fields of a form or
// the query parameters x-amz-* then become headers.
func (s *Service) authenticate(r *request) error {
	var err error
	r.account, r.signature, err = s.Accounts.Authenticate(r.verifySignature)
	if err != nil {
		return err
	}
	if r.account.Key == "" {
		return nil
	}

	if r.form != nil {
		return r.adoptFormFields()
	}
	if err := r.adoptQueryHeaders(); err != nil {
		return err
	}

	joinAmzHeaders(r.Header)
	return nil
}

// verifySignature verifies whichever kind of signature the request has.
func (r *request) verifySignature(secrets signature.Secrets) (signature.Signature, error) {
	if r.form != nil {
		return signature.VerifyForm(r.form.fields, secrets, r.began)
	}
	if signature.IsV2(r.query) {
		return signature.VerifyV2(r.Request, r.bucket, r.key, secrets, r.began.Add(-r.clockOffset))
	}
	return signature.VerifyWithOffset(r.Request, secrets, r.began, r.clockOffset)
}

// authorize checks whether the account may do the operation in this bucket. First it brings
// r.settings and r.account up to date. If the settings cannot be read, r keeps the old ones:
// zero settings would look like a deleted bucket.
func (s *Service) authorize(r *request) error {
	if r.bucket != "" {
		settings, err := s.loadSettings(r)
		if err != nil {
			return err
		}
		r.settings = settings
	}

	account, err := s.Accounts.Current(r.account)
	if err != nil {
		return err
	}
	r.account = account

	needsBucket := r.operation.access != anyAccount && r.operation.name != "CreateBucket"
	if needsBucket && !r.settings.Exists() {
		return refuse("NoSuchBucket", "there is no bucket %s", r.bucket)
	}

	if err := r.checkRights(); err != nil {
		return err
	}
	if err := checkOwner(r.Header, "X-Amz-Expected-Bucket-Owner", r.settings); err != nil {
		return err
	}
	return r.checkObjectACL()
}

// loadSettings returns the settings of the request's bucket. Requests for a single object are the
// most frequent, so they use the cache, unless they belong to a multipart upload.
func (s *Service) loadSettings(r *request) (buckets.Bucket, error) {
	isMultipart := r.query.Has("uploads") || r.query.Has("uploadId")
	if r.key != "" && !isMultipart {
		return s.buckets.Cached(r.Context(), r.bucket)
	}
	return s.buckets.Current(r.Context(), r.bucket)
}

// checkRights returns an error unless the client has the access that the operation needs.
func (r *request) checkRights() error {
	needed := r.operation.access
	mayRead := r.account.MayRead(r.bucket)
	if needed == public && (mayRead || r.isPublic()) {
		return nil
	}

	switch {
	case r.account.Key == "":
		return refuse("AccessDenied", "the request is not signed")
	case needed == admin && !r.account.MayAdminister(r.bucket):
		return r.requireAdmin("use " + r.operation.name)
	case needed == write && !r.account.MayWrite(r.bucket):
		return refuse("AccessDenied", "account %s may not write to bucket %s", r.account.Key, r.bucket)
	case needed != anyAccount && !mayRead:
		return refuse("AccessDenied", "account %s may not read bucket %s", r.account.Key, r.bucket)
	}
	return nil
}

// reauthorize repeats authorize before a request changes something, because a client can take hours
// to send its body. By then the account may be gone, or the bucket may have other settings or
// another owner.
func (s *Service) reauthorize(r *request) error {
	before := r.settings
	if err := s.authorize(r); err != nil {
		return err
	}

	isSameBucket := r.settings.Is(before)
	if !isSameBucket && r.operation.name != "CreateBucket" {
		return r.errBucketDeleted(r.settings)
	}
	return nil
}

// requireAdmin returns an error unless the account administers the bucket. action completes the
// error message. Without the right admin, a stolen key can neither publish a bucket nor remove a
// version from one with versioning.
func (r *request) requireAdmin(action string) error {
	if r.account.MayAdminister(r.bucket) {
		return nil
	}
	return refuse("AccessDenied", "account %s needs the right admin for bucket %s to %s",
		r.account.Key, r.bucket, action)
}

// isPublic reports whether everybody may read what the request names.
func (r *request) isPublic() bool {
	// Only the newest versions are public, so that deleting an object unpublishes it.
	if r.query.Has("versionId") {
		return false
	}

	aclAllows := r.settings.Public && !r.query.Has("location")
	return aclAllows || r.policyAllows()
}

// checkOwner returns an error if the header with this name is set and does not name the bucket's
// owner. Somebody else may have created a bucket with the name that the client expects.
func checkOwner(header http.Header, name string, bucket buckets.Bucket) error {
	wantOwner := header.Get(name)
	if wantOwner == "" || !bucket.Exists() {
		return nil
	}

	if wantOwner != bucket.Owner {
		return refuse("AccessDenied", "the bucket is not of %.80q, as %s says", wantOwner, name)
	}
	return nil
}

// emptyCRC32 is the CRC-32 of no bytes, in base64.
const emptyCRC32 = "AAAAAA=="

// adoptQueryHeaders turns the signed query parameters x-amz-* into headers. SDKs move headers there
// when they presign a URL.
func (r *request) adoptQueryHeaders() error {
	for name, values := range r.query {
		if !strings.HasPrefix(strings.ToLower(name), "x-amz-") {
			continue
		}

		// CanonicalHeaderKey capitalizes the x only if the name is valid. Ignoring an invalid name
		// would let a client disable a signed header.
		headerName := http.CanonicalHeaderKey("x" + name[1:])
		isValidName := headerName[0] == 'X'
		isValidValue := !strings.ContainsFunc(strings.Join(values, ""), protocol.IsControl)
		if !isValidName || !isValidValue {
			return refuse("InvalidArgument", "the query parameter %.80q is not a valid header", name)
		}

		r.Header[headerName] = values
	}

	// By default the JavaScript SDK adds the CRC of the body, although it has no body when it
	// presigns. S3 ignores that CRC.
	if r.query.Get("x-amz-checksum-crc32") == emptyCRC32 && r.query.Has("x-amz-sdk-checksum-algorithm") {
		r.Header.Del("X-Amz-Checksum-Crc32")
		r.Header.Del("X-Amz-Sdk-Checksum-Algorithm")
	}
	return nil
}

// joinAmzHeaders gives each header x-amz-* the one value that was signed. The values "a" and "b"
// have the same signature as "a,b". If we read only the first, a link that copies the object a,b
// could copy the object a.
func joinAmzHeaders(header http.Header) {
	for name, values := range header {
		if strings.HasPrefix(name, "X-Amz-") && len(values) > 1 {
			header.Set(name, strings.Join(values, ","))
		}
	}
}
