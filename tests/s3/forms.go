package s3

import (
	"bytes"
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"maps"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

func formTests() []suite.Test {
	return []suite.Test{
		{Name: "S3Form", Run: s3Form},
		{Name: "S3FormSizes", Run: s3FormSizes},
		{Name: "S3FormMisused", Run: s3FormMisused},
		{Name: "S3FormMalformed", Run: s3FormMalformed},
		{Name: "S3FormIsUTF8", Run: s3FormIsUTF8},
		{Name: "S3FormPauses", Run: s3FormPauses, Needs: suite.Exclusive | suite.Simulated},
	}
}

// fields are those of an HTML form, without its file.
type fields map[string]string

// with returns a copy with one more field, or another value.
func (f fields) with(name, value string) fields {
	f = maps.Clone(f)
	f[name] = value
	return f
}

func (u User) formPolicy(expires time.Time, conditions string) string {
	return base64.StdEncoding.EncodeToString(fmt.Appendf(nil,
		`{"expiration": %q, "conditions": [{"bucket": %q}, ["starts-with", "$key", "in/"] %s]}`,
		expires.UTC().Format(time.RFC3339), u.URL[strings.LastIndex(u.URL, "/")+1:], conditions))
}

// signForm returns a form for the folder in/. More conditions begin with a comma.
func (u User) signForm(signed, expires time.Time, conditions string) fields {
	signed = signed.UTC()
	credential := signer.GetCredential(u.Key, "us-east-1", signed, "s3")
	policy := u.formPolicy(expires,
		fmt.Sprintf(`, {"x-amz-algorithm": "AWS4-HMAC-SHA256"}, {"x-amz-credential": %q} %s`, credential, conditions))
	return fields{
		"key": "in/${filename}", "policy": policy, "x-amz-algorithm": "AWS4-HMAC-SHA256", "x-amz-credential": credential,
		"x-amz-signature": signer.PostPresignSignatureV4(policy, signed, u.Secret, "us-east-1"),
	}
}

// newForm returns a form that is valid for an hour.
func (u User) newForm(conditions string) fields {
	return u.signForm(time.Now(), time.Now().Add(time.Hour), conditions)
}

func (u User) signFormV2(lifetime time.Duration) fields {
	policy, sum := u.formPolicy(time.Now().Add(lifetime), ""), hmac.New(sha1.New, []byte(u.Secret))
	sum.Write([]byte(policy))
	return fields{
		"key": "in/${filename}", "policy": policy, "AWSAccessKeyId": u.Key,
		"signature": base64.StdEncoding.EncodeToString(sum.Sum(nil)),
	}
}

const boundary = "------boundary"

// encode returns the body that a browser sends. The file is called "file", and a button follows it.
func (f fields) encode(file string) string {
	var body bytes.Buffer // never fails
	w := multipart.NewWriter(&body)
	_ = w.SetBoundary(boundary)
	for name, value := range f {
		_ = w.WriteField(name, value)
	}
	part, _ := w.CreateFormFile("file", "file")
	_, _ = part.Write([]byte(file))
	_ = w.WriteField("submit", "Upload")
	_ = w.Close()
	return body.String()
}

// post sends the body of a form, without a signature in the headers.
func (u User) post(t *testing.T, want, body string, header ...string) suite.Answer {
	t.Helper()
	u.Key, u.Secret = "", ""
	return u.Want(t, want, "POST ", body, append(header, "Content-Type", "multipart/form-data; boundary="+boundary)...)
}

// s3Form uploads files with both kinds of signatures, with metadata, and with each kind of response.
func s3Form(t *testing.T, s *suite.Store) {
	b := NewVersionedBucket(t, s)
	u := b.Owner(t, 0)
	got := u.post(t, "204", u.signFormV2(7*24*time.Hour).encode("old"), "X-Forwarded-Proto", "https")
	require.Regexp(t, "^https://[^/]+/"+b.Name+"/in/file$", got.Header.Get("Location"))
	b.RequireBody(t, "in/file", "old")

	form := u.newForm(`, ["starts-with", "$Content-Type", "image/"], ["eq", "$x-amz-meta-from", "file"],
		["starts-with", "$success_action_status", ""], ["starts-with", "$tagging", ""], ["eq", "$Content-MD5", ""]`)
	form["Content-MD5"] = ""
	form["content-type"], form["X-Amz-Meta-From"], form["x-ignore-a[b]"] = "image/png", "${filename}", "a\nb"
	form["tagging"] = "<Tagging>\n<TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
	u.post(t, "200", form.with("success_action_status", "200").encode(""))
	got = u.post(t, "201", form.with("success_action_status", "201").encode("new"),
		"X-Amz-Meta-Unsigned", "1", "Content-Disposition", "unsigned")
	require.Equal(t, []string{"in/file", "3"}, []string{Field(got, "Key"), NumberOf(IDOf(got))})
	b.RequireBody(t, "in/file", "new")
	stored := u.Want(t, "200", "HEAD /in/file", "").Header
	for name, want := range map[string]string{
		"Content-Type": "image/png", "X-Amz-Meta-From": "file", "X-Amz-Tagging-Count": "1",
		"X-Amz-Meta-Unsigned": "", "Content-Disposition": "",
	} {
		require.Equal(t, want, stored.Get(name), name)
	}

	const next = "https://app.example/done?id=7"
	form = u.newForm(`, {"success_action_redirect": "`+next+`"}`).with("success_action_redirect", next)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, u.URL, strings.NewReader(form.encode("x")))
	require.NoError(t, err)
	r.Header.Set("Content-Type", "multipart/form-data; boundary="+boundary)
	response, err := s.HTTP.Transport.RoundTrip(r) // does not follow the redirect
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusSeeOther, response.StatusCode)
	require.Equal(t, fmt.Sprintf("%s&bucket=%s&key=in%%2Ffile&etag=%%22%x%%22", next, b.Name, md5.Sum([]byte("x"))),
		response.Header.Get("Location"))
}

// s3FormSizes sends files at the limits of their policies, and one byte beyond. The store learns the size only at the
// end of a file, when it may have stored pieces. They must not become a version.
func s3FormSizes(t *testing.T, s *suite.Store) {
	for _, size := range []int{1, 100_000, 2 << 20, 8 << 20, 9 << 20}[:suite.Size(3, 5)] {
		b := NewBucket(t, s)
		u, file := b.Owner(t, 0), string(suite.NewBody(size))
		form := u.newForm(fmt.Sprintf(`, ["content-length-range", %d, "%[1]d"]`, size))
		u.post(t, "400 EntityTooLarge", form.encode(file+"x"))
		u.post(t, "400 EntityTooSmall", form.encode(file[1:]))
		u.post(t, "400 BadDigest", form.with("x-amz-checksum-crc32", "AAAAAA==").encode(file))
		cut := u.newForm("").encode(file)
		u.post(t, "400 MalformedPOSTRequest", cut[:strings.LastIndex(cut, file+"\r\n--")+size])
		require.Empty(t, Field(u.Want(t, "200", "GET ?versions", ""), "Key"), "a refused file of %d bytes is stored", size)
		got := u.post(t, "204", form.encode(file))
		require.Equal(t, fmt.Sprintf(`"%x"`, md5.Sum([]byte(file))), got.Header.Get("ETag"))
		s.RequireObject(t, b.Name+"/in/file", []byte(file))
	}
}

// s3FormMisused changes signed forms as a visitor could. None of them may store anything.
func s3FormMisused(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u, now, week := b.Owner(t, 0), time.Now(), 7*24*time.Hour
	image := u.newForm(`, ["starts-with", "$Content-Type", "image/"]`).with("Content-Type", "image/png")
	reader := addAccount(t, u, cluster.Account{Read: []string{b.Name}})
	for what, form := range map[string]fields{
		"a key outside the prefix":  image.with("key", "out/file"),
		"another type":              image.with("Content-Type", "text/html"),
		"a second type":             image.with("Content-Type", "image/png,text/html"),
		"one more field":            image.with("Content-Disposition", "inline"),
		"a redirect":                image.with("success_action_redirect", "https://evil.example"),
		"a missing field":           u.newForm(`, {"acl": "private"}`),
		"an expired policy":         u.signForm(now, now.Add(-time.Minute), ""),
		"the key of an earlier day": u.signForm(now.Add(-2*week), now.Add(time.Hour), ""),
		"version 2 for two weeks":   u.signFormV2(2 * week),
		"version 2, expired":        u.signFormV2(-time.Minute),
		"an account that reads":     reader.newForm(""),
		"no policy":                 {"key": "in/file"},
	} {
		t.Log(what)
		u.post(t, "403 AccessDenied", form.encode("body"))
	}
	other := u.formPolicy(now.Add(time.Minute), "")
	u.post(t, "403 SignatureDoesNotMatch", image.with("policy", other).encode("body"))
	u.post(t, "403 SignatureDoesNotMatch", u.signFormV2(time.Hour).with("policy", other).encode("body"))
	u.post(t, "403 InvalidAccessKeyId", u.signFormV2(time.Hour).with("AWSAccessKeyId", "nobody").encode("body"))
	u.post(t, "400 InvalidArgument", image.with("Key", "out/file").encode("body"))
	NewBucket(t, s).Owner(t, 0).post(t, "403 AccessDenied", image.with("bucket", b.Name).encode("body"))
	for name, value := range map[string]string{"acl": "public-read", "x-amz-server-side-encryption": "AES256"} {
		u.post(t, "501 NotImplemented", u.newForm(fmt.Sprintf(", {%q: %q}", name, value)).with(name, value).encode("body"))
	}
	require.Empty(t, Field(u.Want(t, "200", "GET ?versions", ""), "Key"))
	u.post(t, "204", image.encode("body"))
}

// s3FormMalformed sends forms and policies that the store must not guess about.
func s3FormMalformed(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0)
	form := u.newForm("")
	for _, body := range []string{
		"", "key=in/file", form.with("x-ignore-me", strings.Repeat("x", 30<<10)).encode("body"),
		strings.Replace(form.encode("body"), `name="submit"`, `name="file"`, 1),
		strings.Replace(form.encode("body"), ` name="file"`, ` name="photo"`, 1),
	} {
		u.post(t, "400 MalformedPOSTRequest", body)
	}
	for _, condition := range []string{
		`{}`, `7`, `["ends-with", "$key", "x"]`, `["eq", "key", "x"]`, `["content-length-range", 1]`,
		`["content-length-range", -1, 9]`,
	} {
		u.post(t, "400 InvalidPolicyDocument", u.newForm(", "+condition).encode("body"))
	}
	u.post(t, "400 InvalidURI", form.with("key", "in/\xff").encode("body"))
	u.post(t, "400 InvalidArgument", u.newForm(`, ["starts-with", "$x-amz-meta-a", ""]`).with("x-amz-meta-a", "b\r\nc: d").encode(""))
	require.Empty(t, Field(u.Want(t, "200", "GET ?versions", ""), "Key"))
}
