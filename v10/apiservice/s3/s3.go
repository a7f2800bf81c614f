// Package s3 serves objects over the API of Amazon S3:
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_Operations_Amazon_Simple_Storage_Service.html
//
// The object s3://BUCKET/KEY is the object BUCKET/KEY of package objects, so each API can read what the other has
// stored. What only S3 needs, such as ETags and tags, is stored in the headers of the version.
package s3

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"

	"gostore/chapter10/apiservice/accounts"
	"gostore/chapter10/apiservice/claims"
	"gostore/chapter10/apiservice/objects"
	"gostore/chapter10/apiservice/signature"
	"gostore/chapter10/apiservice/uploads"
	"gostore/chapter10/es"
	"gostore/common/httpd"
)

// Service answers requests of S3 clients.
type Service struct {
	Objects  *objects.Service
	Uploads  *uploads.Service
	Metadata *es.Client
	Claims   *claims.Claims
	Accounts *accounts.File

	buckets  buckets
	refresh  refresher
	handlers map[string]operation
}

// operation is an operation of the S3 API.
type operation struct {
	name   string
	access access
	do     func(w http.ResponseWriter, r *request) error
}

type access int

const (
	read   access = iota // reads a bucket
	write                // changes a bucket
	anyone               // needs an account, but no bucket
)

// operations returns all operations by method, path and the query parameter that selects them.
func (s *Service) operations() map[string]operation {
	return map[string]operation{
		"GET /": {"ListBuckets", anyone, s.listBuckets},

		"PUT /bucket":            {"CreateBucket", write, s.createBucket},
		"HEAD /bucket":           {"HeadBucket", read, s.headBucket},
		"DELETE /bucket":         {"DeleteBucket", write, s.deleteBucket},
		"GET /bucket?location":   {"GetBucketLocation", read, s.getLocation},
		"GET /bucket?versioning": {"GetBucketVersioning", read, s.getVersioning},
		"PUT /bucket?versioning": {"PutBucketVersioning", write, s.putVersioning},
		"GET /bucket?tagging":    {"GetBucketTagging", read, s.getBucketTags},
		"PUT /bucket?tagging":    {"PutBucketTagging", write, s.putBucketTags},
		"DELETE /bucket?tagging": {"DeleteBucketTagging", write, s.deleteBucketTags},

		"GET /bucket":          {"ListObjects", read, s.listObjects},
		"GET /bucket?versions": {"ListObjectVersions", read, s.listVersions},
		"POST /bucket?delete":  {"DeleteObjects", write, s.deleteObjects},

		"PUT /bucket/key":            {"PutObject", write, s.putObject},
		"GET /bucket/key":            {"GetObject", read, s.getObject},
		"HEAD /bucket/key":           {"HeadObject", read, s.getObject},
		"GET /bucket/key?attributes": {"GetObjectAttributes", read, s.getAttributes},
		"DELETE /bucket/key":         {"DeleteObject", write, s.deleteObject},
		"GET /bucket/key?tagging":    {"GetObjectTagging", read, s.getTags},
		"PUT /bucket/key?tagging":    {"PutObjectTagging", write, s.putTags},
		"DELETE /bucket/key?tagging": {"DeleteObjectTagging", write, s.deleteTags},

		"GET /bucket?uploads":         {"ListMultipartUploads", read, s.listUploads},
		"POST /bucket/key?uploads":    {"CreateMultipartUpload", write, s.createUpload},
		"PUT /bucket/key?uploadId":    {"UploadPart", write, s.uploadPart},
		"GET /bucket/key?uploadId":    {"ListParts", read, s.listParts},
		"POST /bucket/key?uploadId":   {"CompleteMultipartUpload", write, s.completeUpload},
		"DELETE /bucket/key?uploadId": {"AbortMultipartUpload", write, s.abortUpload},
	}
}

// selecting lists the query parameters that select an operation in S3. The server refuses those that it does not
// support. If it ignored them, PUT /bucket/key?acl would overwrite the object.
//
//nolint:gochecknoglobals // never changes
var selecting = []string{
	"accelerate", "acl", "analytics", "attributes", "cors", "delete", "encryption", "inventory", "intelligent-tiering",
	"legal-hold", "lifecycle", "location", "logging", "metrics", "notification", "object-lock", "ownershipControls",
	"policy", "policyStatus", "publicAccessBlock", "replication", "requestPayment", "restore", "retention", "select",
	"tagging", "torrent", "uploadId", "uploads", "versioning", "versions", "website",
}

// request is a parsed request. authorize sets settings, account and signature.
type request struct {
	*http.Request
	query       url.Values
	bucket, key string
	settings    bucket // of the bucket, or the zero value if it does not exist
	account     accounts.Account
	signature   signature.Signature
}

// name returns the name of the object in package objects.
func (r *request) name() string { return r.bucket + "/" + r.key }

// location returns the URL of the object.
func (r *request) location() string {
	at := url.URL{Scheme: "http", Host: r.Host, Path: "/" + r.name()}
	if r.TLS != nil {
		at.Scheme = "https"
	}
	return at.String()
}

// Handler returns a handler for all paths of a server, because in S3 the first segment of each path is a bucket.
func (s *Service) Handler() http.Handler {
	s.handlers = s.operations()
	s.buckets.metadata = s.Metadata
	return httpd.Handler(func(w http.ResponseWriter, r *http.Request) error {
		continueEmpty(w, r)
		return inXML(r, s.serve(w, r))
	})
}

func (s *Service) serve(w http.ResponseWriter, r *http.Request) error {
	request, err := parse(r)
	if err != nil {
		return err
	}
	operation, err := s.operation(request)
	if err != nil {
		return err
	}
	httpd.Name(w, operation.name)
	w.Header().Set("X-Amz-Request-Id", w.Header().Get("X-Request-Id"))
	if err := s.authorize(request, operation); err != nil {
		return err
	}
	quoteTags(r.Header)
	return operation.do(w, request)
}

// quoteTags adds the quotation marks around ETags that many clients omit.
func quoteTags(header http.Header) {
	for _, name := range []string{"If-Match", "If-None-Match"} {
		if tag := header.Get(name); tag != "" && tag != "*" && !strings.Contains(tag, `"`) {
			header.Set(name, `"`+tag+`"`)
		}
	}
}

// parse splits a path /BUCKET/KEY. Keys may contain slashes and segments such as "..".
func parse(r *http.Request) (*request, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, refuse("InvalidArgument", "the query of the URL is malformed: %v", err)
	}
	escaped, escapedKey, _ := strings.Cut(strings.TrimPrefix(r.URL.EscapedPath(), "/"), "/")
	bucket, _ := url.PathUnescape(escaped)
	key, err := url.PathUnescape(escapedKey)
	if err == nil && key != "" {
		err = checkKey(key)
	}
	return &request{Request: r, query: query, bucket: bucket, key: key}, err
}

// operation returns the operation that a request asks for.
func (s *Service) operation(r *request) (operation, error) {
	if err := checkRequest(r); err != nil {
		return operation{}, err
	}
	path := r.Method + " /"
	switch {
	case r.key != "":
		path += "bucket/key"
	case r.bucket != "":
		path += "bucket"
	}
	for _, name := range selecting {
		if r.query.Has(name) {
			path += "?" + name
			break
		}
	}
	if o, known := s.handlers[path]; known {
		return o, nil
	}
	if _, forBucket := s.handlers[strings.Replace(path, "/key", "", 1)]; forBucket {
		return operation{}, refuse("InvalidRequest", "there is no operation %s, only one for the whole bucket", path)
	}
	if strings.Contains(path, "?") {
		return operation{}, refuse("NotImplemented", "%s is not supported", path)
	}
	return operation{}, refuse("MethodNotAllowed", "there is no operation %s", path)
}

// checkRequest refuses requests that ask for something else than the operation would do. For example, a part without an
// uploadId would overwrite the object.
func checkRequest(r *request) error {
	for name := range r.Header {
		if strings.HasPrefix(name, "X-Amz-If-Match-") {
			return refuse("NotImplemented", "the condition %s is not supported", name)
		}
	}
	hasUpload, hasNumber := r.query.Has("uploadId"), r.query.Has("partNumber")
	switch isPut := r.Method == http.MethodPut; {
	case isPut && hasNumber && !hasUpload:
		return refuse("InvalidArgument", "a part needs an uploadId")
	case isPut && hasUpload && !hasNumber:
		return refuse("MethodNotAllowed", "a part needs a partNumber")
	case !isPut && r.Header.Get("X-Amz-Copy-Source") != "":
		return refuse("InvalidArgument", "only a PUT can copy, but a %s has the header X-Amz-Copy-Source", r.Method)
	}
	return nil
}

// authorize verifies the signature, and checks whether the account may use the bucket.
func (s *Service) authorize(r *request, o operation) (err error) {
	secret := func(key string) (string, bool) {
		account, known := s.Accounts.Find(key)
		r.account = account
		return account.Secret, known
	}
	if r.signature, err = signature.Verify(r.Request, secret, time.Now()); err != nil {
		return err
	}
	if r.bucket != "" {
		if r.settings, err = s.buckets.get(r.Context(), r.bucket); err != nil {
			return err
		}
	}
	isAnonymous := r.signature.AccessKey == ""
	switch {
	case o.access != anyone && r.settings.Created.IsZero() && o.name != "CreateBucket":
		return refuse("NoSuchBucket", "there is no bucket %s", r.bucket)
	case isAnonymous && (o.access != read || !r.settings.Public):
		return refuse("AccessDenied", "the request is not signed")
	case o.access == read && !isAnonymous && !r.account.MayRead(r.bucket):
		return refuse("AccessDenied", "account %s may not read bucket %s", r.account.Key, r.bucket)
	case o.access == write && !r.account.MayWrite(r.bucket):
		return refuse("AccessDenied", "account %s may not write to bucket %s", r.account.Key, r.bucket)
	}
	return checkOwner(r.Header, "X-Amz-Expected-Bucket-Owner", r.settings)
}

// checkOwner returns an error if the header with this name is set and does not name the bucket's owner. Somebody else
// may have created a bucket with the name that the client expects.
func checkOwner(header http.Header, name string, b bucket) error {
	if want := header.Get(name); want != "" && want != b.Owner && !b.Created.IsZero() {
		return refuse("AccessDenied", "the bucket is not of %.80q, as %s says", want, name)
	}
	return nil
}

// maxKey is the longest key, in bytes.
const maxKey = 1024

func checkKey(key string) error {
	switch {
	case len(key) > maxKey:
		return refuse("KeyTooLongError", "the key has %d bytes, at most %d are allowed", len(key), maxKey)
	case strings.ToValidUTF8(key, "") != key || strings.ContainsRune(key, 0):
		return refuse("InvalidURI", "the key is not UTF-8, or has a NUL character")
	}
	return nil
}

// refreshed makes all versions added so far visible to listings.
func (s *Service) refreshed(ctx context.Context) error { return s.refresh.do(ctx, s.Metadata) }
