package s3

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
)

// s3MetadataRequests counts all requests that an S3 request sends to Elasticsearch.
func s3MetadataRequests(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	requests := countRequests(set)

	t.Log("without versioning")
	requireCosts(t, NewBucket(t, s), requests)

	t.Log("with versioning")
	requireCosts(t, NewVersionedBucket(t, s), requests)
}

func requireCosts(t *testing.T, b *Bucket, requests *atomic.Int64) {
	writer := b.Owner(t, 0)
	stranger := b.Owner(t, 1) // its API service does not have the key in its cache
	costs := []struct {
		versions int // that the key has before
		client   User
		method   string
		outcome  string
		requests int64
	}{
		{0, stranger, http.MethodGet, "404 NoSuchKey", 1},
		{1, stranger, http.MethodGet, "200", 1},
		{3, stranger, http.MethodHead, "200", 1},
		{5, writer, http.MethodGet, "200", 1},
		{0, writer, http.MethodPut, "200", 2},
		{1, writer, http.MethodPut, "200", 3},
		{1, writer, http.MethodDelete, "204", 3},
	}

	for _, cost := range costs {
		betweenChecks(t, b.store, func() error {
			key := "/" + suite.NewName()
			for range cost.versions {
				writer.Want(t, "200", "PUT "+key, "body")
			}
			cost.client.Want(t, "200", "PUT /other", "body") // does the checks that are due

			body := ""
			if cost.method == http.MethodPut {
				body = "new body"
			}
			bodyHash := hash.Of([]byte(body)).Hex()

			requests.Store(0)
			cost.client.Want(t, cost.outcome, cost.method+" "+key, body, "X-Amz-Content-Sha256", bodyHash)

			if got := requests.Load(); got != cost.requests {
				return fmt.Errorf("a %s of a key with %d versions takes %d requests instead of %d",
					cost.method, cost.versions, got, cost.requests)
			}
			return nil
		})
	}
}

// betweenChecks calls count, which must begin with a PUT and then count the requests for a new key.
// Once a second, a request also checks the index and the buckets. With processes that may happen at
// any time, so count is repeated until it succeeds. In simulated time it has only one attempt.
func betweenChecks(t *testing.T, s *suite.Store, count func() error) {
	t.Helper()
	if !s.IsSimulated() {
		suite.Eventually(t, time.Minute, count)
		return
	}

	time.Sleep(2 * time.Second) // so that the first PUT does all checks
	require.NoError(t, count())
}
