package s3

import (
	"encoding/json"
	"regexp"
	"strings"

	"gostore/chapter12/buckets"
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
		encoded, _ := json.Marshal(bucket.Policy) // never fails
		size += len(encoded)
	}
	if len(bucket.Tags) > 0 {
		encoded, _ := json.Marshal(bucket.Tags) // never fails
		size += len(encoded)
	}
	return size
}

// https://docs.aws.amazon.com/AmazonS3/latest/userguide/bucketnamingrules.html
var (
	bucketCharacters = regexp.MustCompile(`^[a-z0-9.-]{3,63}$`)
	likeIPAddress    = regexp.MustCompile(`^\d+\.\d+\.\d+\.\d+$`)

	// Browsers decode a host name with xn--, and Amazon's SDKs take the others for special endpoints.
	reservedName = regexp.MustCompile(`^xn--|(-s3alias|--ol-s3|--op-s3|--x-s3|--xa-s3|--table-s3|\.mrap)$`)
)

// checkBucketName returns an error unless a new bucket may have this name. It must also work as the
// beginning of a host name.
func checkBucketName(name string) error {
	var reason string
	switch {
	case !bucketCharacters.MatchString(name):
		reason = "use 3 to 63 lower-case letters, digits, dots and hyphens"
	case !hasValidLabels(name):
		reason = "each part between dots must begin and end with a letter or a digit"
	case likeIPAddress.MatchString(name):
		reason = "it looks like an IP address"
	case reservedName.MatchString(name):
		reason = "S3 reserves " + reservedName.FindString(name)
	default:
		return nil
	}
	return refuse("InvalidBucketName", "%.80q is not the name of a bucket: %s", name, reason)
}

func hasValidLabels(name string) bool {
	for label := range strings.SplitSeq(name, ".") {
		if label == "" || label != strings.Trim(label, "-") {
			return false
		}
	}
	return true
}
