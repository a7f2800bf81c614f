package s3

import (
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/tenants/buckets"
)

func encodeFormPolicy(expires time.Time, conditions string) string {
	text := `{"expiration":"` + expires.UTC().Format(time.RFC3339) + `","conditions":[` + conditions + `]}`
	return base64.StdEncoding.EncodeToString([]byte(text))
}

// TestConditionsOfForm checks that a visitor can send only the fields that the policy allows.
func TestConditionsOfForm(t *testing.T) {
	const invalid = "InvalidPolicyDocument"
	now := time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)

	for _, test := range []struct{ conditions, fields, want string }{
		{`{"key":"cat"}`, "Key=cat", allowed},
		{`{"key":"cat"}`, "Key=cats", denied},
		{`{"key":"cat"}`, "Key=CAT", denied},
		{`{"key":"cat"}`, "", denied},
		{`["EQ","$key","cat"]`, "Key=cats", denied},
		{`["starts-with","$key","a/"]`, "Key=a/b,c", allowed},
		{`["starts-with","$key","a/"]`, "Key=b/a/", denied},
		{`["starts-with","$key","a/"]`, "Key=a", denied},
		{`["starts-with","$key","a/"],{"key":"a/b"}`, "Key=a/c", denied},
		{`["starts-with","$content-type","image/"]`, "Content-Type=image/png, image/gif", allowed},
		{`["starts-with","$content-type","image/"]`, "Content-Type=image/png, text/html", denied},

		{``, "Policy=a&Signature=a&X-Amz-Signature=a&Awsaccesskeyid=a&X-Amz-Checksum-Crc32=a", allowed},
		{``, "Key=cat", denied},
		{``, "Bucket=photos", denied},
		{``, "Acl=public-read", denied},
		{``, "X-Amz-Meta-A=b", denied},
		{`{"key":"cat"}`, "Key=cat&Content-Type=text/html", denied},
		{`["content-length-range",0,5000000000]`, "", allowed},

		{`["ends-with","$key",".png"]`, "", invalid},
		{`],"more":[{"key":"cat"}`, "", invalid},
		{`["eq","key","cat"]`, "", invalid},
		{`["eq","$key"]`, "", invalid},
		{`{"key":"cat","acl":"private"}`, "", invalid},
		{`["content-length-range",-1,5]`, "", invalid},
		{`["content-length-range",1,"many"]`, "", invalid},
	} {
		fields, err := url.ParseQuery(test.fields)
		require.NoError(t, err)

		parsed, err := parseFormPolicy(encodeFormPolicy(now, test.conditions))
		if err == nil {
			err = parsed.checkFields(http.Header(fields), now)
		}
		assert.Equal(t, test.want, outcomeOf(err), "%+v", test)
	}
}

// TestRightsOfForm checks that a form needs both the consent of its policy and the rights of the
// account that has signed it.
func TestRightsOfForm(t *testing.T) {
	store := newTestStore(t)
	bucket := store.newBucket("photos", buckets.Bucket{}, "")
	otherBucket := store.newBucket("photos", buckets.Bucket{}, "")
	store.replaceHandlers(func(_ http.ResponseWriter, r *request) error {
		_, err := io.Copy(io.Discard, r.form)
		return err
	})

	conditions := `{"bucket":"` + bucket + `"},["starts-with","$key","a/"],["starts-with","$acl",""],` +
		`["content-length-range",2,4],["content-length-range",0,9]`
	valid := encodeFormPolicy(time.Now().Add(time.Hour), conditions)
	expired := encodeFormPolicy(time.Now().Add(-time.Minute), conditions)
	key := formField("key", "a/cat")

	for _, test := range []struct{ name, who, policy, bucket, fields, file, want string }{
		{"smallest file", "writer", valid, bucket, key, "12", allowed},
		{"largest file", "writer", valid, bucket, key, "1234", allowed},
		{"too small", "writer", valid, bucket, key, "1", "EntityTooSmall"},
		{"too large", "writer", valid, bucket, key, "12345", "EntityTooLarge"},
		{"read-only account", "reader", valid, bucket, key, "12", denied},
		{"expired", "writer", expired, bucket, key, "12", denied},
		{"other key", "writer", valid, bucket, formField("key", "b/cat"), "12", denied},
		{"two keys", "writer", valid, bucket, key + formField("key", "b/cat"), "12", "InvalidArgument"},
		{"other bucket", "writer", valid, otherBucket, key + formField("bucket", bucket), "12", denied},
		{"public file", "writer", valid, bucket, key + formField("acl", "public-read"), "12", "NotImplemented"},
	} {
		body := formField("AWSAccessKeyId", test.who) + formField("policy", test.policy) +
			formField("signature", signer.PostPresignSignatureV2(test.policy, formSecret)) +
			test.fields + formFile("cat", test.file) + formEnd
		r := httptest.NewRequest(http.MethodPost, "http://localhost/"+test.bucket, strings.NewReader(body))
		r.Header.Set("Content-Type", "multipart/form-data; boundary=boundary")

		store.setAccount(test.who)
		assert.Equal(t, test.want, store.sendRequest(r), test.name)
	}
}
