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

const oneTag = "<Tagging><TagSet><Tag><Key>a</Key><Value>new</Value></Tag></TagSet></Tagging>"

// s3CurrentTags changes the tags of an object through one API service, and counts and copies them through the other.
func s3CurrentTags(t *testing.T, s *suite.Store) {
	b := newBucket(t, s)
	first, second := b.owner(t, 0), b.owner(t, 1)
	count := func(path string) string {
		return second.want(t, "200", "HEAD "+path, "").Header.Get("X-Amz-Tagging-Count")
	}
	first.want(t, "200", "PUT /key", "body", "X-Amz-Tagging", "a=old&b=old")
	require.Equal(t, "2", count("/key"))
	first.want(t, "200", "PUT /key?tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>new</Value></Tag></TagSet></Tagging>")
	require.Equal(t, "1", count("/key"))
	second.want(t, "200", "PUT /copy", "", "X-Amz-Copy-Source", b.name+"/key")
	require.Equal(t, "new", field(second.want(t, "200", "GET /copy?tagging", ""), "Value"))
	first.want(t, "204", "DELETE /key?tagging", "")
	second.want(t, "200", "PUT /copy", "", "X-Amz-Copy-Source", b.name+"/key")
	require.Empty(t, count("/key")+count("/copy"))
}

// s3TagsInQuery presigns a PUT with tags as the JavaScript SDK does.
func s3TagsInQuery(t *testing.T, s *suite.Store) {
	b := newBucket(t, s)
	query := url.Values{"x-amz-tagging": {"a=1&b=2"}}
	link, err := b.clients[0].Presign(t.Context(), http.MethodPut, b.name, "key", time.Hour, query)
	require.NoError(t, err)
	require.Equal(t, "200", outcome(s.SendWith(t, http.MethodPut, link.String(), http.Header{}, []byte("body"))))

	got := b.owner(t, 1).want(t, "200", "HEAD /key", "")
	require.Equal(t, "2", got.Header.Get("X-Amz-Tagging-Count"))
}

// s3BucketTags tags a bucket through one API service, and reads the tag through the other.
func s3BucketTags(t *testing.T, s *suite.Store) {
	b := newBucket(t, s)
	u := b.owner(t, 0)
	u.want(t, "200", "HEAD ", "") // now its service has the bucket in its cache

	b.owner(t, 1).want(t, "204", "PUT ?tagging", oneTag)
	require.Equal(t, "new", field(u.want(t, "200", "GET ?tagging", ""), "Value"))
}
