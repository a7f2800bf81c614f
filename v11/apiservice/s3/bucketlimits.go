package s3

import "gostore/chapter11/buckets"

// Each API service has all buckets in memory, and each change writes them all.
const maxBuckets = 10_000

// setBucket adds a bucket to all, or replaces it, unless that exceeds the limit.
func setBucket(all map[string]buckets.Bucket, name string, bucket buckets.Bucket) error {
	old := all[name]
	if !old.Exists() && len(all) >= maxBuckets {
		return refuse("TooManyBuckets", "a store can have at most %d buckets", maxBuckets)
	}

	all[name] = bucket
	return nil
}

// checkBucketName returns an error unless a new bucket may have this name.
func checkBucketName(name string) error {
	if err := buckets.CheckName(name); err != nil {
		return refuse("InvalidBucketName", "%v", err)
	}
	return nil
}
