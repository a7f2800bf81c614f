package s3

import (
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// clientTests send what clients other than minio-go send, and what people type.
func clientTests() []suite.Test {
	return []suite.Test{
		{Name: "S3PlusInCopySource", Run: s3PlusInCopySource},
		{Name: "S3LastPageHasNoMarker", Run: s3LastPageHasNoMarker},
		{Name: "S3EmptyParts", Run: s3EmptyParts},
		{Name: "S3NoPayloadHash", Run: s3NoPayloadHash},
		{Name: "S3HexChecksums", Run: s3HexChecksums},
		{Name: "S3EncodingsOfXML", Run: s3EncodingsOfXML},
	}
}

func clientTestsOfChapter12() []suite.Test {
	return []suite.Test{
		{Name: "S3LastAttributesHaveNoMarker", Run: s3LastAttributesHaveNoMarker},
		{Name: "S3EncodingsOfPolicies", Run: s3EncodingsOfPolicies},
	}
}

// s3PlusInCopySource escapes the source of a copy like a query. A + that stayed would name another object.
func s3PlusInCopySource(t *testing.T, s *suite.Store) {
	b := NewVersionedBucket(t, s)
	u := b.Owner(t, 0)

	ids := map[string]string{}
	for _, key := range []string{"a b", "a+b", "only+plus"} {
		ids[key] = IDOf(u.Want(t, "200", "PUT /"+url.PathEscape(key), key))
	}

	for key, id := range ids {
		for _, query := range []string{"", "?versionId=" + id} {
			source := b.Name + "/" + url.QueryEscape(key) + query
			u.Want(t, "200", "PUT /copy", "", "X-Amz-Copy-Source", source)
			b.RequireBody(t, "copy", key)

			upload, _ := BeginUpload(t, u, "/parts")
			part := u.Want(t, "200", "PUT "+upload+"&partNumber=1", "", "X-Amz-Copy-Source", source)
			require.Contains(t, Field(part, "ETag"), fmt.Sprintf("%x", md5.Sum([]byte(key))), source)
		}
	}

	upload, _ := BeginUpload(t, u, "/parts")
	for _, request := range []string{"PUT /copy", "PUT " + upload + "&partNumber=1"} {
		for source, want := range map[string]string{
			"/only+plus": "404 NoSuchKey",
			"/only+plus?versionId=" + ids["only+plus"]: "404 NoSuchVersion",
		} {
			got := u.Want(t, want, request, "", "X-Amz-Copy-Source", b.Name+source)
			require.Contains(t, Field(got, "Message"), "%2B")
		}

		got := u.Want(t, "404 NoSuchKey", request, "", "X-Amz-Copy-Source", b.Name+"/missing")
		require.NotContains(t, Field(got, "Message"), "%2B")
	}
}

// s3LastPageHasNoMarker lists two things of each kind. Some clients continue as long as a page has a marker.
func s3LastPageHasNoMarker(t *testing.T, s *suite.Store) {
	b := NewVersionedBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /a", "body")
	u.Want(t, "200", "PUT /b", "body")
	twoParts, _ := BeginUpload(t, u, "/a", "first", "second")
	noParts, _ := BeginUpload(t, u, "/b")

	for request, marker := range map[string]string{
		"GET ?max-keys=":                  "NextMarker",
		"GET ?list-type=2&max-keys=":      "NextContinuationToken",
		"GET ?versions&max-keys=":         "NextKeyMarker",
		"GET ?uploads&max-uploads=":       "NextKeyMarker",
		"GET " + twoParts + "&max-parts=": "NextPartNumberMarker",
	} {
		assert.NotEmpty(t, Field(u.Want(t, "200", request+"1", ""), marker), request)
		assert.NotContains(t, string(u.Want(t, "200", request+"2", "").Body), "<Next", request)
	}

	for _, request := range []string{"GET " + noParts, "GET " + twoParts + "&part-number-marker=2"} {
		assert.NotContains(t, string(u.Want(t, "200", request, "").Body), "<Next", request)
	}

	buckets := u.In("").Want(t, "200", "GET ?max-buckets=1&prefix="+b.Name, "")
	assert.Equal(t, b.Name, Field(buckets, "Name"))
	assert.NotContains(t, string(buckets.Body), "ContinuationToken")
}

// s3LastAttributesHaveNoMarker is s3LastPageHasNoMarker for the parts in GetObjectAttributes.
func s3LastAttributesHaveNoMarker(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	putPartsWithChecksums(t, b)
	page := func(size string) suite.Answer {
		return b.Owner(t, 0).Want(t, "200", "GET /key?attributes", "",
			"X-Amz-Object-Attributes", "ObjectParts", "X-Amz-Max-Parts", size)
	}

	require.Equal(t, "1", Field(page("1"), "NextPartNumberMarker"))
	require.NotContains(t, string(page("2").Body), "<Next")
}

// s3EmptyParts reads objects by part numbers. The transfer manager of AWS's SDK for Go hangs if the count includes an
// empty part after others. A client that knows of that part, as from the ETag, must still be able to read it.
func s3EmptyParts(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0)

	for key, parts := range map[string][]string{"/last": {string(suite.NewText(5 << 20)), ""}, "/only": {""}} {
		upload, complete := BeginUpload(t, u, key, parts...)
		u.Want(t, "200", "POST "+upload, complete)
		u.requireEmptyLastPart(t, key, len(parts))

		first, err := u.Do(t.Context(), http.MethodGet, key+"?partNumber=1", "")
		require.NoError(t, err)
		require.True(t, parts[0] == string(first.Body), "the first part of %s differs", key)
		require.Equal(t, "1", first.Header.Get("X-Amz-Mp-Parts-Count"))
	}

	u.Want(t, "200", "PUT /plain", "")
	u.requireEmptyLastPart(t, "/plain", 1)
}

// requireEmptyLastPart reads the part with this number, also with conditions.
func (u User) requireEmptyLastPart(t *testing.T, key string, number int) {
	etag := u.Want(t, "200", "HEAD "+key, "").Header.Get("ETag")
	part := fmt.Sprint(key, "?partNumber=", number)

	for _, method := range []string{"GET ", "HEAD "} {
		got := u.Want(t, "200", method+part, "", "If-Match", etag, "X-Amz-Checksum-Mode", "ENABLED")
		require.Empty(t, got.Body)
		require.Equal(t, "0", got.Header.Get("Content-Length"))
		require.Equal(t, etag, got.Header.Get("ETag"))
		require.Empty(t, got.Header.Get("Content-Range"))
	}

	u.Want(t, "412 PreconditionFailed", "GET "+part, "", "If-Match", `"other"`)
	u.Want(t, "304", "GET "+part, "", "If-None-Match", etag)
	u.Want(t, "416 InvalidPartNumber", fmt.Sprint("GET ", key, "?partNumber=", number+1), "")
}

// s3NoPayloadHash leaves out X-Amz-Content-Sha256, as curl 7 does. The refusal must not blame the secret.
func s3NoPayloadHash(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0)
	now := time.Now().UTC()
	date := now.Format("20060102T150405Z")
	scope := now.Format("20060102") + "/us-east-1/s3/aws4_request"
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPut, u.URL+"/key", strings.NewReader("body"))
	require.NoError(t, err)

	canonical := fmt.Sprintf("PUT\n%s\n\nhost:%s\nx-amz-date:%s\n\nhost;x-amz-date\n%x",
		r.URL.Path, r.Host, date, sha256.Sum256([]byte("body")))
	text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", date, scope, sha256.Sum256([]byte(canonical)))
	signature := signer.PostPresignSignatureV4(text, now, u.Secret, "us-east-1") // it signs any text

	r.Header.Set("X-Amz-Date", date)
	r.Header.Set("Authorization", fmt.Sprintf(
		"AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=host;x-amz-date, Signature=%s", u.Key, scope, signature))

	got := answerTo(s, r)
	require.Equal(t, "403 SignatureDoesNotMatch", outcome(got))
	require.Contains(t, Field(got, "Message"), "X-Amz-Content-Sha256")
	require.NotContains(t, Field(got, "Message"), "secret")
}

// s3HexChecksums sends checksums as md5sum and sha256sum print them. The refusal must say how to convert them.
func s3HexChecksums(t *testing.T, s *suite.Store) {
	const body = "<Delete><Object><Key>key</Key></Object></Delete>"
	u := NewBucket(t, s).Owner(t, 0)
	upload, _ := BeginUpload(t, u, "/key")

	for _, request := range []string{"PUT /key", "PUT " + upload + "&partNumber=1", "POST ?delete"} {
		got := u.Want(t, "400 InvalidDigest", request, body, "Content-MD5", fmt.Sprintf("%x", md5.Sum([]byte(body))))
		assert.Contains(t, Field(got, "Message"), "xxd -r -p | base64", request)

		sum := fmt.Sprintf("%x", sha256.Sum256([]byte(body)))
		got = u.Want(t, "400 InvalidRequest", request, body, "X-Amz-Checksum-Sha256", sum)
		assert.Contains(t, Field(got, "Message"), "xxd -r -p | base64", request)
	}
}

// withByteOrderMarks returns a text as programs on Windows save it.
func withByteOrderMarks(text string) []string {
	var little, big []byte
	for _, unit := range utf16.Encode([]rune("\uFEFF" + text)) {
		little = binary.LittleEndian.AppendUint16(little, unit)
		big = binary.BigEndian.AppendUint16(big, unit)
	}
	return []string{"\uFEFF" + text, string(little), string(big)}
}

// s3EncodingsOfXML deletes a key with documents in several encodings. None may delete another key.
func s3EncodingsOfXML(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	deletion := func(encoding, key string) string {
		return fmt.Sprintf("<?xml version='1.0' encoding='%s'?>\n<Delete><Object><Key>%s</Key></Object></Delete>",
			encoding, key)
	}

	documents := append(withByteOrderMarks(deletion("UTF-16", "学")),
		deletion("utf8", "学"),
		deletion("utf-16", "学"), // .NET declares that for a string, and sends it in UTF-8
		deletion("us-ascii", "&#23398;"),
		deletion("ISO-8859-1", "&#23398;"),
	)
	for _, document := range documents {
		u.Want(t, "200", "PUT /学", "body")
		u.Want(t, "200", "POST ?delete", document)
		b.RequireBody(t, "学", "")
	}

	const inGBK = "\xd1\xa7" // 学, but in UTF-8 another character
	u.Want(t, "200", "PUT /"+inGBK, "body")
	got := u.Want(t, "400 MalformedXML", "POST ?delete", deletion("GBK", inGBK))
	require.Contains(t, Field(got, "Message"), "send and declare UTF-8")
	b.RequireBody(t, inGBK, "body")

	u.Want(t, "400 MalformedXML", "POST ?delete", deletion("us-ascii", "a\rb")) // the other checks still apply
	require.Contains(t, Field(u.Want(t, "400 MalformedXML", "POST ?delete", "\uFEFF"), "Message"), "empty")
}

// s3EncodingsOfPolicies sends the policies of a bucket and of a form with byte order marks.
func s3EncodingsOfPolicies(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /猫", "body")

	policy := policyOf(b.allow("GetObject", "/猫", ""))
	for _, document := range withByteOrderMarks(policy) {
		u.Want(t, "204", "PUT ?policy", document)
		require.Equal(t, policy, string(u.Want(t, "200", "GET ?policy", "").Body))
		u.stranger().Want(t, "200", "GET /猫", "")
	}

	got := u.Want(t, "400 MalformedPolicy", "PUT ?policy", "\uFEFF{\r\n\"Version\": \"2012-10-17\",\r\n}")
	require.Contains(t, Field(got, "Message"), "line 3 breaks the syntax of JSON")

	now := time.Now().UTC()
	form := u.signForm(now, now.Add(time.Hour), "")
	formPolicy, err := base64.StdEncoding.DecodeString(form["policy"])
	require.NoError(t, err)

	for _, document := range withByteOrderMarks(string(formPolicy)) {
		form["policy"] = base64.StdEncoding.EncodeToString([]byte(document))
		form["x-amz-signature"] = signer.PostPresignSignatureV4(form["policy"], now, u.Secret, "us-east-1")
		u.post(t, "204", form.encode("body"))
	}
}
