package s3

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// viewersPerShare is how many GETs of an object in pieces one owner may run with GOMEMLIMIT=256MiB.
const viewersPerShare = 72

// s3SlowReaders fills the share of anonymous clients with viewers that read nothing, and then that of an account
// with readers of a presigned link. Their own short requests must still work, and so must the long ones of others.
// One more viewer must get SlowDown.
func s3SlowReaders(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "GOMEMLIMIT=256MiB") })
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	anonymous := User{Store: s, URL: owner.URL}
	owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	owner.Want(t, "200", "PUT /film", strings.Repeat("large", 4<<20))
	owner.Want(t, "200", "PUT /small", "body")

	t.Run("anonymous", func(t *testing.T) {
		s.OpenViewers(t, viewersPerShare, owner.URL+"/film")
		oneMore := make(chan suite.Answer, 1)
		go func() { oneMore <- answerTo(s, anonymous.request(t.Context(), http.MethodGet, "/film", nil)) }()
		awaitMetric(t, s, "gostore_http_waiting 1")

		anonymous.Want(t, "200", "GET /small", "")
		anonymous.Want(t, "206", "GET /film", "", "Range", "bytes=-1000")
		owner.Want(t, "200", "GET /film", "")

		refused := <-oneMore
		require.Equal(t, "503 SlowDown", outcome(refused))
		require.NotEmpty(t, refused.Header.Get("Retry-After"))
		awaitMetric(t, s, "gostore_budget_refused_total 1")
	})
	awaitMetric(t, s, "gostore_budget_used_bytes 0")

	t.Run("photos", func(t *testing.T) {
		owner.Want(t, "200", "PUT /photo", strings.Repeat("x", 1<<20))
		s.OpenViewers(t, viewersPerShare, owner.URL+"/film")
		s.StallReaders(t, 20, owner.URL+"/photo")
		awaitMetric(t, s, "gostore_http_waiting 19") // one fits into the reserve

		anonymous.Want(t, "200", "GET /small", "")
		awaitMetric(t, s, "gostore_http_waiting 19")
	})
	awaitMetric(t, s, "gostore_budget_used_bytes 0")

	t.Run("presigned", func(t *testing.T) {
		link, err := b.Clients[0].Presign(t.Context(), http.MethodGet, b.Name, "film", time.Hour, nil)
		require.NoError(t, err)
		s.OpenViewers(t, viewersPerShare, link.String())

		owner.Want(t, "200", "PUT /small", strings.Repeat("x", 1<<20))
		owner.Want(t, "200", "GET ?list-type=2", "")
		anonymous.Want(t, "200", "GET /film", "")
	})
	awaitMetric(t, s, "gostore_budget_used_bytes 0")
}

// s3SlowLinkReaders fills the share of the root key with viewers of a presigned link that read
// nothing. Short requests must still work, and one more viewer must get SlowDown.
func s3SlowLinkReaders(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "GOMEMLIMIT=256MiB") })
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	owner.Want(t, "200", "PUT /film", strings.Repeat("large", 4<<20))
	link, err := b.Clients[0].Presign(t.Context(), http.MethodGet, b.Name, "film", time.Hour, nil)
	require.NoError(t, err)

	t.Run("viewers", func(t *testing.T) { // they leave at its end
		s.OpenViewers(t, viewersPerShare, link.String())
		owner.Want(t, "200", "PUT /small", strings.Repeat("x", 1<<20))
		owner.Want(t, "200", "GET ?list-type=2", "")
		owner.Want(t, "206", "GET /film", "", "Range", "bytes=-1000")

		refused := owner.Want(t, "503 SlowDown", "GET /film", "")
		require.NotEmpty(t, refused.Header.Get("Retry-After"))
	})
	awaitMetric(t, s, "gostore_budget_used_bytes 0")
}

// s3IdleBodies fills the signer's shares with PUTs to a presigned link that send no body. The signer
// must still read and list, also after anonymous readers have taken all that they can.
func s3IdleBodies(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "GOMEMLIMIT=256MiB") })
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	owner.Want(t, "200", "PUT /small", "body")
	owner.Want(t, "200", "PUT /photo", strings.Repeat("x", 1<<20))
	link, err := b.Clients[0].Presign(t.Context(), http.MethodPut, b.Name, "upload", time.Hour, nil)
	require.NoError(t, err)

	s.StallWriters(t, 50, link.String(), 1<<20)
	awaitMetric(t, s, "gostore_http_waiting 4") // 45 run, and one more in the reserve
	s.StallWriters(t, 30, link.String(), 1)
	awaitMetric(t, s, "gostore_http_waiting 32") // two run in the reserve
	s.StallReaders(t, 25, owner.URL+"/photo")
	awaitMetric(t, s, "gostore_http_waiting 40") // 16 run, and one more in the reserve

	owner.Want(t, "200", "GET /small", "")
	owner.Want(t, "200", "GET /photo", "")
	owner.Want(t, "200", "GET ?list-type=2", "")
	awaitMetric(t, s, "gostore_http_waiting 40")
}

// awaitMetric waits until the metrics of the first API service have a line.
func awaitMetric(t *testing.T, s *suite.Store, line string) {
	suite.Eventually(t, time.Minute, func() error {
		return hasText(s, "http://"+s.Cluster.API[0].Debug+"/metrics", "\n"+line+"\n")
	})
}
