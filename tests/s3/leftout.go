package s3

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// leftOutTests check how chapters 10 and 11 refuse the parts of S3 that only chapter 12 has.
func leftOutTests() []suite.Test {
	return []suite.Test{
		{Name: "S3LeftOutRequests", Run: s3LeftOutRequests},
		{Name: "S3LeftOutSettings", Run: s3LeftOutSettings, Needs: suite.OwnStore},
		{Name: "S3NeedsRootKey", Run: s3NeedsRootKey, Needs: suite.Exclusive},
		{Name: "S3NoTags", Run: s3NoTags},
	}
}

// s3LeftOutRequests asks for each feature of chapter 12. If the store ignored a part of such a
// request, the client would rely on a tag, a rule or a permission that does not exist.
func s3LeftOutRequests(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /key", "body")
	requireRefusal := func(u User, request, body string, header ...string) {
		t.Helper()
		got := u.Want(t, "501 NotImplemented", request, body, header...)
		require.Contains(t, Field(got, "Message"), "chapter 12", "%s %v", request, header)
	}

	policy := policyOf(b.allow("GetObject", "/*", ""))
	for setting, body := range map[string]string{"?policy": policy, "?lifecycle": expiry, "?tagging": OneTag} {
		requireRefusal(u, "PUT "+setting, body)
		requireRefusal(u, "GET "+setting, "")
		requireRefusal(u, "GET "+setting+"=1&Version=2006-03-01", "")
		requireRefusal(u, "DELETE "+setting, "")
	}
	requireRefusal(u, "PUT /key?tagging", OneTag)
	requireRefusal(u, "DELETE /key?tagging", "")
	requireRefusal(u, "PUT /key?x-amz-tagging=a%3Db", "replaced")
	requireRefusal(u, "GET /key?attributes", "", "X-Amz-Object-Attributes", "ETag")

	public := []string{"X-Amz-Acl", "public-read"}
	granted := []string{"X-Amz-Grant-Read", `uri="http://acs.amazonaws.com/groups/global/AllUsers"`}
	tagged := []string{"X-Amz-Tagging", "a=b"}
	for _, header := range [][]string{public, granted, tagged} {
		requireRefusal(u, "PUT /key", "replaced", header...)
		requireRefusal(u, "POST /key?uploads", "", header...)
		requireRefusal(u, "PUT /copy", "", header[0], header[1],
			"X-Amz-Copy-Source", b.Name+"/key", "X-Amz-Tagging-Directive", "REPLACE")
	}

	inNewBucket := u.In(b.Name + "-new")
	for _, header := range [][]string{public, granted} {
		requireRefusal(u, "PUT ?acl", "", header...)
		requireRefusal(u, "PUT /key?acl", "", header...)
		requireRefusal(inNewBucket, "PUT ", "", header...)
	}

	nobody := User{Store: s, URL: u.URL}
	form := u.newForm("").encode("body")
	requireRefusal(nobody, "POST ", form, "Content-Type", "multipart/form-data; boundary="+boundary)

	b.RequireBody(t, "key", "body")
	require.Equal(t, []string{"key"}, pages(t, b.Clients[0], b.Name, "", "", 10))
	require.Empty(t, Field(u.Want(t, "200", "GET ?uploads", ""), "Key"))
	inNewBucket.Want(t, "404", "HEAD ", "")
	nobody.Want(t, "403 AccessDenied", "GET /key", "")
}

// s3LeftOutSettings starts services with settings of chapter 12. They must not run as if these
// had an effect.
func s3LeftOutSettings(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	api := s.Cluster.API[0]
	api.Kill() // frees its addresses

	for setting, p := range map[string]*cluster.Process{
		"ACCOUNTS_KEY=" + cluster.AccountsKey: api,
		"S3_ACCOUNTS=accounts.json":           api,
		"LIFECYCLE_DAY=1s":                    s.Cluster.Maintenance,
	} {
		name, _, _ := strings.Cut(setting, "=")
		require.Regexp(t, name+".*chapter 12", failedStart(t, p.Second(p.Address), setting))
	}
}

// s3NeedsRootKey checks that a forgotten root key does not open the store to everybody.
func s3NeedsRootKey(t *testing.T, s *suite.Store) {
	api := s.Cluster.API[0]
	api.Kill() // frees its addresses

	out := failedStart(t, api.Second(api.Address), "S3_ROOT_KEY=", "S3_ROOT_SECRET=")
	require.Contains(t, out, "S3_ROOT_KEY")
}

// s3NoTags asks for the tags of an object, as the AWS CLI does before it copies a large one.
func s3NoTags(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "404 NoSuchKey", "GET /key?tagging", "")
	u.Want(t, "200", "PUT /key", "body")

	got := string(u.Want(t, "200", "GET /key?tagging", "").Body)
	require.Contains(t, got, "<TagSet")
	require.NotContains(t, got, "<Tag>")
}
