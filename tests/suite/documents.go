package suite

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/common/names"
)

// impossibleSize sends an empty body with the digest of ten bytes, and ten bytes with the digest of an empty body.
// Both must be refused.
func impossibleSize(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(10)
	for _, test := range []struct{ body, digested []byte }{{nil, body}, {body, nil}} {
		header := http.Header{"Digest": {digest(test.digested)}}
		got := s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, test.body)
		RequireError(t, http.StatusBadRequest, got)
	}
	RequireError(t, http.StatusNotFound, s.Get(t, name))
}

// documentsThatLie adds metadata that no PUT could have written. A GET must return 500 and log the document's ID. It
// must never return 200 with a body that does not match its Digest.
func documentsThatLie(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	name, body := NewName(), NewBody(10)
	s.Put(t, name, body)
	content, empty := hash.Of(body).String(), hash.Of(nil).String()
	for i, lie := range []struct {
		size int64
		hash string
	}{{0, content}, {-1, content}, {10, empty}, {-1, empty}, {10, "rubbish"}} {
		liar := fmt.Sprintf("%s-%d", name, i)
		s.addDocument(t, liar, 1, lie.size, lie.hash)
		for _, method := range []string{http.MethodGet, http.MethodHead} {
			got := s.Send(t, method, ObjectURL(s.API[0], liar), nil)
			require.Equal(t, http.StatusInternalServerError, got.Status, "%v", lie)
			require.Empty(t, got.Header.Get("Digest"))
		}
		Eventually(t, 10*time.Second, func() error {
			_ = s.Get(t, liar) // other tests write to the log too
			if !strings.Contains(s.Cluster.API[0].LogTail(), liar+"_1") {
				return errors.New("the log does not have the document's id")
			}
			return nil
		})
		s.Put(t, liar, body)
		s.RequireObject(t, liar, body)
	}
	s.requireWrongSizes(t, name, content)
	s.RequireObject(t, name, body)
}

// requireWrongSizes adds metadata with a plausible but wrong size. A GET must return an error or break off.
func (s *Store) requireWrongSizes(t *testing.T, name, content string) {
	t.Helper()
	for _, size := range []int64{1, 9, 11, 10_000_000, 1 << 62} {
		liar := fmt.Sprintf("%s-of-%d", name, size)
		s.addDocument(t, liar, 1, size, content)
		got, err := s.Do(t.Context(), http.MethodGet, ObjectURL(s.API[0], liar), nil)
		require.True(t, err != nil || got.Status >= http.StatusInternalServerError, "%d: %d %v", size, got.Status, got.Header)
	}
}

// highestVersion adds a document with the highest number there is. Every request that would add the next version must
// fail and name that document. Reads and lists must work.
func highestVersion(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	u := Upload{Name: NewName(), Body: NewBody(10)}
	if resuming().has(s.chapter) {
		u = s.BeginUpload(t, u.Body)
	}
	s.Put(t, NewName(), u.Body)
	s.addDocument(t, u.Name, math.MaxInt64, int64(len(u.Body)), hash.Of(u.Body).String())
	require.Len(t, s.versionsOf(t, u.Name), 1) // from now on searches find it
	s.RequireObject(t, u.Name, u.Body)

	url := ObjectURL(s.API[0], u.Name)
	answers := []Answer{s.Send(t, http.MethodPut, url, u.Body), s.Send(t, http.MethodDelete, url, nil)}
	if resuming().has(s.chapter) {
		answers = append(answers, s.Patch(t, s.API[0], u, 0, len(u.Body)))
	}
	for _, got := range answers {
		RequireError(t, http.StatusInternalServerError, got)
		require.Contains(t, string(got.Body), u.Name+"_9223372036854775807")
	}
	require.Len(t, s.versionsOf(t, u.Name), 1)
}

// addDocument adds a version of an object directly to Elasticsearch.
func (s *Store) addDocument(t *testing.T, name string, version, size int64, hash string) {
	t.Helper()
	require.Equal(t, http.StatusCreated, s.putDocument(t, name, version, fmt.Sprintf(`"size":%d,"hash":%q`, size, hash)))
}

// SetSize changes the size in the first version of an object.
func (s *Store) SetSize(t *testing.T, name string, body []byte, size int) {
	t.Helper()
	fields := fmt.Sprintf(`"size":%d,"hash":%q,"blobs":["%s:%[1]d"]`, size, hash.Of(body), hash.Of(body).Hex())
	require.Equal(t, http.StatusOK, s.putDocument(t, name, 1, fields))
}

// putDocument writes a version with more fields, in JSON.
func (s *Store) putDocument(t *testing.T, name string, version int64, fields string) (status int) {
	t.Helper()
	url := fmt.Sprintf("%s/_doc/%s_%d", s.IndexURL(), names.Segment(name), version)
	return s.putJSON(t, url, fmt.Appendf(nil, `{"name":%q,"version":%d,%s}`, name, version, fields))
}

// putJSON sends JSON to Elasticsearch and returns the status.
func (s *Store) putJSON(t *testing.T, url string, body []byte) int {
	t.Helper()
	return s.SendWith(t, http.MethodPut, url, http.Header{"Content-Type": {"application/json"}}, body).Status
}
