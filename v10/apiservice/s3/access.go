package s3

import (
	"cmp"
	"net/http"
	"strings"
	"time"

	"gostore/chapter10/apiservice/accounts"
	"gostore/chapter10/apiservice/objects"
	"gostore/chapter10/apiservice/signature"
	"gostore/chapter10/buckets"
)

// authenticate verifies the signature. If there is none, the request has no account.
func (s *Service) authenticate(r *request) (err error) {
	var account accounts.Account
	secret := func(key string) (secret string, known bool) {
		account, known = s.Accounts.Find(key)
		return account.Secret, known
	}
	if signature.IsV2(r.query) {
		r.signature, err = signature.VerifyV2(r.Request, r.bucket, r.key, secret, time.Now())
	} else {
		r.signature, err = signature.Verify(r.Request, secret, time.Now())
	}
	if err != nil || r.signature.AccessKey == "" {
		return err
	}
	r.account = account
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
	case b.access == public && r.isPublic():
	case r.account.Key == "":
		return refuse("AccessDenied", "the request is not signed")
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

// isPublic reports whether everybody may read what the request names. Only the newest versions are public, so deleting
// an object takes it back.
func (r *request) isPublic() bool { return r.settings.Public && !r.query.Has("versionId") }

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
