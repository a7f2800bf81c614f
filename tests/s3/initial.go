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
	j := journaled{s, t}
	old := newVersionedBucket(t, s)

	set(refuseBucketWrites)
	j.restartWithBuckets(0, "first,both,"+old.name)
	j.restartWithBuckets(1, "both,second,both")
	for i, api := range s.API {
		suite.Eventually(t, suite.MaintenanceTimeout, func() error {
			return hasText(s, api+"/healthz", "create the buckets of S3_BUCKETS")
		})
		health := j.rootAt(i, "_health").url
		require.Equal(t, http.StatusServiceUnavailable, s.Send(t, http.MethodGet, health, nil).Status)
	}

	set(nil)
	j.awaitHealthy(s.Cluster.API...)
	for _, name := range []string{"first", "second", "both"} {
		root := j.rootAt(0, name)
		root.want(t, "200", "GET ", "", "X-Amz-Expected-Bucket-Owner", root.key)
		user{store: s, url: root.url}.want(t, "403 AccessDenied", "GET ", "")
	}
	require.Equal(t, "Enabled", field(old.owner(t, 0).want(t, "200", "GET ?versioning", ""), "Status"))

	// Neither a deletion nor a restart with a read-only index makes a service unhealthy.
	j.rootAt(0, "second").want(t, "204", "DELETE ", "")
	set(refuseBucketWrites)
	j.restartWithBuckets(0, "first,both")
	j.awaitHealthy(s.Cluster.API...)

	requireAPIRefuses(t, s, "S3_BUCKETS=good,Bad", `S3_BUCKETS: "Bad" is not the name of a bucket`)
	requireAPIRefuses(t, s, "S3_ADDRESS=", "S3_BUCKETS needs S3_ADDRESS")
	requireAPIRefuses(t, s, "S3_ROOT_KEY=", "S3_BUCKETS needs S3_ROOT_KEY")
}

// initialBucketsAwaitRecovery starts API services on an empty Elasticsearch. They must create
// buckets only after the recovery, and only those that the journal does not have.
func initialBucketsAwaitRecovery(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	old := newVersionedBucket(t, j.Store)
	j.sync()

	for _, api := range j.Cluster.API {
		api.Kill()
	}
	j.loseMetadata()
	for i := range j.API {
		j.restartWithBuckets(i, "added,"+old.name)
	}
	j.awaitRefusal(old)
	require.NotContains(t, j.elastic("GET /_mget", `{"docs":[{"_index":"@","_id":"buckets"}]}`), "added")

	require.Empty(t, j.recover().OldIndex)
	j.awaitHealthy(j.Cluster.API...)
	j.rootAt(0, "added").want(t, "200", "GET ", "")
	require.Equal(t, "Enabled", field(old.owner(t, 0).want(t, "200", "GET ?versioning", ""), "Status"))
}

// restartWithBuckets restarts an API service with S3_BUCKETS. It does not wait until it is healthy.
func (j journaled) restartWithBuckets(api int, names string) {
	process := j.Cluster.API[api]
	process.Kill()
	process.Env = append(process.Env, "S3_BUCKETS="+names)
	require.NoError(j.t, process.Start())
}

// rootAt returns the root account as the user of a bucket.
func (j journaled) rootAt(api int, name string) user {
	root, err := j.Cluster.Account()
	require.NoError(j.t, err)

	process := j.Cluster.API[api]
	endpoint := strings.Replace(process.URL(), process.Address, process.S3, 1)
	return user{j.Store, endpoint + "/" + name, root.Key, root.Secret}
}

func refuseBucketWrites(r *http.Request, _ string) (int, string) {
	if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/buckets") {
		return http.StatusForbidden, `{"error":{"reason":"read-only"}}`
	}
	return 0, ""
}
