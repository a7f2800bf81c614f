package signature

import (
	"cmp"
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

// IsV2 reports whether a URL is presigned with Signature Version 2. That version is obsolete, but boto3 and the AWS CLI
// still use it in region us-east-1 if the server is not Amazon's.
// https://docs.aws.amazon.com/AmazonS3/latest/API/RESTAuthentication.html
func IsV2(query url.Values) bool { return query.Has("Signature") && query.Has("AWSAccessKeyId") }

// VerifyV2 checks a URL that is presigned with signature version 2. It accepts only URLs of objects: the signature does
// not cover the parameter prefix, so the URL for a folder would list the whole bucket.
func VerifyV2(r *http.Request, bucket, key string, secrets Secrets, now time.Time) (Signature, error) {
	query := r.URL.Query()
	accessKey, expires := query.Get("AWSAccessKeyId"), query.Get("Expires")
	seconds, err := strconv.ParseInt(expires, 10, 64)
	switch {
	case err != nil || seconds < now.Unix():
		return Signature{}, refuse("AccessDenied", "the URL has expired")
	case seconds > now.Add(maxExpiry).Unix():
		return Signature{}, refuse("AccessDenied", "a URL may be valid for at most seven days")
	case key == "":
		return Signature{}, refuse("AccessDenied", "Signature Version 2 is only for objects: set the client to Version 4")
	}
	secret, known := secrets(accessKey)
	if !known {
		return Signature{}, refuse("InvalidAccessKeyId", "there is no access key %.64q", accessKey)
	}
	lines := []string{r.Method, r.Header.Get("Content-MD5"), r.Header.Get("Content-Type"), expires}
	lines = append(lines, amzHeaders(r.Header, query)...)
	lines = append(lines, resource("/"+bucket+"/"+key, query))
	if !hmac.Equal([]byte(signV2(secret, strings.Join(lines, "\n"))), []byte(query.Get("Signature"))) {
		return Signature{}, refuse("SignatureDoesNotMatch", "the signature of the URL is wrong")
	}
	return Signature{AccessKey: accessKey}, nil
}

func signV2(secret, text string) string {
	h := hmac.New(sha1.New, []byte(secret))
	h.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// amzHeaders returns the headers x-amz-*, sorted by name, including those that the client has moved to the query.
func amzHeaders(header http.Header, query url.Values) (lines []string) {
	for _, fields := range []map[string][]string{header, query} {
		for name, values := range fields {
			if name = strings.ToLower(name); strings.HasPrefix(name, "x-amz-") {
				lines = append(lines, name+":"+strings.Join(values, ","))
			}
		}
	}
	name := func(line string) string { return line[:strings.IndexByte(line, ':')] }
	slices.SortFunc(lines, func(a, b string) int { return cmp.Or(cmp.Compare(name(a), name(b)), cmp.Compare(a, b)) })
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
