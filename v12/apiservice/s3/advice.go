package s3

import "fmt"

// Ways out that several refusals name.
const (
	useAccounts   = "give an account access to the bucket with gostore-admin account set"
	usePolicy     = "publish objects with a bucket policy that allows s3:GetObject to everybody"
	useObjectLock = "to protect objects, enable versioning, and then object lock with PutObjectLockConfiguration"
)

// waysOut says what a user can do instead of using a feature that the store lacks. names is a list
// for listHas, with the parameters, headers and XML elements that ask for the feature.
//
//nolint:gochecknoglobals // never changes
var waysOut = []struct{ names, advice string }{
	{
		"encryption X-Amz-Server-Side-Encryption* X-Amz-Copy-Source-Server-Side-Encryption*",
		"turn off server-side encryption in the client; encrypt the data there, or the store's disks",
	},
	{"X-Amz-Mfa", useObjectLock},
	{"object-lock", "object lock cannot be disabled, but a configuration without a Rule ends the default retention"},
	{"legal-hold retention", "use GET to read the lock of one version, and PUT to change it"},
	{"cors", "list the origins in the store's setting ALLOWED_ORIGINS, which applies to all buckets"},
	{"website X-Amz-Website-Redirect-Location", usePolicy + ", and leave index pages and redirects to a proxy"},
	{"publicAccessBlock policyStatus", "a bucket is private unless its ACL or its policy publishes it, so check those"},
	{"ownershipControls", "leave it out, because the bucket's owner owns all objects"},
	{"accelerate requestPayment", "leave it out, because it matters only at Amazon"},
	{"replication replication-metrics", "copy the bucket with a client such as rclone"},
	{"logging", "use the logs of the API services, which have a line for each request"},
	{"metrics analytics", "use the store's metrics for Prometheus, or gostore-admin usage"},
	{"notification events inventory", "list the bucket to find its new objects"},
	{"restore select torrent lambdaArn", "read the object with a plain GET"},
	{"annotation", "use tags or metadata"},
	{"renameObject X-Amz-Rename-Source*", "copy the object, which moves no data, and then delete the old key"},
	{"append X-Amz-Write-Offset-Bytes", "write the whole object again, or reuse it with UploadPartCopy"},
	{"X-Amz-If-Match-Size X-Amz-If-Match-Last-Modified-Time Size LastModifiedTime", "compare the ETag instead"},
	{"If-*", "put the condition on a request that reads, writes or deletes one object, and use If-Match"},
	{"Location Bucket", "create an ordinary bucket, not a directory bucket"},
	{"ExcludeFolders ExcludedPrefixes", "put the objects that need no versions into another bucket"},

	// In lifecycle rules.
	{"intelligent-tiering Transition NoncurrentVersionTransition", "leave it out, because there is one storage class"},
	{
		"And Tag ObjectSizeGreaterThan ObjectSizeLessThan",
		"a lifecycle rule can filter by one Prefix only, and then applies to all keys with it: " +
			"give the objects that may expire a prefix of their own",
	},
	{"Date", "use Days, but they count from each object's own time, so older objects may expire immediately"},
	{"ExpiredObjectAllVersions DelMarkerExpiration", "use NoncurrentVersionExpiration and ExpiredObjectDeleteMarker"},
}

// wayOut returns the end of an error message about a parameter, a header or an XML element: a colon
// and what to do instead. It returns "" if we have no advice.
func wayOut(name string) string {
	for _, way := range waysOut {
		if listHas(way.names, name) {
			return ": " + way.advice
		}
	}
	return ""
}

// errUnsupported returns the 501 for a parameter, a header or an XML element, with the way out.
func errUnsupported(name, format string, args ...any) error {
	return refuse("NotImplemented", "%s%s", fmt.Sprintf(format, args...), wayOut(name))
}

// errUnknownParameter returns the 501 for a parameter that an operation neither has nor ignores.
func errUnknownParameter(operationName, name string) error {
	advice := wayOut(name)
	if advice == "" {
		advice = ": check its spelling, or write a parameter of your own as x-NAME=VALUE"
	}
	return refuse("NotImplemented", "%s does not support the parameter %.80q%s", operationName, name, advice)
}
