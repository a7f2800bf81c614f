package s3

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

func deletionTests() []suite.Test {
	return []suite.Test{
		{Name: "S3GetsDuringDeletions", Run: s3GetsDuringDeletions},
		{Name: "S3OneDeleteWins", Run: s3OneDeleteWins},
		{Name: "S3NativeDeleteOfNull", Run: s3NativeDeleteOfNull},
		{Name: "S3KilledInMidDeletion", Run: s3KilledInMidDeletion, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3NullStaysReplaced", Run: s3NullStaysReplaced, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3DeletedNamesGo", Run: s3DeletedNamesGo, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3ManyTombstones", Run: s3ManyTombstones, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3KeepVersions", Run: s3KeepVersions, Needs: suite.OwnStore | suite.Simulated},

		// These keep their processes: their clients never wait, and equal delays would hide races.
		{Name: "S3ListingBesideWriters", Run: s3ListingBesideWriters, Needs: suite.OwnStore},
		{Name: "S3Linearizable", Run: s3Linearizable, Needs: suite.OwnStore},
	}
}

// Bucket is a bucket with a client for each API service. Unlike minio-go, its methods never retry a request.
type Bucket struct {
	store   *suite.Store
	Name    string
	Clients [2]*minio.Core
	ids     sync.Map // the version IDs that send has received, by "KEY NUMBER"
}

// NewBucket creates a bucket with a random name, as the root account.
func NewBucket(t *testing.T, s *suite.Store) *Bucket {
	b := &Bucket{store: s}
	for api := range b.Clients {
		b.Clients[api], b.Name = NewClient(t, s, api)
	}
	return b
}

// NewVersionedBucket is NewBucket with versioning.
func NewVersionedBucket(t *testing.T, s *suite.Store) *Bucket {
	b := NewBucket(t, s)
	require.NoError(t, b.Clients[0].EnableVersioning(t.Context(), b.Name))
	return b
}

// null stands for the version "null" in a request.
const null = -1

func (b *Bucket) send(ctx context.Context, api int, r suite.Request) (suite.Answer, error) {
	query := url.Values{}
	if r.Version == null {
		query.Set("versionId", "null")
	} else if r.Version > 0 {
		id, err := b.awaitID(ctx, r.Name, r.Version)
		if err != nil {
			return suite.Answer{}, err
		}
		query.Set("versionId", id)
	}
	signed, err := b.Clients[api].Presign(ctx, r.Method, b.Name, r.Name, time.Hour, query)
	if err != nil {
		return suite.Answer{}, err
	}

	got, err := b.store.DoWith(ctx, r.Method, signed.String(), http.Header{}, r.Body)
	b.ids.Store(r.Name+" "+NumberOf(IDOf(got)), IDOf(got))
	return got, err
}

// awaitID returns the ID of a version that send has added. The response with that ID may still be on its way.
func (b *Bucket) awaitID(ctx context.Context, key string, number int64) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, suite.MaintenanceTimeout)
	defer cancel()

	for pace := time.Tick(time.Millisecond); ctx.Err() == nil; <-pace {
		if id, found := b.ids.Load(fmt.Sprint(key, " ", number)); found {
			return id.(string), nil
		}
	}
	return "", fmt.Errorf("no response had the ID of version %d of %s", number, key)
}

// putVersions puts a key n times, with the bodies "1", "2" and so on.
func (b *Bucket) putVersions(t *testing.T, key string, n int) {
	t.Helper()
	for i := 1; i <= n; i++ {
		got, err := b.send(t.Context(), i%2, suite.Request{Method: http.MethodPut, Name: key, Body: fmt.Append(nil, i)})
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, got.Status, "%s", got.Body)
	}
}

// delete deletes a version, or the object if version is 0, through the first API service.
func (b *Bucket) delete(ctx context.Context, key string, version int64) error {
	got, err := b.send(ctx, 0, suite.Request{Method: http.MethodDelete, Name: key, Version: version})
	if err == nil && got.Status != http.StatusNoContent {
		err = fmt.Errorf("DELETE %s: %d %s", key, got.Status, got.Body)
	}
	return err
}

// RequireBody gets a key through both API services. If want is empty, the object must not exist.
func (b *Bucket) RequireBody(t *testing.T, key, want string) {
	t.Helper()
	for api := range b.Clients {
		got, err := b.send(t.Context(), api, suite.Request{Method: http.MethodGet, Name: key})
		require.NoError(t, err)
		if want == "" {
			require.Contains(t, string(got.Body), "NoSuchKey", key)
		} else {
			require.Equal(t, want, string(got.Body), key)
		}
	}
}

// s3NativeDeleteOfNull removes the newest version through the native API. The versions that it has replaced must not
// reappear, also if it hides a deleted object. With versioning, the previous version must.
func s3NativeDeleteOfNull(t *testing.T, s *suite.Store) {
	remove := func(b *Bucket, key string) {
		got := s.Send(t, http.MethodDelete, suite.ObjectURL(s.API[0], b.Name+"/"+key)+"?version=3", nil)
		if key != "deleted" || got.Status != http.StatusNotFound { // maintenance may have been faster
			require.Equal(t, http.StatusNoContent, got.Status, "%s", got.Body)
		}
	}
	b := NewBucket(t, s)
	b.putVersions(t, "replaced", 3)
	b.putVersions(t, "deleted", 2)
	require.NoError(t, b.delete(t.Context(), "deleted", 0))
	for _, key := range []string{"replaced", "deleted"} {
		remove(b, key)
		b.RequireBody(t, key, "")
	}
	b = NewVersionedBucket(t, s)
	b.putVersions(t, "kept", 3)
	remove(b, "kept")
	b.RequireBody(t, "kept", "2")
}

// s3GetsDuringDeletions deletes versions one by one, the newest first. Each GET must return a version that was the
// newest at some time during the request.
func s3GetsDuringDeletions(t *testing.T, s *suite.Store) {
	const versions = 60
	b := NewVersionedBucket(t, s)
	b.putVersions(t, "key", versions)
	for newest := versions; newest > 1 && !t.Failed(); newest-- {
		var deleted atomic.Bool
		var reading sync.WaitGroup
		for reader := range 4 {
			reading.Go(func() {
				for allowed := []string{strconv.Itoa(newest - 1), strconv.Itoa(newest)}; len(allowed) > 1; {
					if deleted.Load() {
						allowed = allowed[:1]
					}
					got, err := b.send(t.Context(), reader%2, suite.Request{Method: http.MethodGet, Name: "key"})
					assert.NoError(t, err)
					assert.Contains(t, allowed, string(got.Body))
				}
			})
		}
		assert.NoError(t, b.delete(t.Context(), "key", int64(newest)))
		deleted.Store(true)
		reading.Wait()
	}
}

// interruption says how a deletion ends early.
type interruption struct {
	request int64 // the bulk request at which it ends, from 1
	written []int // the tombstones of that request that Elasticsearch writes, by version
	killed  bool  // the API service is killed; otherwise Elasticsearch reports that the other tombstones have failed
}

func (i interruption) fault(t *testing.T, s *suite.Store) gate.Fault {
	var requests atomic.Int64
	return func(r *http.Request, body string) (int, string) {
		if !strings.HasSuffix(r.URL.Path, "/_bulk") || suite.IsOfJournal(r) || requests.Add(1) != i.request {
			return 0, ""
		}
		var items []string
		for lines := range slices.Chunk(slices.Collect(strings.Lines(body)), 2) {
			item := `{"index":{"status":429,"error":{"type":"es_rejected_execution_exception"}}}`
			if slices.ContainsFunc(i.written, func(v int) bool { return strings.Contains(lines[0], fmt.Sprintf(`_%d"`, v)) }) {
				assert.NoError(t, s.Bulk(t.Context(), lines[0]+lines[1]))
				item = `{"index":{"status":200}}`
			}
			items = append(items, item)
		}
		if i.killed {
			s.Cluster.API[0].Kill()
			return gate.HangUp, ""
		}
		return http.StatusOK, `{"errors":true,"items":[` + strings.Join(items, ",") + `]}`
	}
}

// restart kills a service if it is still running, and starts it again.
func restart(t *testing.T, s *suite.Store, p *cluster.Process) {
	t.Helper()
	p = p.Whole()
	p.Kill()
	require.NoError(t, p.Start())
	require.NoError(t, p.AwaitHealthy(t.Context()))
	suite.Eventually(t, time.Minute, func() error { // the health check uses the other port
		conn, err := s.Network.DialTCP(t.Context(), p.S3)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// s3KilledInMidDeletion kills an API service as soon as it has written the tombstone of the newest version. The
// deletion must be complete: GETs return the version before it, and its number stays in use.
func s3KilledInMidDeletion(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	b := NewVersionedBucket(t, s)
	b.putVersions(t, "key", 3)
	b.RequireBody(t, "key", "3")
	set(interruption{request: 1, written: []int{3}, killed: true}.fault(t, s))
	require.Error(t, b.delete(t.Context(), "key", 3))
	restart(t, s, s.Cluster.API[0])
	b.RequireBody(t, "key", "2")
	require.Equal(t, []string{"1", "2"}, NumbersOf(ListVersions(t, b.Clients[1], b.Name)))
	require.NoError(t, b.delete(t.Context(), "key", 3), "the client tries again")
	b.RequireBody(t, "key", "2")
	require.Equal(t, "4", NumberOf(put(t, b.Clients[0], b.Name, "key", nil).VersionID))
}

// s3NullStaysReplaced interrupts the deletion of a version "null" that has replaced two others. Neither may reappear.
func s3NullStaysReplaced(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	require.NoError(t, s.Cluster.Maintenance.Stop()) // it would remove the replaced versions
	b := NewBucket(t, s)
	for _, test := range []struct {
		key string
		interruption
		want string
	}{
		{"the oldest tombstone fails", interruption{request: 1, written: []int{2, 3}}, "3"},
		{"the second tombstone fails", interruption{request: 1, written: []int{1, 3}}, "3"},
		{"the last tombstone fails", interruption{request: 2}, "3"},
		{"killed between the requests", interruption{request: 2, killed: true}, "3"},
		{"killed after the last tombstone", interruption{request: 2, written: []int{3}, killed: true}, ""},
	} {
		b.putVersions(t, test.key, 3)
		set(test.fault(t, s))
		require.Error(t, b.delete(t.Context(), test.key, null), test.key)
		set(nil)
		if test.killed {
			restart(t, s, s.Cluster.API[0])
		}
		b.RequireBody(t, test.key, test.want)
		require.NoError(t, b.delete(t.Context(), test.key, null), "the client tries again")
		b.RequireBody(t, test.key, "")
		require.Empty(t, ListVersions(t, b.Clients[1], b.Name), test.key)
	}
}

// s3DeletedNamesGo deletes objects and aborts an upload. After maintenance no document may have their names, because
// listings would have to skip it forever.
func s3DeletedNamesGo(t *testing.T, s *suite.Store) {
	s = s.Collected(t, "ORPHAN_AGE=1m")
	b := NewBucket(t, s)
	b.putVersions(t, "kept", 2)
	for i, key := range []string{"a", "b/c", "z"} {
		b.putVersions(t, key, i+1)
		require.NoError(t, b.delete(t.Context(), key, 0))
	}
	client := b.Clients[0]
	id, err := client.NewMultipartUpload(t.Context(), b.Name, "parts", minio.PutObjectOptions{})
	require.NoError(t, err)
	_, err = client.PutObjectPart(t.Context(), b.Name, "parts", id, 1, strings.NewReader("x"), 1,
		minio.PutObjectPartOptions{})
	require.NoError(t, err)
	require.NoError(t, client.AbortMultipartUpload(t.Context(), b.Name, "parts", id))

	named := s.AwaitDocuments(t, s.IndexURL(), "name", 1)
	require.Equal(t, b.Name+"/kept", named[0]["name"])
	b.RequireBody(t, "kept", "2")
	b.RequireBody(t, "z", "")
	b.putVersions(t, "z", 1)
	b.RequireBody(t, "z", "1")
	require.Equal(t, "5", s.Get(t, b.Name+"/z").Header.Get("X-Object-Version"))
}

// s3ManyTombstones adds 10,000 tombstones after the only version of a key. GETs, listings and PUTs must get past them
// with few requests to Elasticsearch.
func s3ManyTombstones(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	require.NoError(t, s.Cluster.Maintenance.Stop()) // its requests would be counted
	b := NewVersionedBucket(t, s)
	b.putVersions(t, "key", 1)
	var tombstones strings.Builder
	for version := 2; version <= 10_001; version++ {
		fmt.Fprintf(&tombstones, `{"create":{"_id":"%s/key_%d"}}`+"\n"+`{"version":%[2]d,"removed":true}`+"\n", b.Name, version)
	}
	require.NoError(t, s.Bulk(t.Context(), tombstones.String()))
	requests := countLoad(s, set)

	b.RequireBody(t, "key", "1")
	require.Equal(t, []string{"key"}, pages(t, b.Clients[0], b.Name, "", "", 10))
	require.Equal(t, []string{"1"}, NumbersOf(ListVersions(t, b.Clients[1], b.Name)))
	require.NoError(t, b.delete(t.Context(), "key", 1))
	b.RequireBody(t, "key", "")
	require.Empty(t, pages(t, b.Clients[0], b.Name, "", "", 10))

	restart(t, s, s.Cluster.API[0]) // now neither its cache nor a search knows a number
	require.Equal(t, "10002", NumberOf(put(t, b.Clients[0], b.Name, "key", []byte("new")).VersionID))
	b.RequireBody(t, "key", "new")
	t.Logf("%d requests to Elasticsearch", requests.Load())
	require.Less(t, requests.Load(), int64(250))
}

// s3Linearizable puts, gets and deletes objects and their versions through both API services, while maintenance removes
// old versions.
func s3Linearizable(t *testing.T, s *suite.Store) {
	s = s.Collected(t, "KEEP_VERSIONS=2", "ORPHAN_AGE=1m")
	s.RestartMaintenance(t, "ORPHAN_AGE=50ms") // the pause between two passes
	w := suite.Workload{
		Clients: 12, Names: 3, Requests: 100, Keep: 2, DeletesVersions: true,
		VersionHeader: "X-Amz-Version-Id", Send: NewVersionedBucket(t, s).send,
	}
	if suite.IsLong() {
		w.Clients, w.Names, w.Requests = 40, 10, 500
	}
	s.RequireLinearizable(t, w)
}

// s3ListingBesideWriters lists keys that clients keep overwriting, while maintenance removes the
// replaced versions. Each listing must have each key and folder exactly once.
func s3ListingBesideWriters(t *testing.T, s *suite.Store) {
	s = s.Collected(t, "ORPHAN_AGE=1m")
	s.RestartMaintenance(t, "ORPHAN_AGE=50ms") // the pause between two passes
	b := NewBucket(t, s)
	keys := []string{"a", "b/1", "c", "d/1", "d/2", "e"}
	for _, key := range keys {
		put(t, b.Clients[0], b.Name, key, []byte("body"))
	}

	var writers sync.WaitGroup
	defer writers.Wait()
	var running atomic.Int64
	for _, key := range keys {
		running.Add(1)
		writers.Go(func() {
			defer running.Add(-1)
			for range 40 {
				_, err := b.Clients[0].Client.PutObject(t.Context(), b.Name, key,
					strings.NewReader("body"), 4, minio.PutObjectOptions{})
				assert.NoError(t, err)
			}
		})
	}

	list := func(options minio.ListObjectsOptions) (listed []string) {
		for object := range b.Clients[1].Client.ListObjects(t.Context(), b.Name, options) {
			assert.NoError(t, object.Err)
			listed = append(listed, object.Key)
		}
		return listed
	}
	for isLast := false; !isLast; {
		isLast = running.Load() == 0
		for _, limit := range []int{1, 1000} {
			require.Equal(t, keys, list(minio.ListObjectsOptions{MaxKeys: limit, Recursive: true}))
			listed := list(minio.ListObjectsOptions{MaxKeys: limit})
			require.ElementsMatch(t, []string{"a", "b/", "c", "d/", "e"}, listed)
		}
	}
}

// s3KeepVersions deletes two of eight versions. KEEP_VERSIONS=5 must leave five versions, not five numbers.
func s3KeepVersions(t *testing.T, s *suite.Store) {
	s = s.Collected(t, "ORPHAN_AGE=1m")
	b := NewVersionedBucket(t, s)
	b.putVersions(t, "key", 8)
	require.NoError(t, b.delete(t.Context(), "key", 6))
	require.NoError(t, b.delete(t.Context(), "key", 8))
	s.RestartMaintenance(t, "KEEP_VERSIONS=5")
	s.AwaitDocuments(t, s.IndexURL(), "name", 5)
	s.AwaitPasses(t, 1)
	require.Equal(t, []string{"2", "3", "4", "5", "7"}, NumbersOf(ListVersions(t, b.Clients[1], b.Name)))
}

// s3OneDeleteWins sends the same conditional DELETE six times concurrently. If two succeeded, two clients would believe
// that they have released a lock, or taken a job.
func s3OneDeleteWins(t *testing.T, s *suite.Store) {
	suspended := NewVersionedBucket(t, s)
	for _, client := range suspended.Clients {
		require.NoError(t, client.SuspendVersioning(t.Context(), suspended.Name))
	}

	for _, b := range []*Bucket{NewBucket(t, s), NewVersionedBucket(t, s), suspended} {
		users := []User{b.Owner(t, 0), b.Owner(t, 1)}
		race := func(method, path, body string, header ...string) []string {
			outcomes := make([]string, 6)
			var racing sync.WaitGroup
			for i := range outcomes {
				racing.Go(func() {
					got, err := users[i%2].Do(t.Context(), method, path, body, header...)
					assert.NoError(t, err)
					outcomes[i] = outcome(got)
				})
			}
			racing.Wait()
			slices.Sort(outcomes)
			return outcomes
		}

		etag := users[0].Want(t, "200", "PUT /key", "body").Header.Get("ETag")
		want := append([]string{"204"}, slices.Repeat([]string{"404 NoSuchKey"}, 5)...)
		require.Equal(t, want, race(http.MethodDelete, "/key", "", "If-Match", etag))

		users[0].Want(t, "200", "PUT /key", "body")
		want = append([]string{"200"}, slices.Repeat([]string{"200 NoSuchKey"}, 5)...)
		require.Equal(t, want, race(http.MethodPost, "?delete", "<Delete><Object><Key>key</Key><ETag>"+etag+"</ETag></Object></Delete>"))

		users[0].Want(t, "404 NoSuchKey", "DELETE /never", "", "If-Match", "*")
		users[0].Want(t, "204", "DELETE /key", "")
	}

	// A client may repeat its DELETE, and the invisible marker is not a change of the object.
	u := NewBucket(t, s).Owner(t, 0)
	u.Want(t, "200", "PUT /key", "body")
	u.Want(t, "204", "DELETE /key", "")
	u.Want(t, "204", "DELETE /key", "", "If-Unmodified-Since", "Sat, 01 Jan 2000 00:00:00 GMT")
}
