package s3

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

func timeTests() []suite.Test {
	return []suite.Test{
		{Name: "S3DatedWhenAdded", Run: s3DatedWhenAdded},
		{Name: "S3DatedAfterLostRace", Run: s3DatedAfterLostRace, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3DatedAfterPredecessor", Run: s3DatedAfterPredecessor},
	}
}

// awaitNextSecond returns when the current second is over. Versions have their times in whole seconds.
func awaitNextSecond(t *testing.T) {
	now := time.Now().Unix()
	suite.Eventually(t, time.Minute, func() error {
		if time.Now().Unix() == now {
			return errors.New("the clock stands still")
		}
		return nil
	})
}

// timeOf returns the time of the version that a request has added. It also checks that the ID in the response names it.
func (u User) timeOf(t *testing.T, path string, added suite.Answer) time.Time {
	t.Helper()
	require.NotEmpty(t, IDOf(added), "%d %s", added.Status, added.Body)
	want := "200"
	if added.Header.Get("X-Amz-Delete-Marker") != "" {
		want = "405"
	}

	got := u.Want(t, want, "HEAD "+path+"?versionId="+IDOf(added), "")
	modified, err := http.ParseTime(got.Header.Get("Last-Modified"))
	require.NoError(t, err)
	return modified
}

// s3DatedWhenAdded begins slow writes, and ends them after another PUT. Their versions must be newer than that PUT, or a
// restore to its time would return them.
func s3DatedWhenAdded(t *testing.T, s *suite.Store) {
	b := NewVersionedBucket(t, s)
	u, other := b.Owner(t, 0), b.Owner(t, 1)
	upload, parts := BeginUpload(t, u, "/key", "planted")
	finishers := map[string]func() suite.Answer{
		"multipart": func() suite.Answer { return other.Want(t, "200", "POST "+upload, parts) },
		"small":     u.begin(t, "PUT /key", "planted"),
		"one piece": u.begin(t, "PUT /key", string(suite.NewBody(3<<20))),
		"pieces":    u.begin(t, "PUT /key", string(suite.NewBody(9<<20))),
		"condition": u.begin(t, "PUT /key", "planted", "If-None-Match", `"other"`),
	}
	good := u.timeOf(t, "/key", u.Want(t, "200", "PUT /key", "good"))
	awaitNextSecond(t)

	ids := map[string]string{}
	for way, finish := range finishers {
		added := finish()
		require.Greater(t, u.timeOf(t, "/key", added), good, way)
		u.Want(t, "200", "HEAD /key", "", "If-Modified-Since", good.Format(http.TimeFormat))
		ids[way] = IDOf(added)
	}

	awaitNextSecond(t)
	require.Equal(t, ids["multipart"], IDOf(u.Want(t, "200", "POST "+upload, parts)), "a repeated completion")
}

// s3DatedAfterLostRace delays a write until another one has taken its number. Its next attempt needs a new time.
func s3DatedAfterLostRace(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	b := NewVersionedBucket(t, s)
	slow, fast := b.Owner(t, 0), b.Owner(t, 1)

	for method, body := range map[string]string{http.MethodPut: "slow", http.MethodDelete: ""} {
		await, release := Hold(t, set, func(_ *http.Request, document string) bool {
			return strings.Contains(document, `"name":"`+b.Name) && !strings.Contains(document, "winner")
		})
		answered := make(chan suite.Answer, 1)
		go func() {
			got, err := slow.Do(t.Context(), method, "/key", body)
			assert.NoError(t, err)
			answered <- got
		}()
		await()

		fast.Want(t, "200", "PUT /key", "fast", "X-Amz-Meta-A", "winner")
		awaitNextSecond(t)
		released := time.Now().Truncate(time.Second)
		release()
		require.GreaterOrEqual(t, fast.timeOf(t, "/key", <-answered), released, method)
	}
}

// s3DatedAfterPredecessor adds versions after one from a faster clock. They must not be older than it, unless that clock
// was so wrong that its time must not spread.
func s3DatedAfterPredecessor(t *testing.T, s *suite.Store) {
	b := NewVersionedBucket(t, s)
	u := b.Owner(t, 0)
	addMarker := func(key string, at time.Time) {
		require.NoError(t, s.Bulk(t.Context(), fmt.Sprintf(
			`{"create":{"_id":"%s/%s_1"}}`+"\n"+`{"name":"%[1]s/%[2]s","version":1,"added":%d}`+"\n", b.Name, key, at.UnixMilli())))
	}

	ahead := time.Now().Add(10 * time.Minute).Truncate(time.Second).UTC()
	addMarker("ahead", ahead)
	upload, parts := BeginUpload(t, u, "/ahead", "body")
	s.Put(t, b.Name+"/ahead", []byte("native"))
	for _, added := range []suite.Answer{
		u.Want(t, "200", "HEAD /ahead", ""),
		u.Want(t, "200", "PUT /ahead", "body"),
		u.Want(t, "200", "PUT /ahead", string(suite.NewBody(9<<20))),
		u.Want(t, "200", "POST "+upload, parts),
		u.Want(t, "200", "PUT /ahead", "", "X-Amz-Copy-Source", b.Name+"/ahead", "X-Amz-Metadata-Directive", "REPLACE"),
		u.Want(t, "204", "DELETE /ahead", ""),
	} {
		require.Equal(t, ahead, u.timeOf(t, "/ahead", added), IDOf(added))
	}

	addMarker("wrong", time.Now().AddDate(0, 0, 40))
	modified := u.timeOf(t, "/wrong", u.Want(t, "200", "PUT /wrong", "body"))
	require.LessOrEqual(t, modified, time.Now())
}
