package s3

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// s3ContainerHosts uses the names that Docker and Kubernetes give the store. Longer ones may begin with a bucket.
func s3ContainerHosts(t *testing.T, s *suite.Store) {
	owner, path := storeObject(t, s)
	requireContainerHosts(t, owner, path)
}

func requireContainerHosts(t *testing.T, u User, path string) {
	for _, host := range []string{"Host.Docker.Internal:9000", "store.prod.svc", "store.prod.svc.cluster.local.:80"} {
		require.Equal(t, "body", string(u.askHost(t, http.MethodGet, host, path).Body), host)
	}
	for _, host := range []string{
		"photos.host.docker.internal", "photos.store.prod.svc", "photos.store.prod.svc.cluster.local",
		"store.prod", "prod.svc", "store.prod.svc.example.com",
	} {
		require.Equal(t, "400 InvalidRequest", outcome(u.askHost(t, http.MethodGet, host, path)), host)
	}
}

// s3AnyHost checks that with S3_DOMAIN=* no host name has a bucket.
func s3AnyHost(t *testing.T, s *suite.Store) {
	owner, path := storeObject(t, s.Another(t, withAnyHost))
	requireAnyHost(t, owner, path)
}

func withAnyHost(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "S3_DOMAIN=*") }

func requireAnyHost(t *testing.T, u User, path string) {
	for _, host := range []string{"files.example.org", "photos.localhost:9000", "pod.store.prod.svc"} {
		require.Equal(t, "body", string(u.askHost(t, http.MethodGet, host, path).Body), host)
	}
}

// s3PublicHosts checks that host names mean the same in requests without a signature.
func s3PublicHosts(t *testing.T, s *suite.Store) {
	plain := s.Another(t, func(*cluster.Config) {})
	nobody := User{Store: plain}
	requireContainerHosts(t, nobody, publishObject(t, plain))
	require.Equal(t, "404 NoSuchBucket", outcome(nobody.askHost(t, http.MethodGet, "photos.localhost", "/_health")))

	anyHost := s.Another(t, withAnyHost)
	requireAnyHost(t, User{Store: anyHost}, publishObject(t, anyHost))
}

// s3Health asks like a load balancer: without a signature, and under any name. The check must hide no bucket or key,
// and must not tell strangers what is wrong.
func s3Health(t *testing.T, s *suite.Store) {
	s, setFault := s.Interfere(t)
	nobody := User{Store: s}

	for _, host := range []string{"192.0.2.1:9000", "unknown.example.org", "localhost"} {
		require.Equal(t, "ok\n", string(nobody.askHost(t, http.MethodGet, host, "/_health").Body), host)
		require.Equal(t, http.StatusOK, nobody.askHost(t, http.MethodHead, host, "/_health").Status, host)
	}
	root := RootAt(t, s, 0, "photos")
	require.Equal(t, "404 NoSuchBucket", outcome(root.askHost(t, http.MethodGet, "photos.localhost", "/_health")))

	setFault(func(*http.Request, string) (int, string) { return http.StatusServiceUnavailable, "{}" })
	defer setFault(nil)
	suite.Eventually(t, time.Minute, func() error {
		got := nobody.askHost(t, http.MethodGet, "store", "/_health")
		require.NotContains(t, string(got.Body), "Elasticsearch")
		if got.Status != http.StatusServiceUnavailable {
			return fmt.Errorf("status %d without Elasticsearch", got.Status)
		}
		return nil
	})
}

// storeObject stores "body" in a new bucket. The path is /BUCKET/KEY.
func storeObject(t *testing.T, s *suite.Store) (owner User, path string) {
	b := NewBucket(t, s)
	owner = b.Owner(t, 0)
	owner.Want(t, "200", "PUT /key", "body")
	return owner, "/" + b.Name + "/key"
}

// publishObject stores "body" in a new public bucket, and returns /BUCKET/KEY.
func publishObject(t *testing.T, s *suite.Store) string {
	owner, path := storeObject(t, s)
	owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	return path
}

// askHost sends a request with this Host to the first API service.
func (u User) askHost(t *testing.T, method, host, path string) suite.Answer {
	scheme, _, _ := strings.Cut(u.Store.API[0], "://")
	r, err := http.NewRequestWithContext(t.Context(), method, scheme+"://"+u.Store.Cluster.API[0].S3+path, nil)
	require.NoError(t, err)
	r.Host = host

	if u.Key != "" {
		r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
		r = signer.SignV4(*r, u.Key, u.Secret, "", "us-east-1")
	}
	return answerTo(u.Store, r)
}
