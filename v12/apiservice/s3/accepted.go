package s3

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gostore/chapter12/tenants/buckets"
	"gostore/chapter12/tenants/signature"
	"gostore/common/httpd"
)

// S3 gets new operations every year. They differ from a plain PUT or DELETE only by a query
// parameter or a header, so a server that ignores those overwrites or deletes the object. This file
// lists what each operation accepts, and everything else gets a 501. The exceptions are parameters
// that clients add for their own purposes: see dropLabels and mayIgnoreParameter.

// inputs has the names of query parameters and of headers, separated by spaces. A * at the end of a
// name stands for any text.
type inputs struct {
	parameters string
	headers    string
}

// What all operations accept: signatures, the framing of bodies, and what SDKs and proxies add for
// their own purposes. SDKs copy some headers to the query when they presign a URL.
const (
	commonParameters = "x-id AWSAccessKeyId Expires Signature " +
		"content-type Content-Type content-md5 Content-MD5 Cache-Control"
	commonHeaders = "X-Amz-Date X-Amz-Content-Sha256 X-Amz-Algorithm X-Amz-Credential X-Amz-Expires X-Amz-Signedheaders " +
		"X-Amz-Signature X-Amz-Security-Token X-Amz-Decoded-Content-Length X-Amz-Trailer X-Amz-Checksum-* " +
		"X-Amz-Sdk-* X-Amz-Expected-Bucket-Owner X-Amz-Request-Payer X-Amz-User-Agent X-Amz-Api-Version X-Amz-Te " +
		"X-Amz-Cf-Id"
)

// acceptedInputs returns what each operation accepts beyond the common inputs, by its name.
func acceptedInputs() map[string]inputs {
	const (
		acl        = "X-Amz-Acl X-Amz-Grant-* "
		conditions = "If-Match If-None-Match If-Unmodified-Since "

		// s3cmd sends the directives and the number of tags also where they mean nothing.
		directives = "X-Amz-Metadata-Directive X-Amz-Tagging-Directive X-Amz-Object-Annotation-Directive " +
			"X-Amz-Annotation-Directive X-Amz-Tagging-Count "

		locks     = "X-Amz-Object-Lock-Mode X-Amz-Object-Lock-Retain-Until-Date X-Amz-Object-Lock-Legal-Hold "
		newObject = acl + conditions + directives + locks + "X-Amz-Meta-* X-Amz-Tagging X-Amz-Storage-Class "

		source = "X-Amz-Copy-Source X-Amz-Copy-Source-If-Match X-Amz-Copy-Source-If-None-Match " +
			"X-Amz-Copy-Source-If-Modified-Since X-Amz-Copy-Source-If-Unmodified-Since X-Amz-Source-Expected-Bucket-Owner "

		// The last three are hints for MinIO and Ceph.
		listing   = "prefix delimiter encoding-type metadata unsorted allow-unordered "
		listingV2 = "list-type start-after continuation-token fetch-owner"

		download   = "versionId partNumber response-*"
		attributes = "X-Amz-Object-Attributes X-Amz-Max-Parts X-Amz-Part-Number-Marker"

		// This header changes nothing in a store without archives.
		archives = "X-Amz-Optional-Object-Attributes"
	)

	return map[string]inputs{
		"ListBuckets":  {parameters: "prefix max-buckets continuation-token bucket-region"},
		"CreateBucket": {headers: acl + "X-Amz-Bucket-Object-Lock-Enabled X-Amz-Object-Ownership"},
		"PutBucketAcl": {headers: acl},

		// This header changes nothing, because no policy takes a right away here.
		"PutBucketPolicy": {headers: "X-Amz-Confirm-Remove-Self-Bucket-Access"},

		"PutBucketLifecycleConfiguration": {headers: minimumHeader},
		"GetBucketLifecycleConfiguration": {parameters: "withUpdatedAt"}, // from minio-go

		"ListObjects":        {parameters: listing + "max-keys marker " + listingV2, headers: archives},
		"ListObjectVersions": {parameters: listing + "max-keys key-marker version-id-marker", headers: archives},
		"DeleteObjects":      {headers: bypassHeader},

		"PutObject":           {headers: newObject},
		"PostObject":          {headers: newObject},
		"CopyObject":          {headers: newObject + source},
		"GetObject":           {parameters: download, headers: conditions},
		"HeadObject":          {parameters: download, headers: conditions},
		"GetObjectAttributes": {parameters: "versionId", headers: attributes},
		"DeleteObject":        {parameters: "versionId", headers: conditions + bypassHeader},
		"GetObjectAcl":        {parameters: "versionId"},
		"PutObjectAcl":        {parameters: "versionId", headers: acl},
		"GetObjectTagging":    {parameters: "versionId"},
		"PutObjectTagging":    {parameters: "versionId"},
		"DeleteObjectTagging": {parameters: "versionId"},
		"GetObjectRetention":  {parameters: "versionId"},
		"PutObjectRetention":  {parameters: "versionId", headers: bypassHeader},
		"GetObjectLegalHold":  {parameters: "versionId"},
		"PutObjectLegalHold":  {parameters: "versionId"},

		"ListMultipartUploads":  {parameters: listing + "max-uploads key-marker upload-id-marker"},
		"CreateMultipartUpload": {headers: newObject},

		// The CRT client of the AWS SDKs repeats an upload's conditions in each request. These
		// operations ignore them, because the completion decides.
		"UploadPart":           {parameters: "partNumber", headers: conditions},
		"UploadPartCopy":       {parameters: "partNumber", headers: conditions + source + "X-Amz-Copy-Source-Range"},
		"ListParts":            {parameters: "max-parts part-number-marker", headers: conditions},
		"AbortMultipartUpload": {headers: conditions},

		// minio-go repeats the object's headers when it completes an upload.
		"CompleteMultipartUpload": {headers: newObject + "X-Amz-Mp-Object-Size"},
	}
}

// selectors lists the query parameters that select an operation in S3, whether we have it or not.
//
//nolint:gochecknoglobals // never changes
var selectors = []string{
	"accelerate", "acl", "analytics", "annotation", "attributes", "cors", "delete", "encryption", "inventory",
	"intelligent-tiering", "legal-hold", "lifecycle", "location", "logging", "metrics", "notification", "object-lock",
	"ownershipControls", "part", "policy", "policyStatus", "publicAccessBlock", "renameObject", "replication",
	"requestPayment", "restore", "retention", "select", "tagging", "torrent", "uploadId", "uploads", "versioning",
	"versions", "website",
}

// MinIO and Ceph select some of their own operations by a parameter with a value, which a read
// would ignore. A client that listens for events would get a listing, and ask again at once.
const (
	foreignBucketSelectors = "events replication-metrics Action" // also without a bucket
	foreignObjectSelectors = "lambdaArn"
)

// selector returns the query parameter that selects the operation, or "".
func (r *request) selector() string {
	foreign := foreignBucketSelectors
	if r.key != "" {
		foreign = foreignObjectSelectors
	}
	for name := range strings.FieldsSeq(foreign) {
		if r.query.Has(name) {
			return name
		}
	}

	for _, name := range selectors {
		if r.query.Has(name) {
			return name
		}
	}
	return ""
}

// checkRequest refuses a request with a parameter, an x-amz- header or a condition that the
// operation does not accept. It removes ignored parameters from r.query, so they have no effect.
func (in inputs) checkRequest(r *request, operationName string) error {
	isSigned := r.signature.AccessKey != ""
	for name, values := range r.query {
		isAccepted := in.acceptsParameter(r, name)
		switch {
		case !isAccepted && r.mayIgnoreParameter(name):
			r.query.Del(name)
		case !isAccepted:
			return errUnknownParameter(operationName, name)
		case isSigned && slices.Min(values) != slices.Max(values):
			// No signature covers their order, so the holder of a link could choose the first one.
			return refuse("InvalidArgument", "the parameter %.80q has different values: send one", name)
		}
	}

	for name, values := range r.Header {
		if r.mayIgnoreHeader(name) || isEmptyHeader(values) {
			continue
		}
		if !listHas(in.headers, name) && !listHas(commonHeaders, name) {
			return errUnsupported(name, "%s does not support the header %.80s", operationName, name)
		}
	}
	return nil
}

func (in inputs) acceptsParameter(r *request, name string) bool {
	if name == r.selector() {
		return true
	}
	if listHas(in.parameters, name) || listHas(commonParameters, name) {
		return true
	}

	// In a signed request it has become a header, and is checked as one.
	return strings.HasPrefix(strings.ToLower(name), "x-amz-")
}

// dropLabels removes the only parameters that a write ignores. Apache libcloud adds Version to all
// requests, and S3 leaves x-* to its users, for their logs. Any other name may be a mistake: a
// DELETE with a misspelled versionId must not delete the object.
func dropLabels(query url.Values) {
	for name := range query {
		lowerName := strings.ToLower(name)
		isCustom := strings.HasPrefix(lowerName, "x-") && !strings.HasPrefix(lowerName, "x-amz-")
		if isCustom || listHas("Version response-*", name) {
			query.Del(name)
		}
	}
}

// mayIgnoreParameter reports whether the request is a read that can ignore this unknown parameter.
// A name without a value may select an operation that we do not know. Links to objects are exempt,
// because they carry all sorts of parameters for caches and statistics.
func (r *request) mayIgnoreParameter(name string) bool {
	hasValue := r.query.Get(name) != ""
	return r.isRead() && (hasValue || r.key != "")
}

// mayIgnoreHeader reports whether an operation can safely ignore this header.
func (r *request) mayIgnoreHeader(name string) bool {
	switch {
	case strings.HasPrefix(name, "X-Amz-"):
		return false
	case name == "If-Match" || name == "If-Unmodified-Since":
		return false
	case strings.HasPrefix(name, "If-"):
		return r.isRead() // in a read, If-None-Match and If-Modified-Since only save a transfer
	}
	return true
}

func (r *request) isRead() bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}

// isEmptyHeader reports whether a header has no value. Some SDKs send such headers for options that
// are not set.
func isEmptyHeader(values []string) bool { return strings.Join(values, "") == "" }

// listHas reports whether name is in a list that is separated by spaces. A * at the end of an entry
// stands for any text.
func listHas(list, name string) bool { return matchesAny(strings.Fields(list), name) }

// checkWellFormed refuses the malformed requests for which S3 has an error of its own. For example,
// a part without an uploadId would overwrite the object.
func checkWellFormed(r *request) error {
	isPut := r.Method == http.MethodPut
	hasUploadID := r.query.Has("uploadId")
	hasPartNumber := r.query.Has("partNumber")
	hasEmptyVersionID := r.query.Has("versionId") && r.query.Get("versionId") == ""

	switch {
	case isPut && hasPartNumber && !hasUploadID:
		return refuse("InvalidArgument", "a part needs an uploadId")
	case isPut && hasUploadID && !hasPartNumber:
		return refuse("MethodNotAllowed", "a part needs a partNumber")
	case !isPut && r.isCopy():
		return refuse("InvalidArgument", "only a PUT can copy, but a %s has the header X-Amz-Copy-Source", r.Method)
	case r.Method == http.MethodDelete && hasEmptyVersionID:
		return refuse("InvalidArgument", "the versionId is empty")
	}

	if err := checkAnnouncedTrailer(r.Header); err != nil {
		return err
	}
	return httpd.NoPartialPut(r.Request)
}

// checkTypeInV2 refuses a link of Signature Version 2 that has a file name, and changes the object's
// type. That type has the same signature as the end of the name, which a user may have chosen.
func (r *request) checkTypeInV2(ownType string) error {
	hasNameAndType := r.query.Has("response-content-disposition") && r.query.Has("response-content-type")
	if !signature.IsV2(r.query) || !hasNameAndType {
		return nil
	}

	if r.query.Get("response-content-type") != ownType {
		return refuse("AccessDenied", "a file name with another type than the object's is ambiguous in "+
			"Signature Version 2: set the client to Version 4")
	}
	return nil
}

// unknownXML is embedded in a struct that XML is decoded into. It collects the elements and the
// text for which the struct has no field.
type unknownXML buckets.Unknown

// refuseUnknown returns an error if u has collected anything.
func (u unknownXML) refuseUnknown() error {
	if len(u.Other) > 0 {
		name := u.Other[0].XMLName.Local
		return errUnsupported(name, "the element %.80s is not supported", name)
	}
	if text := strings.TrimSpace(u.Text); text != "" {
		return refuse("MalformedXML", "%.80q is not inside an element such as Prefix or Status", text)
	}
	return nil
}
