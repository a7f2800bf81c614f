package s3

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

func bucketTests() []suite.Test {
	return []suite.Test{
		{Name: "S3BucketLikeAddress", Run: s3BucketLikeAddress},
		{Name: "S3ManyBuckets", Run: s3ManyBuckets, Needs: suite.OwnStore | suite.Simulated},
	}
}

func operatorTests() []suite.Test {
	return []suite.Test{
		{Name: "InitialBuckets", Run: initialBuckets, Needs: suite.OwnStore | suite.Simulated},
		{Name: "UsageCountsUploads", Run: usageCountsUploads, Needs: suite.OwnStore | suite.Simulated},
	}
}

// In returns the same user for another bucket, or for the whole store if that is "".
func (u User) In(bucket string) User {
	u.URL = u.URL[:strings.LastIndex(u.URL, "/")+1] + bucket
	return u
}

// s3BucketLikeAddress asks for a bucket that clients would refuse to use.
func s3BucketLikeAddress(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0).In("192.168.5.4")
	u.Want(t, "400 InvalidBucketName", "PUT ", "")
}

// FillBuckets adds buckets with the longest names to the document, until the store has count.
func FillBuckets(t *testing.T, s *suite.Store, count int) {
	var document struct {
		Source map[string]map[string]any `json:"_source"`
	}
	got := s.Send(t, http.MethodGet, s.IndexURL()+"/_doc/buckets", nil)
	require.NoError(t, json.Unmarshal(got.Body, &document))

	all := document.Source["buckets"]
	for len(all) < count {
		name := fmt.Sprintf("%063d", len(all))
		all[name] = map[string]any{"ID": suite.NewName(), "Created": time.Now(), "Owner": "other"}
	}

	source, err := json.Marshal(document.Source)
	require.NoError(t, err)
	require.NoError(t, s.Bulk(t.Context(), `{"index":{"_id":"buckets"}}`+"\n"+string(source)+"\n"))
}

// putConcurrently sends a PUT without a body for each user, and counts the outcomes.
func putConcurrently(t *testing.T, path string, users ...User) map[string]int {
	outcomes := make([]string, len(users))
	var group sync.WaitGroup
	for i, u := range users {
		group.Go(func() {
			got, err := u.Do(t.Context(), http.MethodPut, path, "")
			assert.NoError(t, err)
			outcomes[i] = outcome(got)
		})
	}
	group.Wait()

	counts := map[string]int{}
	for _, result := range outcomes {
		counts[result]++
	}
	return counts
}

// s3ManyBuckets lets two API services race for the last of 10,000 buckets. After that, requests
// must not fetch all buckets, except once after a change.
func s3ManyBuckets(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	require.NoError(t, s.Cluster.Maintenance.Stop()) // its requests would be counted
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	other := b.Owner(t, 1)

	FillBuckets(t, s, 9_997)
	outcomes := putConcurrently(t, "", u.In("one"), u.In("two"), other.In("three"), other.In("four"))
	require.Equal(t, map[string]int{"200": 3, "400 TooManyBuckets": 1}, outcomes)
	u.Want(t, "200", "PUT ", "") // it exists
	u.Want(t, "200", "HEAD ", "")
	other.Want(t, "200", "PUT ?versioning", enable)

	var fetches atomic.Int64
	set(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/buckets") && r.URL.Query().Get("_source") != "false" {
			fetches.Add(1)
		}
		return 0, ""
	})

	require.Equal(t, map[string]int{"200": 4}, putConcurrently(t, "/key", u, u, u, u))
	require.Equal(t, "Enabled", Field(u.Want(t, "200", "GET ?versioning", ""), "Status"))
	u.Want(t, "204", "DELETE /key", "")
	u.In("missing").Want(t, "404 NoSuchBucket", "GET /key", "")

	first := u.In("").Want(t, "200", "GET ?max-buckets=6000", "")
	rest := u.In("").Want(t, "200", "GET ?continuation-token="+Field(first, "ContinuationToken"), "")
	require.Equal(t, 6000, strings.Count(string(first.Body), "<Bucket>"))
	require.Equal(t, 4000, strings.Count(string(rest.Body), "<Bucket>"))
	require.EqualValues(t, 1, fetches.Load(), "requests fetch all buckets, although none has changed")
}

// usageCountsUploads checks that admin usage shows the bytes of open uploads, and of no others.
func usageCountsUploads(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := NewBucket(t, s)
	u := b.Owner(t, 0)

	open, _ := BeginUpload(t, u, "/dir/open", "replaced", "123")
	u.Want(t, "200", "PUT "+open+"&partNumber=1", "1234")
	BeginUpload(t, u, "/empty")
	aborted, _ := BeginUpload(t, u, "/aborted", "part")
	u.Want(t, "204", "DELETE "+aborted, "")
	completed, parts := BeginUpload(t, u, "/completed", "12345")
	u.Want(t, "200", "POST "+completed, parts)

	replaced := u.In("replaced")
	replaced.Want(t, "200", "PUT ", "")
	BeginUpload(t, replaced, "/key", "12")
	replaced.Want(t, "204", "DELETE ", "")
	replaced.Want(t, "200", "PUT ", "")

	resumable := s.BeginUpload(t, suite.NewBody(100))
	s.RequirePatch(t, s.API[0], resumable, 0, 10)
	s.RequirePatch(t, s.API[0], resumable, 10, 30)
	s.RequirePatch(t, s.API[0], s.BeginUpload(t, suite.NewBody(100)), 0, 100)
	s.BeginUpload(t, suite.NewBody(100))

	type usage struct{ Bytes, Uploads, UploadBytes int }
	var got map[string]usage
	out, err := s.Cluster.Admin(t.Context(), "usage", "--json").Output()
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(out, &got))
	require.Equal(t, usage{Bytes: 5, Uploads: 2, UploadBytes: 7}, got[b.Name])
	require.Equal(t, usage{Bytes: 100, Uploads: 3, UploadBytes: 32}, got[""])
	require.Zero(t, got["replaced"])

	out, err = s.Cluster.Admin(t.Context(), "usage").Output()
	require.NoError(t, err)
	require.Regexp(t, b.Name+` +1 +5 B +0 +0 B +2 +7 B\n`, string(out))
}
