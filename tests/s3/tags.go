package s3

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

func tagTests() []suite.Test {
	return []suite.Test{
		{Name: "S3CurrentTags", Run: s3CurrentTags},
		{Name: "S3TagsInQuery", Run: s3TagsInQuery},
		{Name: "S3TagsAreUTF8", Run: s3TagsAreUTF8},
		{Name: "S3BucketTags", Run: s3BucketTags},
	}
}

// OneTag is the body of a request that sets the tag a=new.
const OneTag = "<Tagging><TagSet><Tag><Key>a</Key><Value>new</Value></Tag></TagSet></Tagging>"

// s3CurrentTags changes the tags of an object through one API service, and counts and copies them through the other.
func s3CurrentTags(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	first, second := b.Owner(t, 0), b.Owner(t, 1)
	count := func(path string) string {
		return second.Want(t, "200", "HEAD "+path, "").Header.Get("X-Amz-Tagging-Count")
	}
	first.Want(t, "200", "PUT /key", "body", "X-Amz-Tagging", "a=old&b=old")
	require.Equal(t, "2", count("/key"))
	first.Want(t, "200", "PUT /key?tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>new</Value></Tag></TagSet></Tagging>")
	require.Equal(t, "1", count("/key"))
	second.Want(t, "200", "PUT /copy", "", "X-Amz-Copy-Source", b.Name+"/key")
	require.Equal(t, "new", Field(second.Want(t, "200", "GET /copy?tagging", ""), "Value"))
	first.Want(t, "204", "DELETE /key?tagging", "")
	second.Want(t, "200", "PUT /copy", "", "X-Amz-Copy-Source", b.Name+"/key")
	require.Empty(t, count("/key")+count("/copy"))
}

// s3TagsInQuery presigns a PUT with tags as the JavaScript SDK does.
func s3TagsInQuery(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	query := url.Values{"x-amz-tagging": {"a=1&b=2"}}
	link, err := b.Clients[0].Presign(t.Context(), http.MethodPut, b.Name, "key", time.Hour, query)
	require.NoError(t, err)
	require.Equal(t, "200", outcome(s.SendWith(t, http.MethodPut, link.String(), http.Header{}, []byte("body"))))

	got := b.Owner(t, 1).Want(t, "200", "HEAD /key", "")
	require.Equal(t, "2", got.Header.Get("X-Amz-Tagging-Count"))
}

// s3BucketTags tags a bucket through one API service, and reads the tag through the other.
func s3BucketTags(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "HEAD ", "") // now its service has the bucket in its cache

	b.Owner(t, 1).Want(t, "204", "PUT ?tagging", OneTag)
	require.Equal(t, "new", Field(u.Want(t, "200", "GET ?tagging", ""), "Value"))
}
