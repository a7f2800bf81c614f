package s3

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/gate"
)

func defaultTests() []suite.Test {
	return []suite.Test{
		{Name: "S3DefaultLocksEveryWrite", Run: s3DefaultLocksEveryWrite},
		{Name: "S3DefaultIsNotDisplaced", Run: s3DefaultIsNotDisplaced},
		{Name: "S3DefaultInFailedWrites", Run: s3DefaultInFailedWrites, Needs: suite.OwnStore | suite.Simulated},
	}
}

// setDefault enables object lock, with a default retention unless the mode is "".
func (u User) setDefault(t *testing.T, want, mode string, days int) {
	t.Helper()

	rule := ""
	if mode != "" {
		const format = "<Rule><DefaultRetention><Mode>%s</Mode><Days>%d</Days></DefaultRetention></Rule>"
		rule = fmt.Sprintf(format, mode, days)
	}
	u.Want(t, want, "PUT ?object-lock",
		"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>"+rule+"</ObjectLockConfiguration>")
}

// requireDefault checks that a version has a default retention, which counts from began or later.
func (u User) requireDefault(t *testing.T, version, mode string, days int, began time.Time) {
	t.Helper()

	got := u.retentionOf(t, version)
	require.Equal(t, mode, got.mode, version)

	until, err := time.Parse(dateFormat, got.until)
	require.NoError(t, err, version)

	// It counts from a time that no clock has passed, so it may be a little longer.
	require.WithinRange(t, until.AddDate(0, 0, -days), began, time.Now().Add(time.Minute), version)
}

// slowWrite begins to write a key through the first API service. The version is added only by finish. The key
// must be in the folder in/.
type slowWrite func(t *testing.T, b *Bucket, key string) (finish func() suite.Answer)

// s3Writes returns every way in which S3 adds a version with content.
func s3Writes() map[string]slowWrite {
	const onePiece = 2 << 20 // too large for the shortcut of small objects

	return map[string]slowWrite{
		"empty":            emptyPut,
		"small":            slowPut(100, false),
		"one-piece":        slowPut(onePiece, false),
		"pieces":           slowPut(suite.MaxPiece+1, false),
		"hashed-small":     slowPut(100, true),
		"hashed-one-piece": slowPut(onePiece, true),
		"hashed-large":     slowPut(suite.MaxPiece+1, true),
		"conditional":      slowConditionalPut,
		"chunked":          slowChunkedPut,
		"small-form":       slowForm(100),
		"large-form":       slowForm(suite.MaxPiece + 1),
		"copy":             slowCopy,
		"multipart":        slowMultipart,
	}
}

// nativeWrites returns every way in which the native API adds a version with content.
func nativeWrites() map[string]slowWrite {
	return map[string]slowWrite{
		"native-small":       slowNativePut(100),
		"native-large":       slowNativePut(2 << 20),
		"native-conditional": slowNativePut(100, "If-None-Match", "*"),
		"tus":                slowTus,
		"empty-tus":          emptyTus,
	}
}

func emptyPut(t *testing.T, b *Bucket, key string) func() suite.Answer {
	return b.Owner(t, 0).later(t, "PUT /"+key, "")
}

// later returns a function that sends a request.
func (u User) later(t *testing.T, request, body string, header ...string) func() suite.Answer {
	method, target, _ := strings.Cut(request, " ")

	return func() suite.Answer {
		got, err := u.Do(t.Context(), method, target, body, header...)
		require.NoError(t, err)
		return got
	}
}

func slowPut(size int, hasHash bool) slowWrite {
	return func(t *testing.T, b *Bucket, key string) func() suite.Answer {
		body := suite.NewBody(size)
		announced := "UNSIGNED-PAYLOAD"
		if hasHash {
			announced = hash.Of(body).Hex()
		}
		return b.Owner(t, 0).begin(t, "PUT /"+key, string(body), "X-Amz-Content-Sha256", announced)
	}
}

func slowConditionalPut(t *testing.T, b *Bucket, key string) func() suite.Answer {
	return b.Owner(t, 0).begin(t, "PUT /"+key, "body", "If-None-Match", "*")
}

func slowChunkedPut(t *testing.T, b *Bucket, key string) func() suite.Answer {
	const chunks = "4\r\nbody\r\n0\r\nx-amz-checksum-crc32:26gLsg==\r\n\r\n"

	return b.Owner(t, 0).begin(t, "PUT /"+key, chunks, "X-Amz-Content-Sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
		"Content-Encoding", "aws-chunked", "X-Amz-Decoded-Content-Length", "4", "X-Amz-Trailer", "x-amz-checksum-crc32")
}

func slowForm(size int) slowWrite {
	return func(t *testing.T, b *Bucket, key string) func() suite.Answer {
		owner := b.Owner(t, 0)
		body := owner.newForm("").with("key", key).encode(string(suite.NewBody(size)))

		browser := User{Store: b.store, URL: owner.URL}
		return browser.begin(t, "POST ", body, "Content-Type", "multipart/form-data; boundary="+boundary)
	}
}

func slowCopy(t *testing.T, b *Bucket, key string) func() suite.Answer {
	source := NewBucket(t, b.store)
	source.Owner(t, 0).Want(t, "200", "PUT /source", "body")
	return b.Owner(t, 0).later(t, "PUT /"+key, "", "X-Amz-Copy-Source", source.Name+"/source")
}

func slowMultipart(t *testing.T, b *Bucket, key string) func() suite.Answer {
	u := b.Owner(t, 0)
	upload, parts := BeginUpload(t, u, "/"+key, "part")
	return u.later(t, "POST "+upload, parts)
}

func slowNativePut(size int, header ...string) slowWrite {
	return func(t *testing.T, b *Bucket, key string) func() suite.Answer {
		body := suite.NewBody(size)
		escaped := strings.ReplaceAll(key, "/", "%2F")
		digest := []string{"Digest", "SHA-256=" + hash.Of(body).String()}
		return b.nativeUser(t).begin(t, "PUT "+escaped, string(body), append(digest, header...)...)
	}
}

func slowTus(t *testing.T, b *Bucket, key string) func() suite.Answer {
	upload := b.openTus(t, key, 100, 50)
	return func() suite.Answer { return b.store.Patch(t, b.store.API[0], upload, 50, 100) }
}

func emptyTus(t *testing.T, b *Bucket, key string) func() suite.Answer {
	return func() suite.Answer { return b.createTus(t, b.store.API[0], key, 0) }
}

// s3DefaultLocksEveryWrite begins a write in every way, and then sets a default through the other API service.
// A version that does not get it can be deleted with a stolen key.
func s3DefaultLocksEveryWrite(t *testing.T, s *suite.Store) {
	b := newLockingBucket(t, s)
	u := b.Owner(t, 1)
	u.setDefault(t, "200", governance, 1) // no write may keep the default of its start

	writes := s3Writes()
	maps.Copy(writes, nativeWrites())

	// A few at a time, because the store ends a request whose body does not come.
	days := 1
	for ways := range slices.Chunk(slices.Sorted(maps.Keys(writes)), 6) {
		finishers := map[string]func() suite.Answer{}
		for _, way := range ways {
			finishers["in/"+way] = writes[way](t, b, "in/"+way)
		}

		days++
		u.setDefault(t, "200", compliance, days)

		for key, finish := range finishers {
			began := time.Now()
			got := finish()
			require.Contains(t, []int{http.StatusOK, http.StatusCreated, http.StatusNoContent}, got.Status,
				"%s: %s", key, got.Body)
			u.requireDefault(t, "/"+key, compliance, days, began)
		}
	}
}

// s3DefaultIsNotDisplaced sends the headers that have let uploads escape the default in other stores. Only a
// whole retention may take its place.
func s3DefaultIsNotDisplaced(t *testing.T, s *suite.Store) {
	b := newLockingBucket(t, s)
	u := b.Owner(t, 0)
	u.setDefault(t, "200", compliance, 10)
	began := time.Now()
	weaker := forDays(governance, 1)

	u.Want(t, "400 InvalidArgument", "PUT /key", "body", modeHeader, weaker.mode)
	u.Want(t, "400 InvalidArgument", "PUT /key", "body", untilHeader, weaker.until)
	native := b.nativeUser(t)
	native.Want(t, "400", "PUT key", "", weaker.headers("Digest", "SHA-256="+hash.Of(nil).String())...)
	native.Want(t, "400", "POST key", "", weaker.headers("Tus-Resumable", "1.0.0", "Upload-Length", "0")...)
	b.RequireBody(t, "key", "")

	for _, header := range [][]string{{holdHeader, "OFF"}, {holdHeader, "ON"}, retention{}.headers()} {
		u.Want(t, "200", "PUT /key", "body", header...)
		u.requireDefault(t, "/key", compliance, 10, began)
	}

	u.Want(t, "200", "PUT /source", "body", weaker.headers(holdHeader, "ON")...)
	require.Equal(t, weaker, u.retentionOf(t, "/source"))
	copying := []string{"X-Amz-Copy-Source", b.Name + "/source"}

	u.Want(t, "200", "PUT /copy", "", copying...)
	u.requireDefault(t, "/copy", compliance, 10, began)
	u.Want(t, "404 NoSuchObjectLockConfiguration", "GET /copy?legal-hold", "")

	own := forDays(governance, 2)
	u.Want(t, "200", "PUT /copy", "", own.headers(copying...)...)
	require.Equal(t, own, u.retentionOf(t, "/copy"))

	// The end of the default frees no version, and a copy gets no lock then.
	b.Owner(t, 1).setDefault(t, "200", "", 0)
	u.requireDefault(t, "/key", compliance, 10, began)
	id := IDOf(u.Want(t, "200", "PUT /copy", "", copying...))
	u.Want(t, "204", "DELETE /copy?versionId="+id, "")
}

// s3DefaultInFailedWrites has the tests that interfere with the creation of a version. They share a store.
func s3DefaultInFailedWrites(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)

	requireDefaultOfLastAttempt(t, s, set)
	requireNoLockInDeletedBuckets(t, s, set)
	requireNativeWritesKeepBucket(t, s, set)
}

// bucketOfCreation returns the bucket if a request to Elasticsearch creates the first version of in/key.
func bucketOfCreation(r *http.Request, body string) (bucket string, ok bool) {
	before, ok := strings.CutSuffix(r.URL.Path, "/in/key_1")
	isVersion := strings.Contains(body, `"blobs"`) // before that, a write only tests whether the index accepts writes
	if !ok || !isVersion {
		return "", false
	}
	return path.Base(before), true
}

// requireDefaultOfLastAttempt lets a resumable upload fail when it adds its version. The upload has recorded
// that version with the default of the time. Otherwise a client could save up a weak lock for later.
func requireDefaultOfLastAttempt(t *testing.T, s *suite.Store, set func(gate.Fault)) {
	b := newLockingBucket(t, s)
	u := b.Owner(t, 1)
	u.setDefault(t, "200", governance, 1)
	upload := b.openTus(t, "in/key", 100, 50)

	set(func(r *http.Request, body string) (int, string) {
		if _, ok := bucketOfCreation(r, body); ok {
			return gate.HangUp, ""
		}
		return 0, ""
	})
	suite.RequireStatus(t, http.StatusServiceUnavailable, s.Patch(t, s.API[0], upload, 50, 100))

	u.setDefault(t, "200", compliance, 2)
	began := time.Now()
	set(nil)
	s.AwaitOffset(t, s.API[0], upload, 100)
	u.requireDefault(t, "/in/key", compliance, 2, began)
}

// requireNoLockInDeletedBuckets deletes a bucket just before a write creates its version, in every
// way. The write must remove that version, or its lock. Otherwise the next owner of the name could
// never delete it.
func requireNoLockInDeletedBuckets(t *testing.T, s *suite.Store, set func(gate.Fault)) {
	var deletions sync.Map // a func() for each bucket
	set(func(r *http.Request, body string) (int, string) {
		bucket, _ := bucketOfCreation(r, body)
		if deleteBucket, ok := deletions.Load(bucket); ok {
			deleteBucket.(func())()
		}
		return 0, ""
	})

	tests := map[string]func(t *testing.T){}
	for way, write := range s3Writes() {
		tests[way] = func(t *testing.T) { requireUndone(t, s, write, &deletions) }
	}
	for way, write := range nativeWrites() {
		tests[way] = func(t *testing.T) { requireUnlocked(t, s, write, &deletions) }
	}

	// Each way waits twice for the caches, so with processes they run together.
	var running sync.WaitGroup
	for way, test := range tests {
		if s.IsSimulated() {
			t.Log(way) // a simulation has no subtests
			test(t)
		} else {
			running.Go(func() { t.Run(way, test) })
		}
	}
	running.Wait()
}

// newDoomedBucket returns a bucket with a default. It is deleted just before in/key gets a version.
func newDoomedBucket(t *testing.T, s *suite.Store, deletions *sync.Map) *Bucket {
	b := newLockingBucket(t, s)
	b.Owner(t, 0).setDefault(t, "200", compliance, 1)

	// If the deletion is slow, the API service repeats its write. Each attempt waits for the same deletion.
	other := b.Owner(t, 1)
	deleteBucket := sync.OnceFunc(func() {
		_, err := other.Do(context.WithoutCancel(t.Context()), http.MethodDelete, "", "")
		assert.NoError(t, err)
	})
	deletions.Store(b.Name, deleteBucket)
	t.Cleanup(deleteBucket) // so that it does not outlive the test
	return b
}

func requireUndone(t *testing.T, s *suite.Store, write slowWrite, deletions *sync.Map) {
	b := newDoomedBucket(t, s, deletions)

	got := write(t, b, "in/key")()
	if got.Status == http.StatusServiceUnavailable && !s.IsSimulated() {
		t.Logf("the deletion has delayed the write for too long: %s", got.Body)
		return
	}

	require.Equal(t, "404 NoSuchBucket", outcome(got))
	suite.RequireError(t, http.StatusNotFound, s.Get(t, b.Name+"/in/key"))
}

// requireUnlocked checks that a native write counts as one that came after the deletion of its
// bucket.
func requireUnlocked(t *testing.T, s *suite.Store, write slowWrite, deletions *sync.Map) {
	b := newDoomedBucket(t, s, deletions)

	got := write(t, b, "in/key")()
	if got.Status == http.StatusServiceUnavailable && !s.IsSimulated() {
		t.Logf("the deletion has delayed the write for too long: %s", got.Body)
		return
	}

	require.Less(t, got.Status, http.StatusMultipleChoices, "%s", got.Body)
	b.Owner(t, 1).Want(t, "404", "HEAD ", "")
	b.nativeUser(t).Want(t, "204", "DELETE in%2Fkey?version=1", "")
}

// requireNativeWritesKeepBucket adds a version after DeleteBucket has found its bucket empty. That
// must cancel the deletion, even without a default, because a client can lock the version at once.
func requireNativeWritesKeepBucket(t *testing.T, s *suite.Store, set func(gate.Fault)) {
	for _, way := range []string{"native-small", "tus"} {
		b := newLockingBucket(t, s)
		other := b.Owner(t, 1)
		other.Want(t, "200", "HEAD ", "")
		b.Owner(t, 0).Want(t, "200", "HEAD ", "") // so that both have the bucket in their caches

		isRemoval := func(r *http.Request, body string) bool {
			isChange := r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/buckets")
			return isChange && !strings.Contains(body, b.Name)
		}
		await, release := Hold(t, set, isRemoval)

		deletion := make(chan string, 1)
		go func() {
			got, _ := other.Do(t.Context(), http.MethodDelete, "", "") // an error shows in the outcome
			deletion <- outcome(got)
		}()
		await()

		got := nativeWrites()[way](t, b, "in/key")()
		require.Less(t, got.Status, http.StatusMultipleChoices, "%s: %s", way, got.Body)
		release()

		require.Contains(t, afterHold(s, "409 BucketNotEmpty"), <-deletion, way)
		other.Want(t, "200", "HEAD /in/key", "")
	}
}
