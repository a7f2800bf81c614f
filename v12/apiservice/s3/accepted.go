package s3

import (
	"net/http"
	"slices"
	"strings"

	"gostore/chapter12/buckets"
	"gostore/common/httpd"
)

// S3 gets new operations every year. They differ from a plain PUT or DELETE only by a query parameter or a header, so a
// server that ignores those overwrites or deletes the object. This file lists what each operation accepts, and
// everything else gets a 501.

// inputs has the names of query parameters and of headers, separated by spaces. A * at the end stands for any text.
type inputs struct{ parameters, headers string }

// What all operations accept: signatures, the framing of bodies, and what SDKs and proxies add for their own purposes.
// SDKs copy some headers to the query when they presign a URL.
const (
	anyParameters = "x-id AWSAccessKeyId Expires Signature " +
		"content-type Content-Type content-md5 Content-MD5 Cache-Control"
	anyHeaders = "X-Amz-Date X-Amz-Content-Sha256 X-Amz-Algorithm X-Amz-Credential X-Amz-Expires X-Amz-Signedheaders " +
		"X-Amz-Signature X-Amz-Security-Token X-Amz-Decoded-Content-Length X-Amz-Trailer X-Amz-Checksum-* " +
		"X-Amz-Sdk-* X-Amz-Expected-Bucket-Owner X-Amz-Request-Payer X-Amz-User-Agent X-Amz-Api-Version X-Amz-Te " +
		"X-Amz-Cf-Id"
)

// accepted returns the other inputs of each operation, by its name.
func accepted() map[string]inputs {
	const (
		acl        = "X-Amz-Acl X-Amz-Grant-* "
		conditions = "If-Match If-None-Match If-Unmodified-Since "
		// s3cmd sends the directives and the number of tags also where they mean nothing.
		directives = "X-Amz-Metadata-Directive X-Amz-Tagging-Directive X-Amz-Object-Annotation-Directive " +
			"X-Amz-Annotation-Directive X-Amz-Tagging-Count "
		described = acl + conditions + directives + "X-Amz-Meta-* X-Amz-Tagging X-Amz-Storage-Class X-Amz-Object-Lock-* "
		source    = "X-Amz-Copy-Source X-Amz-Copy-Source-If-Match X-Amz-Copy-Source-If-None-Match " +
			"X-Amz-Copy-Source-If-Modified-Since X-Amz-Copy-Source-If-Unmodified-Since X-Amz-Source-Expected-Bucket-Owner "
		listing   = "prefix delimiter encoding-type metadata unsorted allow-unordered " // ends with hints for MinIO and Ceph
		listingV2 = "list-type start-after continuation-token fetch-owner"
		// These change nothing in a store without archives and locks.
		archives, locks = "X-Amz-Optional-Object-Attributes", "X-Amz-Bypass-Governance-Retention"
	)
	return map[string]inputs{
		"ListBuckets":  {"prefix max-buckets continuation-token bucket-region", ""},
		"CreateBucket": {"", acl + "X-Amz-Bucket-Object-Lock-Enabled X-Amz-Object-Ownership"},
		"PutBucketAcl": {"", acl},

		"PutBucketPolicy": {"", "X-Amz-Confirm-Remove-Self-Bucket-Access"}, // no policy takes a right away here

		"PutBucketLifecycleConfiguration": {"", minimumHeader},
		"GetBucketLifecycleConfiguration": {"withUpdatedAt", ""}, // from minio-go

		"ListObjects":        {listing + "max-keys marker " + listingV2, archives},
		"ListObjectVersions": {listing + "max-keys key-marker version-id-marker", archives},
		"DeleteObjects":      {"", locks},

		"PutObject":           {"", described},
		"PostObject":          {"", described},
		"CopyObject":          {"", described + source},
		"GetObject":           {"", conditions},
		"HeadObject":          {"", conditions},
		"GetObjectAttributes": {"", "X-Amz-Object-Attributes X-Amz-Max-Parts X-Amz-Part-Number-Marker"},
		"DeleteObject":        {"versionId", conditions + locks},
		"PutObjectAcl":        {"versionId", acl},
		"PutObjectTagging":    {"versionId", ""},
		"DeleteObjectTagging": {"versionId", ""},

		"ListMultipartUploads":    {listing + "max-uploads key-marker upload-id-marker", ""},
		"CreateMultipartUpload":   {"", described},
		"UploadPart":              {"partNumber", ""},
		"UploadPartCopy":          {"partNumber", source + "X-Amz-Copy-Source-Range"},
		"CompleteMultipartUpload": {"", described + "X-Amz-Mp-Object-Size"}, // minio-go repeats the object's headers
	}
}

// selecting lists the query parameters that select an operation in S3, whether we have it or not.
//
//nolint:gochecknoglobals // never changes
var selecting = []string{
	"accelerate", "acl", "analytics", "annotation", "attributes", "cors", "delete", "encryption", "inventory",
	"intelligent-tiering", "legal-hold", "lifecycle", "location", "logging", "metrics", "notification", "object-lock",
	"ownershipControls", "part", "policy", "policyStatus", "publicAccessBlock", "renameObject", "replication",
	"requestPayment", "restore", "retention", "select", "tagging", "torrent", "uploadId", "uploads", "versioning",
	"versions", "website",
}

// check refuses a request with a parameter, an x-amz- header or a condition that the operation does not accept.
func (in inputs) check(r *request, operation string) error {
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	for name := range r.query {
		switch {
		case name == r.selector(), has(in.parameters, name), has(anyParameters, name):
		case strings.HasPrefix(strings.ToLower(name), "x-amz-"): // see adoptHeaders
		case isRead && r.key != "": // links to objects carry parameters for caches and statistics
		default:
			return refuse("NotImplemented", "%s does not support the parameter %.80q", operation, name)
		}
	}
	for name, values := range r.Header {
		// A read may ignore If-None-Match and If-Modified-Since, which only save a transfer.
		matters := strings.HasPrefix(name, "X-Amz-") || name == "If-Match" || name == "If-Unmodified-Since" ||
			!isRead && strings.HasPrefix(name, "If-")
		if matters && !isEmpty(values) && !has(in.headers, name) && !has(anyHeaders, name) {
			return refuse("NotImplemented", "%s does not support the header %.80s", operation, name)
		}
	}
	return nil
}

// isEmpty reports whether a header has no value. Some SDKs send such headers for options that are not set.
func isEmpty(values []string) bool { return strings.Join(values, "") == "" }

// selector returns the query parameter that selects the operation, or "".
func (r *request) selector() string {
	if i := slices.IndexFunc(selecting, r.query.Has); i >= 0 {
		return selecting[i]
	}
	return ""
}

// has reports whether a list of inputs has a name.
func has(list, name string) bool { return matches(strings.Fields(list), name) }

// checkRequest refuses the malformed requests for which S3 has an error of its own. For example, a part without an
// uploadId would overwrite the object.
func checkRequest(r *request) error {
	hasUpload, hasNumber := r.query.Has("uploadId"), r.query.Has("partNumber")
	switch isPut := r.Method == http.MethodPut; {
	case isPut && hasNumber && !hasUpload:
		return refuse("InvalidArgument", "a part needs an uploadId")
	case isPut && hasUpload && !hasNumber:
		return refuse("MethodNotAllowed", "a part needs a partNumber")
	case !isPut && r.isCopy():
		return refuse("InvalidArgument", "only a PUT can copy, but a %s has the header X-Amz-Copy-Source", r.Method)
	case r.Method == http.MethodDelete && r.query.Has("versionId") && r.query.Get("versionId") == "":
		return refuse("InvalidArgument", "the versionId is empty")
	}
	return httpd.NoPartialPut(r.Request)
}

// unknown collects the rest of an XML element, so that check can refuse it.
type unknown buckets.Unknown

func (u unknown) check() error {
	if len(u.Other) > 0 {
		return refuse("NotImplemented", "the element %.80s is not supported", u.Other[0].XMLName.Local)
	}
	if text := strings.TrimSpace(u.Text); text != "" {
		return refuse("MalformedXML", "%.80q is not inside an element such as Prefix or Status", text)
	}
	return nil
}
