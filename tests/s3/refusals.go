package s3

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

func refusalTests() []suite.Test {
	return []suite.Test{
		{Name: "S3UnknownInputs", Run: s3UnknownInputs},
		{Name: "S3ForeignOperations", Run: s3ForeignOperations},
		{Name: "S3Labels", Run: s3Labels},
		{Name: "S3ChecksumOfXML", Run: s3ChecksumOfXML},
		{Name: "S3BucketInHost", Run: s3BucketInHost, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3ContainerHosts", Run: s3ContainerHosts},
		{Name: "S3AnyHost", Run: s3AnyHost, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3Health", Run: s3Health, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3TextIsUTF8", Run: s3TextIsUTF8},
		{Name: "S3MetadataIsEncoded", Run: s3MetadataIsEncoded},
		{Name: "S3ObjectACLs", Run: s3ObjectACLs},
		{Name: "S3ConditionalDeletes", Run: s3ConditionalDeletes},
		{Name: "S3DateConditions", Run: s3DateConditions},
		{Name: "S3ConditionOfUpload", Run: s3ConditionOfUpload},
		{Name: "S3RepeatedConditions", Run: s3RepeatedConditions},
		{Name: "S3SplitHeader", Run: s3SplitHeader},
		{Name: "S3MarkerIsDeleted", Run: s3MarkerIsDeleted},
	}
}

const deleteKey = "<Delete><Object><Key>key</Key></Object></Delete>"

// completionXML returns the body that completes an upload of one part.
func completionXML(etag string) string {
	part := "<Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part>"
	return "<CompleteMultipartUpload>" + part + "</CompleteMultipartUpload>"
}

// s3UnknownInputs sends requests that differ from a PUT or DELETE only by what the store does not know.
func s3UnknownInputs(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /key?x-id=PutObject", "body", "X-Amz-User-Agent", "sdk", "Amz-Sdk-Request", "attempt=1")
	u.Want(t, "200", "PUT /other", "other", "X-Amz-Grant-Read", "", "X-Amz-Website-Redirect-Location", "")
	u.Want(t, "200", "POST /other?uploads", "", "X-Amz-Metadata-Directive", "COPY") // s3cmd
	// Each has the request, its body, and headers.
	for _, request := range [][]string{
		{"PUT /key?annotation&annotationName=a", "note"}, {"DELETE /key?annotation", ""}, {"GET /key?annotation", ""},
		{"PUT /key?invented", ""}, {"DELETE /key?versionid=7", ""}, {"PUT /key?versionId=null", ""},
		{"DELETE ?invented", ""}, {"GET ?invented", ""}, {"POST /key?invented", ""}, {"PUT /key?tagging&acl", ""},
		{"PUT /key", "", "X-Amz-Rename-Source", "other"}, {"PUT /key", "more", "X-Amz-Write-Offset-Bytes", "4"},
		{"DELETE /key", "", "X-Amz-Mfa", "1 2"}, {"GET /key", "", "X-Amz-Invented", "1"},
		{"PUT /key", "", "X-Amz-Copy-Source-Range", "bytes=0-1"},
		{"PUT /key", "", "X-Amz-Copy-Source", b.Name + "/other", "X-Amz-Copy-Source-Range", "bytes=0-1"},
		{"PUT /key", "", "X-Amz-Copy-Source", b.Name + "/other?partNumber=1"},
		{"POST ?delete", deleteKey, "If-Match", "*"}, {"DELETE /key?tagging", "", "If-Match", `"0"`},
		{"POST ?delete", "<Delete><Object><Key>key</Key><Size>7</Size></Object></Delete>"},
		{"PUT /key?tagging", "<Tagging><TagSet><tag/></TagSet></Tagging>"},
		{"PUT ?versioning", versioningXML("<Status>Enabled</Status><MfaDelete>Enabled</MfaDelete>")},
		{"PUT ?versioning", versioningXML("<Status>Enabled</Status><ExcludeFolders>true</ExcludeFolders>")},
	} {
		u.Want(t, "501 NotImplemented", request[0], request[1], request[2:]...)
	}
	u.Want(t, "400 InvalidArgument", "PUT /key", "", "X-Amz-Copy-Source", "")
	u.Want(t, "400 InvalidArgument", "DELETE /key?versionId=", "")
	u.Want(t, "400 InvalidRequest", "PUT /key", "b", "Content-Range", "bytes 0-0/4")
	require.Empty(t, Field(u.Want(t, "200", "GET ?versioning", ""), "Status"))
	require.Equal(t, "body", string(u.Want(t, "200", "GET /key?v=2&utm_source=mail", "").Body))
	u.Want(t, "200", "HEAD /key?v=2", "")
}

// s3ForeignOperations asks for operations of other stores, whose parameters have values like labels.
// If a listener for events gets a 200, it asks again at once, and forever.
func s3ForeignOperations(t *testing.T, s *suite.Store) {
	const events = "events=s3%3AObjectCreated%3A%2A"

	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /key", "body")
	root := u
	root.URL = strings.TrimSuffix(u.URL, b.Name)

	for _, query := range []string{
		events + "&suffix=.jpg",
		events + "&events=s3%3AObjectRemoved%3A%2A&ping=10&prefix=a&suffix=b",
		events + "&list-type=2",
		events + "&versions",
		"replication-metrics=2",
		"Action=ListTopics&Version=2010-03-31",
	} {
		u.Want(t, "501 NotImplemented", "GET ?"+query, "")
		root.Want(t, "501 NotImplemented", "GET ?"+query, "")
	}
	u.Want(t, "501 NotImplemented", "GET /key?lambdaArn=redact", "")

	u.Want(t, "200", "GET /key?events=click", "") // in a link, it is a label
}

// s3Labels adds parameters that mean nothing to S3, as Apache libcloud does.
func s3Labels(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)

	u.Want(t, "200", "PUT /key?x-purpose=snapshot", "body")
	u.Want(t, "501 NotImplemented", "DELETE /key?x-amz-invented=1", "")
	require.Equal(t, "key", Field(u.Want(t, "200", "GET ?Version=2006-03-01", ""), "Key"))

	u.Want(t, "204", "DELETE /key?Version=2006-03-01", "")
	b.RequireBody(t, "key", "")
}

// s3ChecksumOfXML sends a DeleteObjects whose body does not have the checksum that current SDKs send instead of an MD5.
func s3ChecksumOfXML(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /key", "body")
	u.Want(t, "400 BadDigest", "POST ?delete", deleteKey, "X-Amz-Checksum-Crc32", "AAAAAA==")
	b.RequireBody(t, "key", "body")
}

// s3BucketInHost puts a key that begins with the name of another bucket. It must not land there.
func s3BucketInHost(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "S3_DOMAIN=example.com, S3.example.com") })
	images := NewBucket(t, s)
	u, key := images.Owner(t, 0), "/"+images.Name+"/logo.png"
	u.URL = strings.TrimSuffix(u.URL, "/"+images.Name)
	send := func(method, host, path, body string) suite.Answer {
		r, err := http.NewRequest(method, u.URL+path, strings.NewReader(body))
		require.NoError(t, err)
		r.Host = host
		r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
		return answerTo(s, signer.SignV4(*r, u.Key, u.Secret, "", "us-east-1"))
	}
	require.Equal(t, "200", outcome(send("PUT", "my.site.example.com", "/", "")))
	require.Equal(t, "200", outcome(send("PUT", "my.site.example.com", key, "logo")))
	for _, host := range []string{"my.site.s3.example.com:9000", "my.site.localhost", "My.Site.Example.com."} {
		require.Equal(t, "logo", string(send("GET", host, key, "").Body), host)
		require.Equal(t, key[1:], Field(send("GET", host, "/?list-type=2", ""), "Key"), host)
	}
	pathHosts := []string{"example.com", "s3.example.com:9000", "store", "192.0.2.1:9000", "[::ffff:192.0.2.1]"}
	for _, host := range pathHosts {
		require.Equal(t, "logo", string(send("GET", host, "/my.site"+key, "").Body), host)
	}
	for _, host := range []string{"my.site.example.org", "badexample.com", "site.store", ".example.com"} {
		got := send("PUT", host, key, "lost")
		require.Equal(t, "400 InvalidRequest", outcome(got), host)
		require.Contains(t, string(got.Body), "S3_DOMAIN")
	}
	images.RequireBody(t, "logo.png", "")

	r := u.request(t.Context(), http.MethodGet, "/my.site"+key, nil)
	r.Header = http.Header{}
	r = signer.PreSignV2(*r, u.Key, u.Secret, 600, false)
	require.Equal(t, "logo", string(answerTo(s, r).Body))
	r.Host, r.URL.Path = "my.site.example.com", key
	require.Equal(t, "logo", string(answerTo(s, r).Body), "Version 2 signs /BUCKET/KEY in both forms")
	r.Host = images.Name + ".example.com"
	require.Equal(t, "403 SignatureDoesNotMatch", outcome(answerTo(s, r)))
}

// s3ObjectACLs checks that an object is stored only if its bucket gives it the ACL that the client asks for.
func s3ObjectACLs(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	requireObjectACLs(t, b, "private")

	u.URL += "2"
	u.Want(t, "501 NotImplemented", "PUT ", "", "X-Amz-Acl", "public-read-write")
	u.Want(t, "404", "HEAD ", "")
}

// s3PublicObjectACLs is s3ObjectACLs for a public bucket.
func s3PublicObjectACLs(t *testing.T, s *suite.Store) {
	requireObjectACLs(t, NewBucket(t, s), "public-read")
}

// requireObjectACLs gives a bucket an ACL, and asks for each ACL of an object in each way.
func requireObjectACLs(t *testing.T, b *Bucket, ofBucket string) {
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /source", "body")
	u.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", ofBucket)

	const everybody = `uri="http://acs.amazonaws.com/groups/global/AllUsers"`
	for header, fits := range map[[2]string]bool{
		{"X-Amz-Acl", "private"}: ofBucket == "private", {"X-Amz-Acl", "public-read"}: ofBucket != "private",
		{"X-Amz-Acl", "bucket-owner-full-control"}: true, {"X-Amz-Acl", "authenticated-read"}: false,
		{"X-Amz-Grant-Read", everybody}: ofBucket != "private", {"X-Amz-Grant-Read", "id=bob"}: false,
		{"X-Amz-Grant-Full-Control", "id=" + u.Key}: ofBucket == "private",
		{"X-Amz-Grant-Write-Acp", everybody}:        false,
	} {
		want, key := "501 NotImplemented", "/refused"
		if fits {
			want, key = "200", "/key"
		}
		u.Want(t, want, "PUT "+key, "body", header[:]...)
		u.Want(t, want, "PUT "+key, "", header[0], header[1], "X-Amz-Copy-Source", b.Name+"/source")
		u.Want(t, want, "POST "+key+"?uploads", "", header[:]...)
		u.Want(t, want, "PUT /source?acl", "", header[:]...)
	}
	b.RequireBody(t, "refused", "")
}

// s3ConditionalDeletes deletes objects and versions with the ETag of other content. They must stay.
func s3ConditionalDeletes(t *testing.T, s *suite.Store) {
	for _, b := range []*Bucket{NewBucket(t, s), NewVersionedBucket(t, s)} {
		u := b.Owner(t, 0)
		etag := u.Want(t, "200", "PUT /key", "body").Header.Get("ETag")
		version := ListVersions(t, b.Clients[0], b.Name)[0]
		deleteIf := func(want, etag, id string) {
			u.Want(t, want, "POST ?delete", fmt.Sprintf(
				"<Delete><Object><Key>key</Key><VersionId>%s</VersionId><ETag>%s</ETag></Object></Delete>", id, etag))
		}
		deleteIf("200 PreconditionFailed", "other", "")
		deleteIf("200 PreconditionFailed", "", "")
		deleteIf("200 PreconditionFailed", "other", version)
		u.Want(t, "412 PreconditionFailed", "DELETE /key?versionId="+version, "", "If-Match", "other")
		b.RequireBody(t, "key", "body")
		deleteIf("200", strings.Trim(etag, `"`), "")
		b.RequireBody(t, "key", "")
		if version != "null" { // the condition is about that version, not about the newest
			u.Want(t, "204", "DELETE /key?versionId="+version, "", "If-Match", etag)
			u.Want(t, "404 NoSuchVersion", "GET /key?versionId="+version, "")
		}
	}
}

// s3DateConditions sends conditions with a date, also for an object that was stored natively.
func s3DateConditions(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	s.Put(t, b.Name+"/native", []byte("body"))
	u.Want(t, "200", "PUT /s3", "body")
	const past = "Mon, 02 Jan 2006 15:04:05 GMT"
	for _, key := range []string{"/native", "/s3"} {
		for _, method := range []string{"GET", "PUT", "DELETE"} {
			u.Want(t, "412 PreconditionFailed", method+" "+key, "", "If-Unmodified-Since", past)
		}
		u.Want(t, "412 PreconditionFailed", "PUT /copy", "",
			"X-Amz-Copy-Source", b.Name+key, "X-Amz-Copy-Source-If-None-Match", "*")
		u.Want(t, "400 InvalidRequest", "DELETE "+key, "", "If-Unmodified-Since", "2006-01-02")
		native := s.API[0] + "/objects/" + url.PathEscape(b.Name+key)
		suite.RequireError(t, http.StatusPreconditionFailed,
			s.SendWith(t, http.MethodDelete, native, http.Header{"If-Unmodified-Since": {past}}, nil))
		modified := u.Want(t, "200", "HEAD "+key, "").Header.Get("Last-Modified")
		u.Want(t, "304", "GET "+key, "", "If-Modified-Since", modified)
		require.Equal(t, "body", string(u.Want(t, "200", "GET "+key, "", "If-Unmodified-Since", modified).Body))
	}
}

// s3ConditionOfUpload sends a condition only when the upload begins, as minio-go does. It must still hold at the end.
func s3ConditionOfUpload(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	var completions [2][2]string
	for i := range completions {
		upload := "/key?uploadId=" + Field(u.Want(t, "200", "POST /key?uploads", "", "If-None-Match", "*"), "UploadId")
		etag := u.Want(t, "200", "PUT "+upload+"&partNumber=1", fmt.Sprint(i)).Header.Get("ETag")
		list := completionXML(etag)
		completions[i] = [2]string{"POST " + upload, list}
	}
	u.Want(t, "200", completions[0][0], completions[0][1])
	u.Want(t, "412 PreconditionFailed", completions[1][0], completions[1][1])
	u.Want(t, "412 PreconditionFailed", "POST /key?uploads", "", "If-None-Match", "*")
	got := u.Want(t, "200", "GET /key", "")
	require.Equal(t, "0", string(got.Body))
	require.Empty(t, got.Header.Get("If-None-Match"))
}

// s3RepeatedConditions sends a condition with each request of an upload, as the CRT client does. It
// no longer holds, but only the completion may fail.
func s3RepeatedConditions(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /key", "body")

	for name, value := range map[string]string{"If-Match": `"other"`, "If-None-Match": "*"} {
		upload := "/key?uploadId=" + Field(u.Want(t, "200", "POST /key?uploads", ""), "UploadId")
		etag := u.Want(t, "200", "PUT "+upload+"&partNumber=1", "part", name, value).Header.Get("ETag")
		u.Want(t, "200", "PUT "+upload+"&partNumber=2", "", name, value, "X-Amz-Copy-Source", b.Name+"/key")
		u.Want(t, "200", "GET "+upload, "", name, value)

		list := completionXML(etag)
		u.Want(t, "412 PreconditionFailed", "POST "+upload, list, name, value)
		u.Want(t, "204", "DELETE "+upload, "", name, value)
	}
	b.RequireBody(t, "key", "body")
}

// s3SplitHeader splits a signed header at its comma. The signature still matches, so the request
// must still mean the same.
func s3SplitHeader(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /a", "secret")
	u.Want(t, "200", "PUT /a,b", "shared")

	newCopy := func() http.Request {
		r := u.request(t.Context(), http.MethodPut, "/copy", nil)
		r.Header = http.Header{"X-Amz-Copy-Source": {b.Name + "/a,b"}}
		return *r
	}
	for _, r := range []*http.Request{
		signer.PreSignV4(newCopy(), u.Key, u.Secret, "", "us-east-1", 600),
		signer.PreSignV2(newCopy(), u.Key, u.Secret, 600, false),
	} {
		r.Header["X-Amz-Copy-Source"] = []string{b.Name + "/a", "b"}
		require.Equal(t, "200", outcome(answerTo(s, r)))
		b.RequireBody(t, "copy", "shared")
	}
}

// s3MarkerIsDeleted deletes the last version of each page before it asks for the next. No version may be skipped.
func s3MarkerIsDeleted(t *testing.T, s *suite.Store) {
	b := NewVersionedBucket(t, s)
	u := b.Owner(t, 0)
	for _, status := range []string{"Enabled", "Enabled", "Enabled", "Suspended", "Enabled"} {
		u.Want(t, "200", "PUT ?versioning", versioningXML("<Status>"+status+"</Status>"))
		u.Want(t, "200", "PUT /key", status)
	}
	var listed []string
	for after := ""; ; {
		var page struct {
			IsTruncated         bool
			NextVersionIdMarker string
			IDs                 []string `xml:"Version>VersionId"`
		}
		require.NoError(t, xml.Unmarshal(u.Want(t, "200", "GET ?versions&max-keys=2"+after, "").Body, &page))
		if listed = append(listed, page.IDs...); !page.IsTruncated {
			break
		}
		u.Want(t, "204", "DELETE /key?versionId="+page.IDs[1], "")
		after = "&key-marker=key&version-id-marker=" + page.NextVersionIdMarker
	}
	require.Equal(t, []string{"5", "null", "3", "2", "1"}, NumbersOf(listed))
	require.Equal(t, listed[0],
		Field(u.Want(t, "200", "GET ?versions&key-marker=key&version-id-marker=null", ""), "VersionId"))
	u.Want(t, "400 InvalidArgument", "GET ?versions&key-marker=key&version-id-marker=x", "")
}
