package s3

import (
	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// Each API service has all buckets in memory, and each change writes them all. Policies and tags
// have a limit of their own, so that they cannot take the space of new buckets.
const (
	maxBuckets    = 10_000
	maxExtrasSize = 4 << 20 // bytes of JSON, for the policies and tags of all buckets
)

// setBucket adds a bucket to all, or replaces it, unless that exceeds a limit. A change that needs
// no more space is always allowed.
func setBucket(all map[string]buckets.Bucket, name string, bucket buckets.Bucket) error {
	old := all[name]
	if !old.Exists() && len(all) >= maxBuckets {
		return refuse("TooManyBuckets", "a store can have at most %d buckets", maxBuckets)
	}

	growth := extrasSize(bucket) - extrasSize(old)
	if growth > 0 && totalExtrasSize(all)+growth > maxExtrasSize {
		return refuse("InvalidRequest",
			"the policies and tags of all buckets may have %d MiB in total: delete some first", maxExtrasSize>>20)
	}

	all[name] = bucket
	return nil
}

func totalExtrasSize(all map[string]buckets.Bucket) int {
	total := 0
	for _, bucket := range all {
		total += extrasSize(bucket)
	}
	return total
}

// extrasSize returns how many bytes the policy and the tags of a bucket take in the document.
func extrasSize(bucket buckets.Bucket) int {
	size := 0
	if bucket.Policy != "" {
		size += es.StoredSize(bucket.Policy)
	}
	if len(bucket.Tags) > 0 {
		size += es.StoredSize(bucket.Tags)
	}
	return size
}

// checkBucketName returns an error unless a new bucket may have this name.
func checkBucketName(name string) error {
	if err := buckets.CheckName(name); err != nil {
		return refuse("InvalidBucketName", "%v", err)
	}
	return nil
}
