package signature

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// verifyV2 verifies a URL presigned with Signature Version 2. That version is obsolete, but boto3 and the AWS CLI still
// use it in region us-east-1 if the server is not Amazon's.
// https://docs.aws.amazon.com/AmazonS3/latest/API/RESTAuthentication.html
func verifyV2(r *http.Request, query url.Values, secrets Secrets, now time.Time) (Signature, error) {
	accessKey, expires := query.Get("AWSAccessKeyId"), query.Get("Expires")
	seconds, err := strconv.ParseInt(expires, 10, 64)
	if err != nil || now.After(time.Unix(seconds, 0)) {
		return Signature{}, refuse("AccessDenied", "the URL has expired")
	}
	secret, known := secrets(accessKey)
	if !known {
		return Signature{}, refuse("InvalidAccessKeyId", "there is no access key %.64q", accessKey)
	}
	lines := []string{r.Method, r.Header.Get("Content-MD5"), r.Header.Get("Content-Type"), expires}
	lines = append(lines, amzHeaders(r.Header, query)...)
	matches := func(path string) bool {
		h := hmac.New(sha1.New, []byte(secret))
		h.Write([]byte(strings.Join(append(lines, resource(path, query)), "\n")))
		return hmac.Equal([]byte(base64.StdEncoding.EncodeToString(h.Sum(nil))), []byte(query.Get("Signature")))
	}
	isBucket := strings.Count(r.URL.Path, "/") == 1 // boto3 sends /bucket, but signs /bucket/
	if !matches(r.URL.Path) && (!isBucket || !matches(r.URL.Path+"/")) {
		return Signature{}, refuse("SignatureDoesNotMatch", "the signature of the URL is wrong")
	}
	return Signature{AccessKey: accessKey}, nil
}

// amzHeaders returns the headers x-amz-*, including those that the client has moved to the query.
func amzHeaders(header http.Header, query url.Values) (lines []string) {
	for _, fields := range []map[string][]string{header, query} {
		for name, values := range fields {
			if name = strings.ToLower(name); strings.HasPrefix(name, "x-amz-") {
				lines = append(lines, name+":"+strings.Join(values, ","))
			}
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// resource returns the path with the query parameters that the signature covers.
func resource(path string, query url.Values) string {
	var selecting []string
	for name, values := range query {
		switch name {
		case "AWSAccessKeyId", "Expires", "Signature":
		case "acl", "cors", "delete", "lifecycle", "location", "object-lock", "policy", "replication", "tagging", "uploads",
			"versioning", "versions", "website":
			selecting = append(selecting, name)
		default:
			if strings.HasPrefix(name, "response-") || name == "partNumber" || name == "uploadId" || name == "versionId" {
				selecting = append(selecting, name+"="+values[0])
			}
		}
	}
	path = escape(path, "/")
	if len(selecting) == 0 {
		return path
	}
	slices.Sort(selecting)
	return path + "?" + strings.Join(selecting, "&")
}
