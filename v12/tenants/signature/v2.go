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
	if query.Has("retention") || query.Has("legal-hold") { // the holder of any link could append them
		return Signature{}, refuse("AccessDenied",
			"Signature Version 2 does not cover ?retention and ?legal-hold: set the client to Version 4")
	}

	accessKey := query.Get("AWSAccessKeyId")
	secret, known := secrets(accessKey)
	if !known {
		return Signature{}, unknownKeyError()
	}

	resource, err := canonicalResource("/"+bucket+"/"+key, query)
	if err != nil {
		return Signature{}, err
	}

	headerLines := amzHeaderLines(r.Header, query)
	if err := checkHeaderLines(headerLines); err != nil {
		return Signature{}, err
	}

	// Sign all values. Otherwise a second Content-Type could turn an image into a web page.
	contentMD5 := strings.Join(r.Header.Values("Content-MD5"), ",")
	contentType := strings.Join(r.Header.Values("Content-Type"), ",")

	lines := []string{r.Method, contentMD5, contentType, query.Get("Expires")}
	lines = append(lines, headerLines...)
	lines = append(lines, resource)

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
// has moved to the query. The lines are sorted by name. A colon in a name or a line feed in a value
// would make them ambiguous, so the caller of VerifyV2 must refuse parameters that are not headers.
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
func canonicalResource(path string, query url.Values) (string, error) {
	var covered []string
	for name, values := range query {
		if isSignedWithoutValue(name) {
			covered = append(covered, name)
		}
		if !isSignedWithValue(name) {
			continue
		}

		for _, value := range values {
			if hidesParameter(name, value) {
				return "", errAmbiguous(name)
			}
			covered = append(covered, name+"="+value)
		}
	}

	slices.Sort(covered)
	if err := checkParameterOrder(covered); err != nil {
		return "", err
	}

	path = escape(path, "/")
	if len(covered) == 0 {
		return path, nil
	}
	return path + "?" + strings.Join(covered, "&"), nil
}

// isSignedWithoutValue reports whether Version 2 signs only the name of this parameter.
func isSignedWithoutValue(name string) bool {
	switch name {
	case "acl", "cors", "delete", "lifecycle", "location", "object-lock", "policy", "replication", "restore",
		"tagging", "torrent", "uploads", "versioning", "versions", "website":
		return true
	}
	return false
}

// isSignedWithValue reports whether Version 2 signs this parameter as NAME=VALUE.
func isSignedWithValue(name string) bool {
	switch name {
	case "partNumber", "uploadId", "versionId":
		return true
	}
	return strings.HasPrefix(name, "response-")
}
