package s3

import (
	"cmp"
	"net/http"
	"strings"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/apiservice/signature"
	"gostore/chapter12/buckets"
)

// authenticate verifies the signature. If there is none, the request has no account.
func (s *Service) authenticate(r *request) (err error) {
	r.account, r.signature, err = s.Accounts.Authenticate(func(secrets signature.Secrets) (signature.Signature, error) {
		switch {
		case r.form != nil:
			return signature.VerifyForm(r.form.fields, r.form.expires, secrets, r.began)
		case signature.IsV2(r.query):
			return signature.VerifyV2(r.Request, r.bucket, r.key, secrets, r.began)
		}
		return signature.Verify(r.Request, secrets, r.began)
	})
	switch {
	case err != nil || r.account.Key == "":
		return err
	case r.form != nil:
		return r.adoptFields()
	}
	return r.adoptHeaders()
}

// authorize checks whether the account may do the operation in this bucket.
func (s *Service) authorize(r *request) (err error) {
	if r.bucket != "" {
		get := s.buckets.Current
		if r.key != "" && !r.query.Has("uploads") && !r.query.Has("uploadId") { // most requests
			get = s.buckets.Cached
		}
		if r.settings, err = get(r.Context(), r.bucket); err != nil {
			return err
		}
	}
	r.account = s.Accounts.Current(r.account)
	switch b := r.operation; {
	case b.access != anyone && !r.settings.Exists() && b.name != "CreateBucket":
		return refuse("NoSuchBucket", "there is no bucket %s", r.bucket)
	case b.access == public && (r.account.MayRead(r.bucket) || r.isPublic()):
	case r.account.Key == "":
		return refuse("AccessDenied", "the request is not signed")
	case b.access == admin && !r.account.MayAdminister(r.bucket):
		return r.needAdmin("use " + b.name)
	case b.access == write && !r.account.MayWrite(r.bucket):
		return refuse("AccessDenied", "account %s may not write to bucket %s", r.account.Key, r.bucket)
	case b.access != anyone && !r.account.MayRead(r.bucket):
		return refuse("AccessDenied", "account %s may not read bucket %s", r.account.Key, r.bucket)
	}
	return cmp.Or(checkOwner(r.Header, "X-Amz-Expected-Bucket-Owner", r.settings), r.checkACL())
}

// reauthorize repeats authorize before a request changes something, because a client can take hours to send its body.
// By then the account may be gone, or the bucket may have other settings or another owner.
func (s *Service) reauthorize(r *request) error {
	before := r.settings
	if err := s.authorize(r); err != nil || r.settings.Is(before) || r.operation.name == "CreateBucket" {
		return err
	}
	return r.errDeleted(r.settings)
}

// needAdmin returns an error unless the account administers the bucket. Without that right, a stolen key can neither
// publish a bucket nor remove a version from one with versioning.
func (r *request) needAdmin(to string) error {
	if r.account.MayAdminister(r.bucket) {
		return nil
	}
	return refuse("AccessDenied", "account %s needs the right admin for bucket %s to %s", r.account.Key, r.bucket, to)
}

// isPublic reports whether everybody may read what the request names. Only the newest versions are public, so deleting
// an object takes it back.
func (r *request) isPublic() bool {
	return !r.query.Has("versionId") && (r.settings.Public && !r.query.Has("location") || r.policyAllows())
}

// checkOwner returns an error if the header with this name is set and does not name the bucket's owner. Somebody else
// may have created a bucket with the name that the client expects.
func checkOwner(header http.Header, name string, b buckets.Bucket) error {
	if want := header.Get(name); want != "" && want != b.Owner && b.Exists() {
		return refuse("AccessDenied", "the bucket is not of %.80q, as %s says", want, name)
	}
	return nil
}

// adoptHeaders turns the signed query parameters x-amz-* into headers. SDKs move headers there when they presign a URL.
func (r *request) adoptHeaders() error {
	for name, values := range r.query {
		if !strings.HasPrefix(strings.ToLower(name), "x-amz-") {
			continue
		}
		// CanonicalHeaderKey leaves an invalid name as it is. Ignoring that would let a client disable a signed header.
		header := http.CanonicalHeaderKey("x" + name[1:])
		if header[0] != 'X' || strings.ContainsFunc(strings.Join(values, ""), objects.IsControl) {
			return refuse("InvalidArgument", "the query parameter %.80q is not a valid header", name)
		}
		r.Header[header] = values
	}
	// By default the JavaScript SDK adds the CRC of the body, although it has none when it presigns. S3 ignores that.
	if r.query.Get("x-amz-checksum-crc32") == "AAAAAA==" && r.query.Has("x-amz-sdk-checksum-algorithm") {
		r.Header.Del("X-Amz-Checksum-Crc32")
		r.Header.Del("X-Amz-Sdk-Checksum-Algorithm")
	}
	return nil
}
