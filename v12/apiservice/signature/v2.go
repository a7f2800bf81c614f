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

// IsV2 reports whether a URL is presigned with Signature Version 2. That version is obsolete, but
// boto3 and the AWS CLI still use it in region us-east-1 if the server is not Amazon's.
// https://docs.aws.amazon.com/AmazonS3/latest/API/RESTAuthentication.html
func IsV2(query url.Values) bool {
	return query.Has("Signature") && query.Has("AWSAccessKeyId")
}

// VerifyV2 checks a URL that is presigned with Signature Version 2. It accepts only URLs of
// objects: the signature does not cover the parameter prefix, so the URL for a folder would list
// the whole bucket.
func VerifyV2(r *http.Request, bucket, key string, secrets Secrets, now time.Time) (Signature, error) {
	query := r.URL.Query()

	expiresAt, err := strconv.ParseInt(query.Get("Expires"), 10, 64)
	if err != nil || expiresAt < now.Unix() {
		return Signature{}, refuse("AccessDenied", "the URL has expired")
	}
	if expiresAt > now.Add(maxExpiry).Unix() {
		return Signature{}, refuse("AccessDenied", "a URL may be valid for at most seven days")
	}
	if key == "" {
		return Signature{}, refuse("AccessDenied",
			"Signature Version 2 is only for objects: set the client to Version 4")
	}

	accessKey := query.Get("AWSAccessKeyId")
	secret, known := secrets(accessKey)
	if !known {
		return Signature{}, unknownKeyError()
	}

	lines := []string{r.Method, r.Header.Get("Content-MD5"), r.Header.Get("Content-Type"), query.Get("Expires")}
	lines = append(lines, amzHeaderLines(r.Header, query)...)
	lines = append(lines, canonicalResource("/"+bucket+"/"+key, query))

	computed := signV2(secret, strings.Join(lines, "\n"))
	if !hmac.Equal([]byte(computed), []byte(query.Get("Signature"))) {
		return Signature{}, refuse("SignatureDoesNotMatch", "the signature of the URL is wrong")
	}
	return Signature{AccessKey: accessKey}, nil
}

// signV2 returns the HMAC-SHA1 of text, in base64.
func signV2(secret, text string) string {
	h := hmac.New(sha1.New, []byte(secret))
	h.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// amzHeaderLines returns a line name:value for each header x-amz-*, including those that the client
// has moved to the query. The lines are sorted by name.
func amzHeaderLines(header http.Header, query url.Values) []string {
	var lines []string
	for _, fields := range []map[string][]string{header, query} {
		for name, values := range fields {
			name = strings.ToLower(name)
			if strings.HasPrefix(name, "x-amz-") {
				lines = append(lines, name+":"+strings.Join(values, ","))
			}
		}
	}

	slices.SortFunc(lines, compareHeaderLines)
	return slices.Compact(lines) // a header that is in the query too is signed once
}

// compareHeaderLines orders lines name:value by name, and then by value.
func compareHeaderLines(a, b string) int {
	nameA, valueA, _ := strings.Cut(a, ":")
	nameB, valueB, _ := strings.Cut(b, ":")
	if nameA != nameB {
		return strings.Compare(nameA, nameB)
	}
	return strings.Compare(valueA, valueB)
}

// canonicalResource returns the path with the query parameters that the signature covers.
func canonicalResource(path string, query url.Values) string {
	var covered []string
	for name, values := range query {
		switch name {
		case "acl", "cors", "delete", "lifecycle", "location", "object-lock", "policy", "replication",
			"tagging", "uploads", "versioning", "versions", "website":
			covered = append(covered, name)
		case "partNumber", "uploadId", "versionId":
			covered = append(covered, name+"="+values[0])
		default:
			if strings.HasPrefix(name, "response-") {
				covered = append(covered, name+"="+values[0])
			}
		}
	}
	slices.Sort(covered)

	path = escape(path, "/")
	if len(covered) == 0 {
		return path
	}
	return path + "?" + strings.Join(covered, "&")
}
