package s3

import (
	"gostore/chapter12/apiservice/objects"
	"gostore/common/budget"
)

const (
	// listMemory is how many bytes a long list needs: 1,000 keys with their metadata and their XML,
	// or all pieces of an object.
	listMemory = 8 << 20

	// settingMemory is how many bytes any other operation needs, without its body.
	settingMemory = 256 << 10

	// memoryPerXMLByte is for reading and decoding a body, and for the parts or keys that it names.
	memoryPerXMLByte = 16
)

// takeMemory waits for the memory that the request's operation needs. The caller must release it.
func (r *request) takeMemory() (release func(), err error) {
	xmlSize := r.ContentLength
	if xmlSize < 0 || xmlSize > maxXMLSize {
		xmlSize = maxXMLSize
	}
	cost := budget.Cost{Bytes: memoryPerXMLByte * xmlSize, Short: xmlSize <= objects.MaxSmall}

	switch r.operation.name {
	case "HeadBucket", "HeadObject", "DeleteObject":
		return func() {}, nil // they need little, and never wait for their client
	case "GetObject", "PutObject", "PostObject", "UploadPart":
		return func() {}, nil // they take their memory when they know the size of the content
	case "UploadPartCopy":
		cost = budget.Cost{Bytes: listMemory}
	case "ListBuckets", "ListObjects", "ListObjectVersions", "ListMultipartUploads", "ListParts",
		"CopyObject", "CompleteMultipartUpload", "GetObjectAttributes", "GetBucketLifecycleConfiguration":
		cost.Bytes += listMemory
	default:
		cost.Bytes += settingMemory
	}
	return budget.Take(r.Context(), cost)
}
