// Package s3 serves objects over the API of Amazon S3:
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_Operations_Amazon_Simple_Storage_Service.html
//
// The object s3://BUCKET/KEY is the object BUCKET/KEY of package objects, so each API can read what the other has
// stored. What only S3 needs, such as ETags and tags, is stored in the headers of the version.
package s3

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"gostore/chapter12/apiservice/accounts"
	"gostore/chapter12/apiservice/leases"
	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/apiservice/signature"
	"gostore/chapter12/apiservice/uploads"
	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
	"gostore/common/httpd"
)

// Service answers requests of S3 clients.
type Service struct {
	Objects  *objects.Service
	Uploads  *uploads.Service
	Metadata *es.Client
	Leases   *leases.Client
	Accounts *accounts.File
	Admit    func(context.Context) error // returns an error while the metadata must not be used
	Domains  []string                    // in lower case; BUCKET.DOMAIN is the host name of a bucket

	permits  chan struct{} // a semaphore for all requests
	shares   *accounts.Shares
	buckets  buckets.Store
	handlers map[string]operation
	accepted map[string]inputs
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
	public               // like read, but needs no account if the bucket is public: see isPublic
	write                // changes a bucket
	admin                // may publish a bucket or destroy its old versions
	anyone               // needs an account, but no bucket
)

// operations returns all operations by method, path and the query parameter that selects them. accepted.go lists their
// other parameters.
func (s *Service) operations() map[string]operation {
	return map[string]operation{
		"GET /": {"ListBuckets", anyone, s.listBuckets},

		"PUT /bucket":            {"CreateBucket", write, s.createBucket},
		"HEAD /bucket":           {"HeadBucket", public, s.headBucket},
		"DELETE /bucket":         {"DeleteBucket", write, s.deleteBucket},
		"GET /bucket?location":   {"GetBucketLocation", public, s.getLocation},
		"GET /bucket?versioning": {"GetBucketVersioning", read, s.getVersioning},
		"PUT /bucket?versioning": {"PutBucketVersioning", write, s.putVersioning},
		"GET /bucket?tagging":    {"GetBucketTagging", read, s.getBucketTags},
		"PUT /bucket?tagging":    {"PutBucketTagging", write, s.putBucketTags},
		"DELETE /bucket?tagging": {"DeleteBucketTagging", write, s.deleteBucketTags},

		"GET /bucket?lifecycle":    {"GetBucketLifecycleConfiguration", read, s.getLifecycle},
		"PUT /bucket?lifecycle":    {"PutBucketLifecycleConfiguration", admin, s.putLifecycle},
		"DELETE /bucket?lifecycle": {"DeleteBucketLifecycle", admin, s.deleteLifecycle},
		"GET /bucket?policy":       {"GetBucketPolicy", read, s.getPolicy},
		"PUT /bucket?policy":       {"PutBucketPolicy", admin, s.putPolicy},
		"DELETE /bucket?policy":    {"DeleteBucketPolicy", admin, s.deletePolicy},
		"GET /bucket?acl":          {"GetBucketAcl", read, s.getACL},
		"PUT /bucket?acl":          {"PutBucketAcl", write, s.putACL},
		"GET /bucket/key?acl":      {"GetObjectAcl", read, s.getACL},
		"PUT /bucket/key?acl":      {"PutObjectAcl", write, s.putACL},

		"GET /bucket":          {"ListObjects", public, s.listObjects},
		"GET /bucket?versions": {"ListObjectVersions", read, s.listVersions},
		"POST /bucket?delete":  {"DeleteObjects", write, s.deleteObjects},

		"PUT /bucket/key":            {"PutObject", write, s.putObject},
		"PUT /bucket/key, copy":      {"CopyObject", write, s.copyObject},
		"POST /bucket/key, form":     {"PostObject", write, s.postObject},
		"GET /bucket/key":            {"GetObject", public, s.getObject},
		"HEAD /bucket/key":           {"HeadObject", public, s.getObject},
		"GET /bucket/key?attributes": {"GetObjectAttributes", read, s.getAttributes},
		"DELETE /bucket/key":         {"DeleteObject", write, s.deleteObject},
		"GET /bucket/key?tagging":    {"GetObjectTagging", read, s.getTags},
		"PUT /bucket/key?tagging":    {"PutObjectTagging", write, s.putTags},
		"DELETE /bucket/key?tagging": {"DeleteObjectTagging", write, s.deleteTags},

		"GET /bucket?uploads":            {"ListMultipartUploads", read, s.listUploads},
		"POST /bucket/key?uploads":       {"CreateMultipartUpload", write, s.createUpload},
		"PUT /bucket/key?uploadId":       {"UploadPart", write, s.uploadPart},
		"PUT /bucket/key?uploadId, copy": {"UploadPartCopy", write, s.uploadPart},
		"GET /bucket/key?uploadId":       {"ListParts", read, s.listParts},
		"POST /bucket/key?uploadId":      {"CompleteMultipartUpload", write, s.completeUpload},
		"DELETE /bucket/key?uploadId":    {"AbortMultipartUpload", write, s.abortUpload},
	}
}

// request is a parsed request. authenticate sets account and signature, and authorize sets settings.
type request struct {
	*http.Request
	query       url.Values
	bucket, key string
	operation   operation
	began       time.Time
	settings    buckets.Bucket // of the bucket, or the zero value if it does not exist
	account     accounts.Account
	signature   signature.Signature
	form        *form // nil unless the request is an HTML form
}

// name returns the name of the object in package objects.
func (r *request) name() string { return r.bucket + "/" + r.key }

// location returns the URL of the object.
func (r *request) location() string {
	at := url.URL{Scheme: "http", Host: r.Host, Path: r.URL.Path}
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" {
		at.Scheme = "https"
	}
	return at.String()
}

// Handler returns a handler for all paths of a server. It runs a limited number of requests at a time, like
// httpd.Admit.
func (s *Service) Handler(permits int) http.Handler {
	s.permits, s.shares = make(chan struct{}, permits), accounts.NewShares(permits)
	s.handlers, s.accepted = s.operations(), accepted()
	maps.Copy(s.handlers, unconfigured())
	s.buckets.Metadata = s.Metadata
	return httpd.Handler(func(w http.ResponseWriter, r *http.Request) error {
		continueEmpty(w, r)
		return inXML(r, s.serve(w, r))
	})
}

func (s *Service) serve(w http.ResponseWriter, r *http.Request) error {
	request, err := s.parse(r)
	if err == nil && request.isForm() {
		err = request.readForm(w)
	}
	if err == nil {
		err = s.authenticate(request)
	}
	httpd.Note(w, "account", cmp.Or(request.account.Key, "-"))
	if err != nil {
		return err
	}
	if request.operation, err = s.operation(request); err != nil {
		return err
	}
	httpd.Name(w, request.operation.name)
	w.Header().Set("X-Amz-Request-Id", w.Header().Get("X-Request-Id"))
	leave, err := httpd.Enter(w, r, s.shares.Of(request.account.Key), s.permits)
	if err != nil {
		return err
	}
	defer leave()
	if err := s.Admit(r.Context()); err != nil {
		return err
	}
	if err := s.authorize(request); err != nil {
		return err
	}
	quoteTags(r.Header)
	return request.operation.do(w, request)
}

// quoteTags adds the quotation marks around ETags that many clients omit.
func quoteTags(header http.Header) {
	for _, name := range []string{"If-Match", "If-None-Match"} {
		if tag := header.Get(name); tag != "" && tag != "*" && !strings.Contains(tag, `"`) {
			header.Set(name, `"`+tag+`"`)
		}
	}
}

// parse finds the bucket and the key, in HOST/BUCKET/KEY or in BUCKET.HOST/KEY. Keys may contain slashes and segments
// such as "..". The request is never nil.
func (s *Service) parse(r *http.Request) (parsed *request, err error) {
	parsed = &request{Request: r, began: time.Now()}
	if parsed.query, err = url.ParseQuery(r.URL.RawQuery); err != nil {
		return parsed, refuse("InvalidArgument", "the query of the URL is malformed: %v", err)
	}
	bucket, err := s.bucketIn(r.Host)
	if err != nil {
		return parsed, err
	}
	key := strings.TrimPrefix(r.URL.EscapedPath(), "/")
	if bucket == "" {
		bucket, key, _ = strings.Cut(key, "/")
	}
	parsed.bucket, _ = url.PathUnescape(bucket) // never fails for the result of EscapedPath
	parsed.key, _ = url.PathUnescape(key)
	return parsed, checkKey(parsed.key)
}

// bucketIn returns the bucket in a host name, or "" if the bucket is in the path. It refuses a host that might be
// either, because a wrong guess would put the object into another bucket.
func (s *Service) bucketIn(host string) (string, error) {
	host = strings.TrimSuffix(strings.ToLower((&url.URL{Host: host}).Hostname()), ".")
	if _, err := netip.ParseAddr(host); err == nil || !strings.Contains(host, ".") || slices.Contains(s.Domains, host) {
		return "", nil
	}
	for i, c := range host { // a bucket may contain dots, so try the longest domain first
		if domain := host[i+1:]; c == '.' && i > 0 && (domain == "localhost" || slices.Contains(s.Domains, domain)) {
			return host[:i], nil
		}
	}
	return "", refuse("InvalidRequest", "the host %.255q is not known: add the store's domain to S3_DOMAIN", host)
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
	if selector := r.selector(); selector != "" {
		path += "?" + selector
	}
	if r.isCopy() {
		path += ", copy"
	}
	if r.form != nil {
		path += ", form"
	}
	if b, known := s.handlers[path]; known {
		return b, s.accepted[b.name].check(r, b.name)
	}
	if _, forBucket := s.handlers[strings.Replace(path, "/key", "", 1)]; forBucket {
		return operation{}, refuse("InvalidRequest", "there is no operation %s, only one for the whole bucket", path)
	}
	if len(r.query) > 0 || r.isCopy() || path == "POST /bucket" {
		return operation{}, refuse("NotImplemented", "%s is not supported", path)
	}
	return operation{}, refuse("MethodNotAllowed", "there is no operation %s", path)
}

func (r *request) isCopy() bool { return r.Header["X-Amz-Copy-Source"] != nil }

// maxKey is the longest key, in bytes.
const maxKey = 1024

func checkKey(key string) error {
	switch {
	case len(key) > maxKey:
		return refuse("KeyTooLongError", "the key has %d bytes, at most %d are allowed", len(key), maxKey)
	case !isText(key):
		return refuse("InvalidURI", "the key is not UTF-8, or has a NUL character")
	}
	return nil
}

func isText(s string) bool { return utf8.ValidString(s) && !strings.ContainsRune(s, 0) }
