package buckets

import (
	"fmt"
	"regexp"
	"strings"
)

// https://docs.aws.amazon.com/AmazonS3/latest/userguide/bucketnamingrules.html
var (
	bucketCharacters = regexp.MustCompile(`^[a-z0-9.-]{3,63}$`)
	likeIPAddress    = regexp.MustCompile(`^\d+\.\d+\.\d+\.\d+$`)

	// Browsers decode a host name with xn--, and Amazon's SDKs take the others for special endpoints.
	reservedName = regexp.MustCompile(`^xn--|(-s3alias|--ol-s3|--op-s3|--x-s3|--xa-s3|--table-s3|\.mrap)$`)
)

// CheckName returns an error unless a new bucket may have this name. It must also work as the
// beginning of a host name.
func CheckName(name string) error {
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
	return fmt.Errorf("%.80q is not the name of a bucket: %s", name, reason)
}

func hasValidLabels(name string) bool {
	for label := range strings.SplitSeq(name, ".") {
		if label == "" || label != strings.Trim(label, "-") {
			return false
		}
	}
	return true
}
