package s3

import (
	"mime"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// notUTF8 returns a text in GBK, and one in Latin-1.
func notUTF8() []string { return []string{"\xd6\xd0\xce\xc4", "caf\xe9"} }

// s3TextIsUTF8 sends GBK and Latin-1 as metadata and as a key. JSON would turn them into U+FFFD.
func s3TextIsUTF8(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /source", "body")

	for _, text := range notUTF8() {
		u.Want(t, "400 InvalidArgument", "PUT /key", "body", "X-Amz-Meta-A", text)
		u.Want(t, "400 InvalidArgument", "POST /key?uploads", "", "X-Amz-Meta-A", text)
		u.Want(t, "400 InvalidArgument", "PUT /key", "", "X-Amz-Meta-A", text,
			"X-Amz-Copy-Source", b.Name+"/source", "X-Amz-Metadata-Directive", "REPLACE")
		u.Want(t, "400 InvalidArgument", "PUT /key", "", "X-Amz-Copy-Source", b.Name+"/"+text)
	}

	for _, query := range []string{"x-amz-meta-a=%E9", "x-amz-meta-%E9=a", "x-amz-meta-a=%00"} {
		u.Want(t, "400 InvalidArgument", "PUT /key?"+query, "body")
	}
	u.Want(t, "404 NoSuchKey", "GET /key", "")
}

// s3FormIsUTF8 is s3TextIsUTF8 for the fields of a form.
func s3FormIsUTF8(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0)
	form := u.newForm(`, ["starts-with", "$x-amz-meta-a", ""]`)

	for _, text := range notUTF8() {
		u.post(t, "400 InvalidArgument", form.with("x-amz-meta-a", text).encode("body"))
	}
}

// s3TagsAreUTF8 is s3TextIsUTF8 for tags.
func s3TagsAreUTF8(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0)
	u.Want(t, "200", "PUT /source", "body")

	for _, text := range notUTF8() {
		u.Want(t, "400 InvalidTag", "PUT /key", "body", "X-Amz-Tagging", "a="+text)
		u.Want(t, "400 MalformedXML", "PUT /source?tagging",
			"<Tagging><TagSet><Tag><Key>a</Key><Value>"+text+"</Value></Tag></TagSet></Tagging>")
	}
	u.Want(t, "400 InvalidTag", "PUT /key", "body", "X-Amz-Tagging", "a=%EF%BF%BF") // XML cannot have U+FFFF
	u.Want(t, "404 NoSuchKey", "GET /key", "")
}

// s3PolicyIsUTF8 is s3TextIsUTF8 for a policy.
func s3PolicyIsUTF8(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)

	for _, text := range notUTF8() {
		u.Want(t, "400 MalformedPolicy", "PUT ?policy", policyOf(b.allow("GetObject", "/"+text, "")))
	}
}

// s3MetadataIsEncoded checks that S3 returns metadata in ASCII, and that a client can send that back, although it is
// longer than the limit.
func s3MetadataIsEncoded(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	putAndGet := func(value string) string {
		u.Want(t, "200", "PUT /key", "body", "X-Amz-Meta-A", value)
		return u.Want(t, "200", "HEAD /key", "").Header.Get("X-Amz-Meta-A")
	}

	for _, text := range []string{"café 猫", strings.Repeat("猫", 680)} {
		encoded := putAndGet(text)
		require.Regexp(t, `^[ -~]+$`, encoded)
		decoded, err := new(mime.WordDecoder).DecodeHeader(encoded)
		require.NoError(t, err)
		require.Equal(t, text, decoded)

		require.Equal(t, encoded, putAndGet(encoded))
		native := s.Send(t, http.MethodHead, suite.ObjectURL(s.API[0], b.Name+"/key"), nil)
		require.Equal(t, text, native.Header.Get("X-Object-Meta-A"))
	}

	for _, unchanged := range []string{
		"a =? b", "=?GBK?B?1tDOxA==?=", "=?UTF-8?Q?=E9?=", "=?UTF-8?Q?=C3=A9=0D=0A?=", "=?UTF-8?Q?_a?=",
	} {
		require.Equal(t, unchanged, putAndGet(unchanged))
	}
}
