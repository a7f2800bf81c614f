// Package s3 serves objects over the API of Amazon S3:
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_Operations_Amazon_Simple_Storage_Service.html
//
// The object s3://BUCKET/KEY is the object BUCKET/KEY of package objects, so each API can read what
// the other has stored. What only S3 needs, such as ETags, is stored in the headers of the version.
package s3

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode/utf8"

	"gostore/chapter10/apiservice/accounts"
	"gostore/chapter10/apiservice/leases"
	"gostore/chapter10/apiservice/objects"
	"gostore/chapter10/apiservice/signature"
	"gostore/chapter10/apiservice/uploads"
	"gostore/chapter10/buckets"
	"gostore/chapter10/es"
	"gostore/common/httpd"
)

// Service answers requests of S3 clients.
type Service struct {
	Objects  *objects.Service
	Uploads  *uploads.Service
	Metadata *es.Client
	Leases   *leases.Client
	Root     accounts.Account // every request needs its signature
	Domains  []string         // from ParseDomains; BUCKET.DOMAIN is the host name of a bucket

	// Admit returns an error while the metadata must not be used.
	Admit func(context.Context) error
	// HealthChecks all return nil while the service is ready.
	HealthChecks []func() error

	buckets    buckets.Store
	operations map[string]operation // by route, such as "GET /bucket?versions"
	accepted   map[string]inputs    // by the name of the operation
}

// operation is an operation of the S3 API.
type operation struct {
	name   string
	handle func(w http.ResponseWriter, r *request) error
}

// supportedOperations returns the operations by route: the method, the kind of path, and the query
// parameter that selects the operation.
func (s *Service) supportedOperations() map[string]operation {
	return map[string]operation{
		"GET /": {"ListBuckets", s.listBuckets},

		"PUT /bucket":            {"CreateBucket", s.createBucket},
		"HEAD /bucket":           {"HeadBucket", s.headBucket},
		"DELETE /bucket":         {"DeleteBucket", s.deleteBucket},
		"GET /bucket?location":   {"GetBucketLocation", s.getLocation},
		"GET /bucket?versioning": {"GetBucketVersioning", s.getVersioning},
		"PUT /bucket?versioning": {"PutBucketVersioning", s.putVersioning},

		"GET /bucket?acl":     {"GetBucketAcl", s.getACL},
		"PUT /bucket?acl":     {"PutBucketAcl", s.putACL},
		"GET /bucket/key?acl": {"GetObjectAcl", s.getACL},
		"PUT /bucket/key?acl": {"PutObjectAcl", s.putACL},

		"GET /bucket":          {"ListObjects", s.listObjects},
		"GET /bucket?versions": {"ListObjectVersions", s.listVersions},
		"POST /bucket?delete":  {"DeleteObjects", s.deleteObjects},

		"PUT /bucket/key":         {"PutObject", s.putObject},
		"PUT /bucket/key, copy":   {"CopyObject", s.copyObject},
		"GET /bucket/key":         {"GetObject", s.getObject},
		"HEAD /bucket/key":        {"HeadObject", s.getObject},
		"DELETE /bucket/key":      {"DeleteObject", s.deleteObject},
		"GET /bucket/key?tagging": {"GetObjectTagging", s.getTags},

		"GET /bucket?uploads":            {"ListMultipartUploads", s.listUploads},
		"POST /bucket/key?uploads":       {"CreateMultipartUpload", s.createUpload},
		"PUT /bucket/key?uploadId":       {"UploadPart", s.uploadPart},
		"PUT /bucket/key?uploadId, copy": {"UploadPartCopy", s.uploadPart},
		"GET /bucket/key?uploadId":       {"ListParts", s.listParts},
		"POST /bucket/key?uploadId":      {"CompleteMultipartUpload", s.completeUpload},
		"DELETE /bucket/key?uploadId":    {"AbortMultipartUpload", s.abortUpload},
	}
}

// request is an HTTP request, and what we have found out about it.
type request struct {
	*http.Request
	began time.Time

	query     url.Values // without the parameters that we ignore
	bucket    string
	key       string
	operation operation

	signature signature.Signature // set by authenticate

	// authorize loads the settings of the bucket. They stay zero if it does not exist.
	settings buckets.Bucket
}

// objectName returns the name under which the object is stored.
func (r *request) objectName() string { return r.bucket + "/" + r.key }

// objectURL returns the URL of the object, as the client sees it.
func (r *request) objectURL() string {
	address := url.URL{Scheme: "http", Host: r.Host, Path: r.URL.Path}
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" {
		address.Scheme = "https"
	}
	return address.String()
}

// Handler returns a handler for all paths of a server.
func (s *Service) Handler() http.Handler {
	s.buckets.Metadata = s.Metadata

	s.operations = s.supportedOperations()
	maps.Copy(s.operations, missingSettingOperations())
	s.accepted = acceptedInputs()

	return httpd.Handler(func(w http.ResponseWriter, r *http.Request) error {
		if s.isHealthCheck(r) {
			return s.serveHealth(w)
		}

		continueIfEmpty(w, r)

		if err := s.serve(w, r); err != nil {
			return toXMLError(r, err)
		}
		return nil
	})
}

// serve verifies the signature of a request, and runs the operation that it asks for.
func (s *Service) serve(w http.ResponseWriter, httpRequest *http.Request) error {
	r := &request{Request: httpRequest, began: time.Now()}

	err := s.parseAndAuthenticate(r)
	httpd.AddLogField(w, "account", cmp.Or(r.signature.AccessKey, "-")) // refused requests are logged too
	if err != nil {
		return err
	}

	r.operation, err = s.findOperation(r)
	if err != nil {
		return err
	}
	httpd.SetRouteName(w, r.operation.name)
	w.Header().Set("X-Amz-Request-Id", w.Header().Get("X-Request-Id"))

	releaseMemory, err := r.takeMemory()
	if err != nil {
		return err
	}
	defer releaseMemory()

	if err := s.Admit(httpRequest.Context()); err != nil {
		return err
	}
	if err := s.authorize(r); err != nil {
		return err
	}

	quoteETags(httpRequest.Header)
	return r.operation.handle(w, r)
}

// parseAndAuthenticate fills in what the request names, and its signature.
func (s *Service) parseAndAuthenticate(r *request) error {
	if err := s.parseURL(r); err != nil {
		return err
	}

	if r.isForm() { // its signature is in the body
		return errOnlyInChapter12("uploads from a form")
	}

	return s.authenticate(r)
}

// quoteETags adds the quotation marks around ETags that many clients omit.
func quoteETags(header http.Header) {
	for _, name := range []string{"If-Match", "If-None-Match"} {
		value := header.Get(name)
		isETag := value != "" && value != "*"
		if isETag && !strings.Contains(value, `"`) {
			header.Set(name, `"`+value+`"`)
		}
	}
}

// parseURL sets the query, the bucket and the key of r. The URL is HOST/BUCKET/KEY or
// BUCKET.HOST/KEY. Keys may contain slashes and segments such as "..".
func (s *Service) parseURL(r *request) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return refuse("InvalidArgument", "the query of the URL is malformed: %v", err)
	}
	r.query = query
	if !r.isRead() {
		dropLabels(r.query)
	}

	bucket, err := s.bucketInHost(r.Host)
	if err != nil {
		return err
	}
	key := strings.TrimPrefix(r.URL.EscapedPath(), "/")
	if bucket == "" {
		bucket, key, _ = strings.Cut(key, "/")
	}

	r.bucket, _ = url.PathUnescape(bucket) // never fails for the result of EscapedPath
	r.key, _ = url.PathUnescape(key)
	return checkKey(r.key)
}

// findOperation returns the operation that a request asks for. It refuses parameters and headers
// that the operation does not accept.
func (s *Service) findOperation(r *request) (operation, error) {
	if err := checkWellFormed(r); err != nil {
		return operation{}, err
	}

	if feature := r.leftOutFeature(); feature != "" {
		return operation{}, errOnlyInChapter12(feature)
	}

	route := r.route()
	found, ok := s.operations[route]
	if !ok {
		return operation{}, s.errNoOperation(r, route)
	}

	if err := s.accepted[found.name].checkRequest(r, found.name); err != nil {
		return operation{}, err
	}
	return found, nil
}

// route returns the request's key in the table of operations, such as "POST /bucket/key?uploads".
func (r *request) route() string {
	route := r.Method + " /"
	switch {
	case r.key != "":
		route += "bucket/key"
	case r.bucket != "":
		route += "bucket"
	}

	if selector := r.selector(); selector != "" {
		route += "?" + selector
	}
	if r.isCopy() {
		route += ", copy"
	}
	return route
}

// errNoOperation returns the error for a route that is not in the table of operations.
func (s *Service) errNoOperation(r *request, route string) error {
	bucketRoute := strings.Replace(route, "/key", "", 1)
	if _, ok := s.operations[bucketRoute]; ok {
		return refuse("InvalidRequest", "there is no operation %s, only one for the whole bucket", route)
	}

	mayExistInS3 := len(r.query) > 0 || r.isCopy() || route == "POST /bucket"
	if mayExistInS3 {
		return refuse("NotImplemented", "%s is not supported", route)
	}
	return refuse("MethodNotAllowed", "there is no operation %s", route)
}

func (r *request) isCopy() bool { return r.Header["X-Amz-Copy-Source"] != nil }

// maxKeySize is the longest key, in bytes.
const maxKeySize = 1024

func checkKey(key string) error {
	switch {
	case len(key) > maxKeySize:
		return refuse("KeyTooLongError", "the key has %d bytes, at most %d are allowed", len(key), maxKeySize)
	case !isText(key):
		return refuse("InvalidURI", "the key is not UTF-8, or has a NUL character")
	}
	return nil
}

// isText reports whether s is UTF-8 without NUL characters.
func isText(s string) bool { return utf8.ValidString(s) && !strings.ContainsRune(s, 0) }
