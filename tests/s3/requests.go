package s3

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

func requestTests() []suite.Test {
	return []suite.Test{
		{Name: "S3NoObjectLock", Run: s3NoObjectLock},
		{Name: "S3Headers", Run: s3Headers},
		{Name: "S3HeadersInQuery", Run: s3HeadersInQuery},
		{Name: "S3LinkWithNameAndType", Run: s3LinkWithNameAndType},
		{Name: "S3CreateBucketAgain", Run: s3CreateBucketAgain},
		{Name: "S3Unconfigured", Run: s3Unconfigured},
		{Name: "S3OddListings", Run: s3OddListings},
		{Name: "S3DeletesNativeObjects", Run: s3DeletesNativeObjects, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3MetadataRequests", Run: s3MetadataRequests, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3ManyFolders", Run: s3ManyFolders, Needs: suite.OwnStore | suite.Simulated},
	}
}

// s3NoObjectLock asks for locks. If the store accepted them, the client would believe that nobody can delete its object.
func s3NoObjectLock(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /source", "body", "X-Amz-Object-Lock-Legal-Hold", "OFF")
	for name, value := range map[string]string{
		"X-Amz-Object-Lock-Mode": "COMPLIANCE", "X-Amz-Object-Lock-Retain-Until-Date": "2100-01-01T00:00:00Z",
		"X-Amz-Object-Lock-Legal-Hold": "ON",
	} {
		u.Want(t, "400 InvalidRequest", "PUT /key", "body", name, value)
		u.Want(t, "400 InvalidRequest", "PUT /key", "", name, value, "X-Amz-Copy-Source", b.Name+"/source")
		u.Want(t, "400 InvalidRequest", "POST /key?uploads", "", name, value)
		upload, parts := BeginUpload(t, u, "/key", "part")
		u.Want(t, "400 InvalidRequest", "POST "+upload, parts, name, value)
	}
	b.RequireBody(t, "key", "")
}

// s3Headers sends as many headers as Python clients can read, one more, and headers with unusual spaces.
func s3Headers(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0)
	var header []string
	for i := range 71 {
		header = append(header, fmt.Sprint("X-Amz-Meta-", i), "x")
	}
	u.Want(t, "400 MetadataTooLarge", "PUT /key", "body", header...)
	u.Want(t, "200", "PUT /key", "body", header[2:]...)
	require.Less(t, len(u.Want(t, "200", "GET /key", "", "X-Amz-Checksum-Mode", "ENABLED").Header), 100)

	const value = "a\tb\u00a0c"
	u.Want(t, "200", "PUT /key", "body", "X-Amz-Meta-A", value, "Content-Disposition", value)
	got := u.Want(t, "200", "HEAD /key", "").Header
	require.Equal(t, "=?UTF-8?b?YQliwqBj?=", got.Get("X-Amz-Meta-A"), "RFC 2047")
	require.Equal(t, value, got.Get("Content-Disposition"))
}

// s3HeadersInQuery presigns PUTs as the JavaScript SDK does.
func s3HeadersInQuery(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	put := func(query url.Values) string {
		signed, err := b.Clients[0].Presign(t.Context(), http.MethodPut, b.Name, "key", time.Hour, query)
		require.NoError(t, err)
		return outcome(s.SendWith(t, http.MethodPut, signed.String(), http.Header{}, []byte("body")))
	}
	crc := crc32.NewIEEE()
	crc.Write([]byte("body"))
	require.Equal(t, "400 BadDigest", put(url.Values{"x-amz-checksum-crc32": {"AAAAAA=="}}))
	require.Equal(t, "400 InvalidRequest", put(url.Values{"x-amz-object-lock-legal-hold": {"ON"}}))
	require.Equal(t, "400 InvalidArgument", put(url.Values{"x-amz-meta-a": {"b\x00"}}))
	require.Equal(t, "400 InvalidArgument", put(url.Values{"x-amz-chec\u212asum-crc32": {"AAAAAA=="}}), "a Kelvin sign")
	b.RequireBody(t, "key", "")
	require.Equal(t, "200", put(url.Values{"x-amz-checksum-crc32": {"AAAAAA=="}, "x-amz-sdk-checksum-algorithm": {"CRC32"}}))
	require.Equal(t, "200", put(url.Values{
		"x-amz-checksum-crc32": {base64.StdEncoding.EncodeToString(crc.Sum(nil))},
		"x-amz-meta-color":     {"blue"},
	}))
	got := b.Owner(t, 1).Want(t, "200", "HEAD /key", "").Header
	require.Equal(t, "blue", got.Get("X-Amz-Meta-Color"))
}

// s3LinkWithNameAndType uses links of Version 2 with a file name and a type. The type has the signature of the end of
// the name, so a user who chooses the name could turn an image into a web page.
func s3LinkWithNameAndType(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /key", "body", "Content-Type", "image/png")

	const name = "response-content-disposition=inline"
	for query, want := range map[string]string{
		name:                              "200",
		"response-content-type=text/html": "200",
		name + "&response-content-type=image/png": "200",
		name + "&response-content-type=text/html": "403 AccessDenied",
		name + "&versionId=null":                  "403 AccessDenied",
	} {
		expires := fmt.Sprint(time.Now().Add(time.Hour).Unix())
		sum := hmac.New(sha1.New, []byte(u.Secret))
		sum.Write([]byte("GET\n\n\n" + expires + "\n/" + b.Name + "/key?" + query))
		signature := base64.StdEncoding.EncodeToString(sum.Sum(nil))
		credentials := url.Values{"AWSAccessKeyId": {u.Key}, "Expires": {expires}, "Signature": {signature}}

		got := s.SendWith(t, http.MethodGet, u.URL+"/key?"+query+"&"+credentials.Encode(), http.Header{}, nil)
		assert.Equal(t, want, outcome(got), query)
		if got.Status == http.StatusForbidden {
			assert.Contains(t, Field(got, "Message"), "Version 4")
		}
	}
}

// s3CreateBucketAgain checks that a bucket keeps its objects and settings when an account creates it again, as rclone
// does before an upload.
func s3CreateBucketAgain(t *testing.T, s *suite.Store) {
	b := NewVersionedBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /key", "body")

	u.Want(t, "200", "PUT ", "", "X-Amz-Acl", "private")
	u.Want(t, "501 NotImplemented", "PUT ", "", "X-Amz-Acl", "public-read-write")
	u.Want(t, "200", "PUT ", inEurope)
	requireSameBucket(t, b)
}

// s3OthersCreateBucketAgain checks that no account takes over or publishes a bucket by creating it.
func s3OthersCreateBucketAgain(t *testing.T, s *suite.Store) {
	b := NewVersionedBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /key", "body")

	for _, u := range []User{u, addAccount(t, u, cluster.Account{Write: []string{b.Name}})} {
		u.Want(t, "409 BucketAlreadyOwnedByYou", "PUT ", "", "X-Amz-Acl", "public-read")
		u.Want(t, "200", "PUT ", inEurope)
	}
	addAccount(t, u, cluster.Account{Read: []string{b.Name}}).Want(t, "403 AccessDenied", "PUT ", "")
	requireSameBucket(t, b)
}

const inEurope = "<CreateBucketConfiguration><LocationConstraint>eu-west-1</LocationConstraint></CreateBucketConfiguration>"

// requireSameBucket requires that a private bucket still has its object, versioning and owner.
func requireSameBucket(t *testing.T, b *Bucket) {
	u := b.Owner(t, 0)
	b.RequireBody(t, "key", "body")
	require.Equal(t, "Enabled", Field(u.Want(t, "200", "GET ?versioning", ""), "Status"))
	acl := u.Want(t, "200", "GET ?acl", "")
	require.NotContains(t, string(acl.Body), "AllUsers")
	require.Equal(t, u.Key, Field(acl, "ID"))
}

// s3OddListings sends listings that once made an API service loop, panic, or hide an upload.
func s3OddListings(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	var documents strings.Builder
	for i := range 600 {
		fmt.Fprintf(&documents, `{"create":{"_id":"%s/🐈%d_1"}}`+"\n"+`{"name":"%[1]s/🐈%[2]d","version":1}`+"\n", b.Name, i)
	}
	require.NoError(t, s.Bulk(t.Context(), documents.String()))
	u.Want(t, "200", "GET ?marker=%FF", "")
	u.Want(t, "400 InvalidArgument", "GET ?prefix=%FF", "")
	BeginUpload(t, u, "/key")
	require.Equal(t, "key", Field(u.Want(t, "200", "GET ?uploads&delimiter=.", ""), "Key"))
	u.URL = strings.TrimSuffix(u.URL, b.Name)
	u.Want(t, "400 InvalidArgument", "GET ?max-buckets=0", "")
}

// s3Unconfigured asks for settings as tools do before they start. A 501 would stop them.
func s3Unconfigured(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0)
	for setting, code := range map[string]string{
		"cors":       "NoSuchCORSConfiguration",
		"encryption": "ServerSideEncryptionConfigurationNotFoundError", "object-lock": "ObjectLockConfigurationNotFoundError",
	} {
		u.Want(t, "404 "+code, "GET ?"+setting, "")
	}
	u.Want(t, "404 NoSuchKey", "GET /key?acl", "")
	u.Want(t, "200", "PUT /key", "body")
	for _, path := range []string{"?acl", "/key?acl"} {
		got := u.Want(t, "200", "GET "+path, "")
		require.Equal(t, []string{u.Key, "FULL_CONTROL"}, []string{Field(got, "ID"), Field(got, "Permission")})
		require.NotContains(t, string(got.Body), "AllUsers")
	}
}

// s3NoPolicyOrRules asks a new bucket for its policy and its lifecycle rules.
func s3NoPolicyOrRules(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0)
	u.Want(t, "404 NoSuchBucketPolicy", "GET ?policy", "")
	u.Want(t, "404 NoSuchLifecycleConfiguration", "GET ?lifecycle", "")
}

// s3DeletesNativeObjects stores objects natively in a bucket without versioning. An S3 DELETE must free all versions.
func s3DeletesNativeObjects(t *testing.T, s *suite.Store) {
	s = s.Collected(t)
	b := NewBucket(t, s)
	u, bodies := b.Owner(t, 0), [][]byte{suite.NewBody(100), suite.NewBody(100), suite.NewBody(100)}
	s.Put(t, b.Name+"/twice", bodies[0])
	s.Put(t, b.Name+"/twice", bodies[1])
	s.Put(t, b.Name+"/replaced", bodies[2])
	u.Want(t, "200", "PUT /replaced", "body")
	u.Want(t, "204", "DELETE /twice", "")
	u.Want(t, "204", "DELETE /replaced", "")
	u.Want(t, "204", "DELETE ", "")
	for _, body := range bodies {
		s.RequireGone(t, body)
	}
}

// s3ManyFolders lists 150 small folders and a large one. That must take a search for each page, not for each folder,
// and must not read all of the large one.
func s3ManyFolders(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	require.NoError(t, s.Cluster.Maintenance.Stop()) // its requests would be counted
	b := NewBucket(t, s)
	var documents strings.Builder
	keys := map[string]bool{"z": true}
	for i := range 3000 {
		keys[fmt.Sprint("075/", i)], keys[fmt.Sprintf("%03d/%d", i%150, i/150%2)] = true, true
	}
	for key := range keys {
		fmt.Fprintf(&documents, `{"create":{"_id":"%s/%s_1"}}`+"\n"+`{"name":"%[1]s/%[2]s","version":1,"hash":"x"}`+"\n", b.Name, key)
	}
	require.NoError(t, s.Bulk(t.Context(), documents.String()))
	var searches atomic.Int64
	set(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/_search") {
			searches.Add(1)
		}
		return 0, ""
	})
	require.Equal(t, list(keys, "", "/"), pages(t, b.Clients[0], b.Name, "", "/", 1000))

	want := 4 // two pages, each of versions with and without pieces
	if s.Chapter() >= 12 {
		want = 3 // two pages of names, and the document of the only key
	}
	require.EqualValues(t, want, searches.Load())
}
