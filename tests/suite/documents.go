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

// impossibleSize sends an empty body with the digest of ten bytes, and ten bytes with the digest of
// an empty body. Both must be refused.
func impossibleSize(t *testing.T, s *Store) {
	name := NewName()
	url := ObjectURL(s.API[0], name)
	body := NewBody(10)

	got := s.SendWith(t, http.MethodPut, url, http.Header{"Digest": {digest(body)}}, nil)
	RequireError(t, http.StatusBadRequest, got, "an empty PUT with the hash of ten bytes")

	got = s.SendWith(t, http.MethodPut, url, http.Header{"Digest": {digest(nil)}}, body)
	RequireError(t, http.StatusBadRequest, got, "a PUT of ten bytes with the hash of an empty body")

	RequireError(t, http.StatusNotFound, s.Get(t, name), "the GET after a refused PUT")
}

// documentsThatLie adds metadata that no PUT could have written. A GET must return 500 and log the
// document's ID. It must never return 200 with a body that does not match its Digest.
func documentsThatLie(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	name := NewName()
	body := NewBody(10)
	s.Put(t, name, body)

	bodyHash := hash.Of(body).String()
	emptyHash := hash.Of(nil).String()
	documents := []struct {
		size int64
		hash string
	}{
		{size: 0, hash: bodyHash},
		{size: -1, hash: bodyHash},
		{size: 10, hash: emptyHash},
		{size: -1, hash: emptyHash},
		{size: 10, hash: "rubbish"},
	}
	for i, document := range documents {
		badName := fmt.Sprintf("%s-%d", name, i)
		s.addDocument(t, badName, 1, document.size, document.hash)

		for _, method := range []string{http.MethodGet, http.MethodHead} {
			got := s.Send(t, method, ObjectURL(s.API[0], badName), nil)
			request := fmt.Sprintf("a %s of an impossible version (%d bytes with the hash %q)",
				method, document.size, document.hash)
			RequireStatus(t, http.StatusInternalServerError, got, request)
			require.Empty(t, got.Header.Get("Digest"), "%s gets a Digest header", request)
		}
		Eventually(t, 10*time.Second, func() error {
			s.Get(t, badName) // again, because other tests push the line out of the log's tail
			if !strings.Contains(s.Cluster.API[0].LogTail(), badName+"_1") {
				return errors.New("a GET of an impossible version does not log the ID of its document")
			}
			return nil
		})

		s.Put(t, badName, body)
		s.RequireObject(t, badName, body)
	}

	s.requireWrongSizes(t, name, bodyHash)
	s.RequireObject(t, name, body)
}

// requireWrongSizes adds metadata with a plausible but wrong size. A GET must return an error or
// break off.
func (s *Store) requireWrongSizes(t *testing.T, name, bodyHash string) {
	t.Helper()
	for _, size := range []int64{1, 9, 11, 10_000_000, 1 << 62} {
		badName := fmt.Sprintf("%s-of-%d", name, size)
		s.addDocument(t, badName, 1, size, bodyHash)
		s.requireGetFails(t, badName, fmt.Sprintf("its metadata has the wrong size %d", size))
	}
}

// highestVersion adds a document with the highest number there is. Every request that would add the
// next version must fail and name that document. Reads and lists must work.
func highestVersion(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	name := NewName()
	body := NewBody(10)
	var upload Upload
	if resuming().has(s.chapter) {
		upload = s.BeginUpload(t, body)
		name = upload.Name
	}

	s.Put(t, NewName(), body)
	numbers := []int64{1, 2, 3, 4, math.MaxInt64} // chapter 9 searches only if there are more than three
	for _, number := range numbers {
		s.addDocument(t, name, number, int64(len(body)), hash.Of(body).String())
	}
	// Listing the versions also makes the document visible to searches.
	s.requireNumVersions(t, name, len(numbers), "the test has added a version with the highest number")
	s.RequireObject(t, name, body)

	url := ObjectURL(s.API[0], name)
	answers := map[string]Answer{}
	answers[http.MethodPut] = s.Send(t, http.MethodPut, url, body)
	answers[http.MethodDelete] = s.Send(t, http.MethodDelete, url, nil)
	if resuming().has(s.chapter) {
		answers[http.MethodPatch] = s.Patch(t, s.API[0], upload, 0, len(body))
	}

	for method, got := range answers {
		RequireError(t, http.StatusInternalServerError, got, "a", method, "after the highest version")
		require.Contains(t, string(got.Body), name+"_9223372036854775807", "the error does not name the document")
	}
	s.requireNumVersions(t, name, len(numbers), "refused writes beyond the highest number")
}

// addDocument adds a version of an object directly to Elasticsearch.
func (s *Store) addDocument(t *testing.T, name string, version, size int64, hash string) {
	t.Helper()
	fields := fmt.Sprintf(`"size":%d,"hash":%q`, size, hash)
	status := s.putDocument(t, name, version, fields)
	require.Equal(t, http.StatusCreated, status, "Elasticsearch does not create the test's document")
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
