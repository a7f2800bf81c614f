package s3

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// s3ContainerHosts uses the names that Docker and Kubernetes give the store. Longer ones may begin with a bucket.
func s3ContainerHosts(t *testing.T, s *suite.Store) {
	path := publishObject(t, s)

	for _, host := range []string{"Host.Docker.Internal:9000", "store.prod.svc", "store.prod.svc.cluster.local.:80"} {
		require.Equal(t, "body", string(askHost(t, s, http.MethodGet, host, path).Body), host)
	}
	for _, host := range []string{
		"photos.host.docker.internal", "photos.store.prod.svc", "photos.store.prod.svc.cluster.local",
		"store.prod", "prod.svc", "store.prod.svc.example.com",
	} {
		require.Equal(t, "400 InvalidRequest", outcome(askHost(t, s, http.MethodGet, host, path)), host)
	}
}

// s3AnyHost checks that with S3_DOMAIN=* no host name has a bucket.
func s3AnyHost(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "S3_DOMAIN=*") })
	path := publishObject(t, s)

	for _, host := range []string{"files.example.org", "photos.localhost:9000", "pod.store.prod.svc"} {
		require.Equal(t, "body", string(askHost(t, s, http.MethodGet, host, path).Body), host)
	}
}

// s3Health asks like a load balancer: without a signature, and under any name. The check must hide no bucket or key,
// and must not tell strangers what is wrong.
func s3Health(t *testing.T, s *suite.Store) {
	s, setFault := s.Interfere(t)

	for _, host := range []string{"192.0.2.1:9000", "unknown.example.org", "localhost"} {
		require.Equal(t, "ok\n", string(askHost(t, s, http.MethodGet, host, "/_health").Body), host)
		require.Equal(t, http.StatusOK, askHost(t, s, http.MethodHead, host, "/_health").Status, host)
	}
	require.Equal(t, "404 NoSuchBucket", outcome(askHost(t, s, http.MethodGet, "photos.localhost", "/_health")))

	setFault(func(*http.Request, string) (int, string) { return http.StatusServiceUnavailable, "{}" })
	defer setFault(nil)
	suite.Eventually(t, time.Minute, func() error {
		got := askHost(t, s, http.MethodGet, "store", "/_health")
		require.NotContains(t, string(got.Body), "Elasticsearch")
		if got.Status != http.StatusServiceUnavailable {
			return fmt.Errorf("status %d without Elasticsearch", got.Status)
		}
		return nil
	})
}

// publishObject stores "body" in a new public bucket, and returns /BUCKET/KEY.
func publishObject(t *testing.T, s *suite.Store) string {
	b := newBucket(t, s)
	u := b.owner(t, 0)
	u.want(t, "200", "PUT /key", "body")
	u.want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	return "/" + b.name + "/key"
}

// askHost sends an anonymous request with this Host to the first API service.
func askHost(t *testing.T, s *suite.Store, method, host, path string) suite.Answer {
	scheme, _, _ := strings.Cut(s.API[0], "://")
	r, err := http.NewRequestWithContext(t.Context(), method, scheme+"://"+s.Cluster.API[0].S3+path, nil)
	require.NoError(t, err)
	r.Host = host
	return answerTo(s, r)
}
