package s3

import (
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"
)

const (
	formSecret = "open sesame"
	formEnd    = "--boundary--\r\n"

	signedPolicy = `{"expiration": "2026-12-24T13:00:00Z", "conditions": [
		{"bucket": "photos"}, ["starts-with", "$key", "alice/"], ["starts-with", "$Content-Type", "image/"],
		["starts-with", "$tagging", ""], ["starts-with", "$redirect", ""], ["content-length-range", 2, 20],
		["starts-with", "$x-amz-algorithm", ""], ["starts-with", "$x-amz-credential", ""]]}`
)

// FuzzForm plays a visitor who has a signed policy, and sends any body. Whatever is accepted must be
// within that policy. POLICY, SIGV2 and SIGV4 in the body stand for the signed values, so that most
// mutations leave the signature valid.
func FuzzForm(f *testing.F) {
	v2 := formField("AWSAccessKeyId", "alice") + formField("signature", "SIGV2")
	v4 := formField("x-amz-algorithm", "AWS4-HMAC-SHA256") + formField("x-amz-signature", "SIGV4") +
		formField("x-amz-credential", "alice/20261224/us-east-1/s3/aws4_request")
	fields := formField("policy", "POLICY") + formField("key", "alice/${filename}") +
		formField("Content-Type", "image/png, image/gif")
	tags := formField("tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")
	file := formFile("cat.png", "meow")

	for _, valid := range []string{
		v2 + fields + file + formEnd,
		v4 + fields + tags + formField("x-ignore-a", "b") + file + formField("submit", "Upload") + formEnd,
	} {
		r, content, err := postForm(valid)
		require.NoError(f, err)
		require.Equal(f, "alice/cat.png", r.key)
		require.Equal(f, "meow", content)
		f.Add(valid)
	}

	f.Add(v2 + fields + formField("acl", "public-read") + file + formEnd)
	f.Add(v2 + fields + formField("KEY", "bob/dog") + file + file + formEnd)
	f.Add(v2 + fields + formFile("cat.png", strings.Repeat("meow", 6)) + formEnd)
	f.Add(v2 + fields + file)

	// A small form whose fields grow a hundredfold.
	growing := formField("redirect", strings.Repeat("${filename}", 100))
	f.Add(v2 + fields + growing + formFile(strings.Repeat("a", 1000), "meow") + formEnd)

	f.Fuzz(func(t *testing.T, body string) {
		r, content, err := postForm(body)
		if err != nil {
			requireClientError(t, err)
			return
		}

		require.Contains(t, body, "POLICY", "a form without the policy is accepted")
		require.Contains(t, body, "SIGV", "a form without the signature is accepted")
		require.True(t, strings.HasPrefix(r.objectName(), "photos/alice/"), "the key %q is accepted", r.key)
		require.True(t, 2 <= len(content) && len(content) <= 20, "a file of %d bytes is accepted", len(content))

		isWhole := strings.Contains(body, "\n"+content+"\r\n--boundary") ||
			strings.Contains(body, "\n"+content+"\n--boundary")
		require.True(t, isWhole, "the file %q is changed or cut short", content)

		requireSignedHeaders(t, r.Header)
	})
}

// requireSignedHeaders requires that signedPolicy allows the headers that a form has become.
func requireSignedHeaders(t *testing.T, header http.Header) {
	const allowed = "Bucket Key Content-Type Redirect X-Amz-Tagging X-Amz-Checksum-* " +
		"Awsaccesskeyid Signature X-Amz-Algorithm X-Amz-Credential X-Amz-Signature"

	for name, values := range header {
		for _, value := range values {
			require.True(t, listHas(allowed, name), "the header %q is accepted", name)
			require.False(t, strings.ContainsAny(value, "\r\n\x00"), "%s is %q", name, value)
			require.LessOrEqual(t, len(value), len("%00")*maxFieldsSize, "%s needs too much memory", name)
		}
	}

	for contentType := range strings.SplitSeq(header.Get("Content-Type"), ",") {
		require.True(t, strings.HasPrefix(strings.TrimSpace(contentType), "image/"), "%q is accepted", contentType)
	}
}

// postForm takes a body through all checks of a form, and returns the content of its file.
func postForm(body string) (*request, string, error) {
	now := time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)
	encoded := base64.StdEncoding.EncodeToString([]byte(signedPolicy))
	body = strings.ReplaceAll(body, "POLICY", encoded)
	body = strings.ReplaceAll(body, "SIGV2", signer.PostPresignSignatureV2(encoded, formSecret))
	body = strings.ReplaceAll(body, "SIGV4", signer.PostPresignSignatureV4(encoded, now, formSecret, "us-east-1"))

	sent := httptest.NewRequest(http.MethodPost, "/photos", strings.NewReader(body))
	sent.Header.Set("Content-Type", "multipart/form-data; boundary=boundary")
	sent.Header.Set("X-Amz-Acl", "public-read") // not signed, so it must be dropped
	r := &request{Request: sent, began: now, bucket: "photos"}

	if err := r.readForm(withoutDeadlines{httptest.NewRecorder()}); err != nil {
		return nil, "", err
	}
	secrets := func(key string) (string, bool) { return formSecret, key == "alice" }
	if _, err := r.verifySignature(secrets); err != nil {
		return nil, "", err
	}
	if err := r.adoptFormFields(); err != nil {
		return nil, "", err
	}

	content, err := io.ReadAll(r.form)
	return r, string(content), err
}

// withoutDeadlines accepts the deadlines that a body sets, and ignores them.
type withoutDeadlines struct{ http.ResponseWriter }

func (withoutDeadlines) SetReadDeadline(time.Time) error  { return nil }
func (withoutDeadlines) SetWriteDeadline(time.Time) error { return nil }

func formField(name, value string) string {
	return formPart(`name="`+name+`"`, value)
}

func formFile(filename, content string) string {
	return formPart(`name="file"; filename="`+filename+`"`, content)
}

func formPart(parameters, content string) string {
	return "--boundary\r\nContent-Disposition: form-data; " + parameters + "\r\n\r\n" + content + "\r\n"
}
