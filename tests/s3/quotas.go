package s3

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

func quotaTests() []suite.Test {
	return []suite.Test{
		{Name: "QuotaRefusesEveryWrite", Run: quotaRefusesEveryWrite, Needs: suite.OwnStore | suite.Simulated},
		{Name: "QuotaAddsEveryWrite", Run: quotaAddsEveryWrite, Needs: suite.OwnStore | suite.Simulated},
		{Name: "IdleStrangersTakeNoQuota", Run: idleStrangersTakeNoQuota, Needs: suite.OwnStore | suite.Simulated},
		{Name: "QuotaCountsAsUsage", Run: quotaCountsAsUsage, Needs: suite.OwnStore | suite.Simulated},
		{Name: "QuotaBelongsToName", Run: quotaBelongsToName, Needs: suite.OwnStore | suite.Simulated},
		{Name: "QuotaWithoutCount", Run: quotaWithoutCount, Needs: suite.OwnStore | suite.Simulated},
		{Name: "QuotaStopsFastClients", Run: quotaStopsFastClients, Needs: suite.OwnStore | suite.Simulated},
	}
}

const exceeded = "403 QuotaExceeded"

// Quota is the limit and the use of a bucket, in bytes.
type Quota struct {
	Limit int64
	Used  int64
}

// SetQuota sets the quota of a bucket, and returns the use that the command has counted.
func SetQuota(t *testing.T, s *suite.Store, bucket string, limit int64) (used int64) {
	t.Helper()

	var set map[string]Quota
	runJSON(t, s, &set, "quota", "set", bucket, strconv.FormatInt(limit, 10))
	require.Equal(t, limit, set[bucket].Limit)
	return set[bucket].Used
}

// Quotas returns what "gostore-admin quota" lists.
func Quotas(t *testing.T, s *suite.Store) map[string]Quota {
	t.Helper()

	var all map[string]Quota
	runJSON(t, s, &all, "quota")
	return all
}

// runJSON runs a command of gostore-admin that must succeed, and decodes its result.
func runJSON(t *testing.T, s *suite.Store, result any, args ...string) {
	t.Helper()

	out, err := s.Cluster.Admin(t.Context(), append(args, "--json")...).Output()
	require.NoError(t, err, "%s", out)
	require.NoError(t, json.Unmarshal(out, result))
}

// awaitLimit waits until both API services refuse a write because of this limit.
func (b *Bucket) awaitLimit(t *testing.T, limit int64) {
	t.Helper()

	for _, api := range b.store.API[:2] {
		suite.Eventually(t, time.Minute, func() error {
			got := b.createTus(t, api, "too-large", int(limit)+1)
			if !strings.Contains(string(got.Body), fmt.Sprintf("(%d bytes), so", limit)) {
				return fmt.Errorf("the limit is not %d: %d %s", limit, got.Status, got.Body)
			}
			return nil
		})
	}
}

// createTus sends the request that starts a resumable upload of a key.
func (b *Bucket) createTus(t *testing.T, api, key string, size int) suite.Answer {
	t.Helper()

	header := http.Header{"Tus-Resumable": {"1.0.0"}, "Upload-Length": {strconv.Itoa(size)}}
	return b.store.SendWith(t, http.MethodPost, suite.ObjectURL(api, b.Name+"/"+key), header, nil)
}

// openTus starts a resumable upload of size bytes, and sends some of them.
func (b *Bucket) openTus(t *testing.T, key string, size, sent int) suite.Upload {
	t.Helper()

	got := b.createTus(t, b.store.API[0], key, size)
	suite.RequireStatus(t, http.StatusCreated, got)

	upload := suite.Upload{ID: got.Header.Get("Location"), Name: b.Name + "/" + key, Body: suite.NewBody(size)}
	b.store.RequirePatch(t, b.store.API[0], upload, 0, sent)
	return upload
}

func requireExceeded(t *testing.T, got suite.Answer) {
	t.Helper()

	suite.RequireStatus(t, http.StatusForbidden, got)
	require.Contains(t, string(got.Body), "QuotaExceeded")
}

// quotaRefusesEveryWrite fills a bucket exactly. No way of writing may get another byte in, and
// everything else must still work.
func quotaRefusesEveryWrite(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := NewVersionedBucket(t, s)
	u := b.Owner(t, 0)

	id := IDOf(u.Want(t, "200", "PUT /source", "0123456789"))
	completed, parts := BeginUpload(t, u, "/completed", "12345")
	aborted, _ := BeginUpload(t, u, "/aborted", "123")
	resumable := b.openTus(t, "resumable", 9, 2)
	require.EqualValues(t, 20, SetQuota(t, s, b.Name, 20))
	b.awaitLimit(t, 20)
	files := s.ObjectFiles(t, s.Cluster.Data...)

	got := u.Want(t, exceeded, "PUT /key", "x")
	require.Regexp(t, `uses 20 B \(20 bytes\) of its quota of 20 B .* remove versions`, Field(got, "Message"))
	u.Want(t, exceeded, "PUT /key", "", "X-Amz-Copy-Source", b.Name+"/source")
	u.Want(t, exceeded, "PUT "+aborted+"&partNumber=2", "x")
	u.Want(t, exceeded, "PUT "+aborted+"&partNumber=2", "", "X-Amz-Copy-Source", b.Name+"/source")
	u.post(t, exceeded, u.newForm("").encode("x"))
	requireExceeded(t, b.createTus(t, s.API[0], "key", 1))
	requireExceeded(t, s.Patch(t, s.API[0], resumable, 2, 3))

	// These clients never send their bodies.
	got, err := s.BeginPut(t, s.API[0], b.Name+"/key", suite.NewBody(2<<20), 0).Answer(time.Minute)
	require.NoError(t, err)
	requireExceeded(t, got)

	body, sender := io.Pipe()
	defer sender.Close() // never fails
	request := u.request(t.Context(), http.MethodPut, "/key", body, "Expect", "100-continue")
	request.ContentLength = 2 << 20
	require.Equal(t, exceeded, outcome(answerTo(s, request)))

	require.ElementsMatch(t, files, s.ObjectFiles(t, s.Cluster.Data...), "a refused write has left shards")

	NewBucket(t, s).Owner(t, 0).Want(t, "200", "PUT /key", "", "X-Amz-Copy-Source", b.Name+"/source")
	b.RequireBody(t, "source", "0123456789")
	u.Want(t, "200", "PUT /folder/", "")
	u.Want(t, "200", "POST "+completed, parts)
	u.Want(t, "204", "DELETE "+aborted, "")
	u.Want(t, "204", "DELETE /source", "")
	require.EqualValues(t, 17, Quotas(t, s)[b.Name].Used, "a delete marker frees nothing")

	u.Want(t, "204", "DELETE /source?versionId="+id, "")
	require.EqualValues(t, 7, Quotas(t, s)[b.Name].Used)
}

// quotaAddsEveryWrite checks that an API service adds what it has accepted since the last count, and
// what is still arriving, but not what has failed. Maintenance does not run.
func quotaAddsEveryWrite(t *testing.T, s *suite.Store) {
	const limit = 100 << 20

	s = s.Quiet(t)
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	SetQuota(t, s, b.Name, limit)
	b.awaitLimit(t, limit)

	used := 0
	requireAdded := func(size int) {
		t.Helper()
		used += size
		got := b.createTus(t, s.API[0], "too-large", limit+1)
		require.Contains(t, string(got.Body), fmt.Sprintf("(%d bytes) of its quota", used))
	}

	u.Want(t, "200", "PUT /source", "0123456789")
	requireAdded(10)
	u.Want(t, "200", "PUT /copy", "", "X-Amz-Copy-Source", b.Name+"/source")
	requireAdded(10)
	u.Want(t, "200", "PUT /in-pieces", string(suite.NewBody(9<<20)))
	requireAdded(9 << 20)
	upload, _ := BeginUpload(t, u, "/parts", string(suite.NewBody(9<<20)))
	requireAdded(9 << 20)
	u.Want(t, "200", "PUT "+upload+"&partNumber=2", "", "X-Amz-Copy-Source", b.Name+"/source")
	requireAdded(10)
	u.post(t, "204", u.newForm("").encode("123"))
	requireAdded(3)
	s.Put(t, b.Name+"/native", suite.NewBody(7))
	requireAdded(7)
	b.openTus(t, "resumable", 9, 2)
	requireAdded(2)

	finish := u.begin(t, "PUT /failed", "body", "Content-MD5", "AAAAAAAAAAAAAAAAAAAAAA==", "Content-Length", "4")
	requireAdded(4)
	require.Equal(t, "400 BadDigest", outcome(finish()))
	requireAdded(-4)

	require.EqualValues(t, used, Quotas(t, s)[b.Name].Used)
}

// quotaCountsAsUsage compares the two counts, before and after the sweep. The bucket has more later
// versions than one search returns, and the next search begins at a name too long to start a range.
func quotaCountsAsUsage(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := NewBucket(t, s)
	u := b.Owner(t, 0)

	u.Want(t, "200", "PUT /replaced", "old content")
	u.Want(t, "200", "PUT /replaced", "new")
	u.Want(t, "200", "PUT /deleted", "content")
	u.Want(t, "204", "DELETE /deleted", "")
	s.Put(t, b.Name+"/native", suite.NewBody(100))
	s.Put(t, b.Name+"/native", suite.NewBody(200))
	s.Put(t, b.Name+"0/beside", suite.NewBody(300))

	open, _ := BeginUpload(t, u, "/open", "first attempt")
	u.Want(t, "200", "PUT "+open+"&partNumber=1", "part")
	completed, parts := BeginUpload(t, u, "/completed", "12345")
	u.Want(t, "200", "POST "+completed, parts)
	BeginUpload(t, NewBucket(t, s).Owner(t, 0), "/elsewhere", "part")
	b.openTus(t, "resumable", 9, 2)
	b.openTus(t, "finished", 9, 9)

	// A search returns 5,000 later versions: of three names above, of "many/", and of the first long key.
	long := "/" + strings.Repeat("x", 1000)
	for _, key := range []string{long + "a", long + "a", long + "b", long + "c", long + "c"} {
		u.Want(t, "200", "PUT "+key, "long")
	}
	var documents strings.Builder
	for i := range 4996 {
		fmt.Fprintf(&documents, `{"create":{"_id":"%s/many/%d_2"}}`+"\n", b.Name, i)
		fmt.Fprintf(&documents, `{"name":"%s/many/%d","version":2,"size":1,"hash":"x"}`+"\n", b.Name, i)
	}
	require.NoError(t, s.Bulk(t.Context(), documents.String()))

	const want = 3 + 300 + 4 + 5 + 2 + 9 + 3*4 + 4996
	require.EqualValues(t, want, SetQuota(t, s, b.Name, 1<<30))

	var usage map[string]struct{ Bytes, OldBytes, UploadBytes int }
	runJSON(t, s, &usage, "usage")
	require.Equal(t, want, usage[b.Name].Bytes+usage[b.Name].OldBytes+usage[b.Name].UploadBytes)

	s.RestartMaintenance(t, "ORPHAN_AGE=1h")
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		require.EqualValues(t, want, Quotas(t, s)[b.Name].Used, "during the sweep")
		if s.MaintenanceDocument(t, "sweep")["cursor"] == nil {
			return errors.New("the sweep has not ended")
		}
		return nil
	})
	require.EqualValues(t, want, Quotas(t, s)[b.Name].Used, "after the sweep")
}

// quotaBelongsToName deletes a bucket with a quota, and creates it again. It also checks what the
// operator sees.
func quotaBelongsToName(t *testing.T, s *suite.Store) {
	s = s.Collected(t)
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	SetQuota(t, s, b.Name, 20)
	b.awaitLimit(t, 20)

	u.Want(t, "204", "DELETE ", "")
	u.Want(t, "200", "PUT ", "")
	got := u.Want(t, exceeded, "PUT /key", strings.Repeat("x", 21))
	require.NotContains(t, Field(got, "Message"), "versioning")

	// The fields of the form do not fit, but the largest file that it allows does.
	u.post(t, "204", u.newForm(`, ["content-length-range", 0, 17]`).encode(strings.Repeat("x", 17)))
	label := `{bucket="` + b.Name + `"}`
	s.RequireGauges(t, "quota_limit_bytes"+label+" 20", "quota_used_bytes"+label+" 17")
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		out, err := s.Cluster.Admin(t.Context(), "status").Output()
		if err != nil || !strings.Contains(string(out), "warning: bucket "+b.Name+" uses 17 B of its quota of 20 B") {
			return fmt.Errorf("status does not succeed with a warning: %v: %s", err, out)
		}
		return nil
	})

	for _, args := range [][]string{{"set", b.Name, "1,5GiB"}, {"set", "No_Bucket", "1"}, {"remove", "other"}} {
		require.Error(t, s.Cluster.Admin(t.Context(), append([]string{"quota"}, args...)...).Run(), args)
	}
	require.Equal(t, map[string]Quota{b.Name: {Limit: 20, Used: 17}}, Quotas(t, s))

	require.NoError(t, s.Cluster.Admin(t.Context(), "quota", "remove", b.Name).Run())
	awaitPut(t, u, time.Minute, "200", strings.Repeat("x", 21))
	require.Empty(t, Quotas(t, s))
}

// awaitPut repeats a PUT until it has an outcome.
func awaitPut(t *testing.T, u User, timeout time.Duration, want, body string) {
	t.Helper()

	suite.Eventually(t, timeout, func() error {
		got, err := u.Do(t.Context(), http.MethodPut, "/awaited", body)
		if err == nil && outcome(got) != want {
			return fmt.Errorf("want %s, got %d %s", want, got.Status, got.Body)
		}
		return err
	})
}

// quotaWithoutCount gives the API services an old count. It must still hold, but a 403 must not rest
// on the writes since then: they may have been deleted.
func quotaWithoutCount(t *testing.T, s *suite.Store) {
	const age = 10 * time.Minute

	s = s.Quiet(t)
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	count := map[string]any{"began": time.Now().Add(-age), "took": age, "bytes": map[string]int{b.Name: 10}}
	s.SetMaintenanceDocument(t, "quota-count", count)
	limits := fmt.Sprintf(`{"index":{"_id":"quotas"}}`+"\n"+`{"limits":{%q:20}}`+"\n", b.Name)
	require.NoError(t, s.Bulk(t.Context(), limits))
	b.awaitLimit(t, 20)

	u.Want(t, exceeded, "PUT /key", "12345678901")
	u.Want(t, "200", "PUT /key", "123456")
	u.Want(t, "503 ServiceUnavailable", "PUT /other", "123456")
	u.Want(t, "204", "DELETE /key", "")

	s.RestartMaintenance(t, "ORPHAN_AGE=1h")
	awaitPut(t, u, time.Minute, "200", strings.Repeat("x", 20))
}

// quotaStopsFastClients lets sixteen clients write through two API services, with the default settings.
// Each service knows its own writes, so neither may exceed the quota on its own, however fast they are.
func quotaStopsFastClients(t *testing.T, s *suite.Store) {
	const (
		size  = 64 << 10
		limit = 200 * size
	)

	s = s.Maintained(t, "ORPHAN_AGE=1h")
	b := NewBucket(t, s)
	other := NewBucket(t, s).Owner(t, 0)
	SetQuota(t, s, b.Name, limit)
	b.awaitLimit(t, limit)

	var keys sync.Map
	var clients sync.WaitGroup
	for i := range 16 {
		u := b.Owner(t, i%2)
		clients.Go(func() {
			for n := 0; ; n++ {
				key := fmt.Sprintf("/%d-%d", i, n)
				got, err := u.Do(t.Context(), http.MethodPut, key, string(suite.NewBody(size)))
				if !assert.NoError(t, err) || outcome(got) == exceeded {
					return
				}
				if !assert.Equal(t, "200", outcome(got)) || !assert.Less(t, n*size, limit) {
					return
				}
				keys.Store(key, true)
			}
		})
	}
	clients.Wait()
	other.Want(t, "200", "PUT /key", string(suite.NewBody(size)))

	used := Quotas(t, s)[b.Name].Used
	t.Logf("the bucket has %d of %d bytes", used, limit)
	require.Greater(t, used, int64(limit/2))
	require.LessOrEqual(t, used, int64(2*limit), "one of the two API services has exceeded the quota on its own")

	u := b.Owner(t, 0)
	for key := range keys.Range {
		u.Want(t, "204", "DELETE "+key.(string), "")
	}
	awaitPut(t, u, 2*time.Minute, "200", string(suite.NewBody(limit)))
}
