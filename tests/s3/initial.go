package s3

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// initialBuckets starts two API services whose S3_BUCKETS overlap, while Elasticsearch refuses to
// store buckets. They must be unhealthy until all buckets exist, and must not change an old one.
func initialBuckets(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	old := NewVersionedBucket(t, s)

	set(refuseBucketWrites)
	RestartWithBuckets(t, s, 0, "first,both,"+old.Name)
	RestartWithBuckets(t, s, 1, "both,second,both")
	for i, api := range s.API {
		suite.Eventually(t, suite.MaintenanceTimeout, func() error {
			return hasText(s, api+"/healthz", "create the buckets of S3_BUCKETS")
		})
		health := RootAt(t, s, i, "_health").URL
		require.Equal(t, http.StatusServiceUnavailable, s.Send(t, http.MethodGet, health, nil).Status)
	}

	set(nil)
	suite.AwaitHealthy(t, s.Cluster.API...)
	for _, name := range []string{"first", "second", "both"} {
		root := RootAt(t, s, 0, name)
		root.Want(t, "200", "GET ", "", "X-Amz-Expected-Bucket-Owner", root.Key)
		User{Store: s, URL: root.URL}.Want(t, "403 AccessDenied", "GET ", "")
	}
	require.Equal(t, "Enabled", Field(old.Owner(t, 0).Want(t, "200", "GET ?versioning", ""), "Status"))

	// Neither a deletion nor a restart with a read-only index makes a service unhealthy.
	RootAt(t, s, 0, "second").Want(t, "204", "DELETE ", "")
	set(refuseBucketWrites)
	RestartWithBuckets(t, s, 0, "first,both")
	suite.AwaitHealthy(t, s.Cluster.API...)

	requireAPIRefuses(t, s, "S3_BUCKETS=good,Bad", `S3_BUCKETS: "Bad" is not the name of a bucket`)
	requireAPIRefuses(t, s, "S3_ADDRESS=", "S3_BUCKETS needs S3_ADDRESS")
	requireAPIRefuses(t, s, "S3_ROOT_KEY=", "S3_BUCKETS needs S3_ROOT_KEY")
}

// RestartWithBuckets restarts an API service with S3_BUCKETS. It does not wait until it is healthy.
func RestartWithBuckets(t *testing.T, s *suite.Store, api int, names string) {
	process := s.Cluster.API[api]
	process.Kill()
	process.Env = append(process.Env, "S3_BUCKETS="+names)
	require.NoError(t, process.Start())
}

// RootAt returns the root account as the user of a bucket.
func RootAt(t *testing.T, s *suite.Store, api int, name string) User {
	root, err := s.Cluster.Account()
	require.NoError(t, err)

	process := s.Cluster.API[api]
	endpoint := strings.Replace(process.URL(), process.Address, process.S3, 1)
	return User{s, endpoint + "/" + name, root.Key, root.Secret}
}

func refuseBucketWrites(r *http.Request, _ string) (int, string) {
	if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/buckets") {
		return http.StatusForbidden, `{"error":{"reason":"read-only"}}`
	}
	return 0, ""
}
