package s3

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

func accessTests() []suite.Test {
	return []suite.Test{
		{Name: "S3UploadEndsWithBucket", Run: s3UploadEndsWithBucket},
		{Name: "S3BucketDeletedInMidPut", Run: s3BucketDeletedInMidPut},
		{Name: "S3PutIsConfirmed", Run: s3PutIsConfirmed, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3PutInMidBucketDeletion", Run: s3PutInMidBucketDeletion, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3SettingsChangeInMidPut", Run: s3SettingsChangeInMidPut},
		{Name: "LogsShowNoSecrets", Run: logsShowNoSecrets, Needs: suite.OwnStore | suite.Simulated},
		{Name: "NativeAPINeedsAccount", Run: nativeAPINeedsAccount, Needs: suite.OwnStore},
		{Name: "S3BucketReplacedInMidBody", Run: s3BucketReplacedInMidBody},
		{Name: "S3WrongSignature", Run: s3WrongSignature},
		{Name: "S3OtherOrigins", Run: s3OtherOrigins, Needs: suite.OwnStore | suite.Simulated},
	}
}

// User sends requests for a bucket to one API service, and never retries them. Without a key it does not sign them.
type User struct {
	Store       *suite.Store
	URL         string // of the bucket
	Key, Secret string
}

// Owner returns the account that has created the bucket.
func (b *Bucket) Owner(t *testing.T, api int) User {
	account, err := b.store.Cluster.Account()
	require.NoError(t, err)
	return User{b.store, b.Clients[api].EndpointURL().String() + "/" + b.Name, account.Key, account.Secret}
}

// request returns a request for a path such as "/key?tagging". header has names and values in turn.
func (u User) request(ctx context.Context, method, path string, body io.Reader, header ...string) *http.Request {
	r, err := http.NewRequestWithContext(ctx, method, u.URL+path, body)
	if err != nil {
		panic(err) // a mistake in the test
	}
	for field := range slices.Chunk(header, 2) {
		r.Header.Set(field[0], field[1])
	}
	r.Header.Set("X-Amz-Content-Sha256", cmp.Or(r.Header.Get("X-Amz-Content-Sha256"), "UNSIGNED-PAYLOAD"))
	return signer.SignV4(*r, u.Key, u.Secret, "", "us-east-1")
}

// Do sends a request for a path such as "/key?tagging". header has names and values in turn.
func (u User) Do(ctx context.Context, method, path, body string, header ...string) (suite.Answer, error) {
	r := u.request(ctx, method, path, nil, header...)
	return u.Store.DoWith(ctx, method, r.URL.String(), r.Header, []byte(body))
}

// Want sends a request such as "GET /key". The outcome must be "200" or "404 NoSuchKey", for example.
func (u User) Want(t *testing.T, want, request, body string, header ...string) suite.Answer {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	got, err := u.Do(t.Context(), method, path, body, header...)
	require.NoError(t, err)
	require.Equal(t, want, outcome(got), "%s %v: %.500s", request, header, got.Body)
	return got
}

// begin sends a request without its body, and returns when the store asks for that. finish sends it.
func (u User) begin(t *testing.T, request, body string, header ...string) (finish func() suite.Answer) {
	method, path, _ := strings.Cut(request, " ")
	asked, answered := make(chan struct{}), make(chan suite.Answer, 1)
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{Got100Continue: func() { close(asked) }})
	from, pipe := io.Pipe()
	t.Cleanup(func() { _ = pipe.Close() }) // never fails
	r := u.request(ctx, method, path, from, append(header, "Expect", "100-continue")...)
	r.ContentLength = int64(len(body))
	go func() { answered <- answerTo(u.Store, r) }()
	select {
	case <-asked:
	case got := <-answered:
		require.FailNow(t, "the store has not asked for the body", "%s: %d %s", request, got.Status, got.Body)
	}
	return func() suite.Answer {
		_, _ = io.WriteString(pipe, body) // the response says what went wrong
		_ = pipe.Close()
		return <-answered
	}
}

// answerTo sends a request. After an error, the status is 0 and the body has the message.
func answerTo(s *suite.Store, r *http.Request) suite.Answer {
	response, err := s.HTTP.Do(r)
	if err != nil {
		return suite.Answer{Body: []byte(err.Error())}
	}
	defer response.Body.Close()          // ignore the error: ReadAll reads the whole body
	body, _ := io.ReadAll(response.Body) // the test compares it
	return suite.Answer{Status: response.StatusCode, Header: response.Header, Body: body}
}

func outcome(got suite.Answer) string {
	return strings.TrimSpace(fmt.Sprint(got.Status, " ", Field(got, "Code")))
}

// Field returns the text of the first XML element with a name.
func Field(got suite.Answer, name string) string {
	if found := regexp.MustCompile("<" + name + "(?: [^>]*)?>([^<]*)").FindSubmatch(got.Body); found != nil {
		return string(found[1])
	}
	return ""
}

// Hold delays the requests to Elasticsearch that match. It returns funcs that wait for the first, and let all go on.
// Elasticsearch gets them even if their sender no longer waits.
func Hold(t *testing.T, set func(gate.Fault), match func(r *http.Request, body string) bool) (await, release func()) {
	arrived, released := make(chan struct{}), make(chan struct{})
	arrive, release := sync.OnceFunc(func() { close(arrived) }), sync.OnceFunc(func() { close(released) })
	t.Cleanup(release)
	set(func(r *http.Request, body string) (int, string) {
		if match(r, body) {
			arrive()
			<-released
			*r = *r.WithContext(t.Context())
		}
		return 0, ""
	})
	return func() {
		select {
		case <-arrived:
		case <-time.After(time.Minute):
			require.FailNow(t, "the request to Elasticsearch has not arrived")
		}
	}, release
}

// afterHold returns the outcomes that a request may have after Hold has delayed it. With processes, a
// busy machine may hold it for longer than the API service waits.
func afterHold(s *suite.Store, want string) []string {
	if s.IsSimulated() {
		return []string{want}
	}
	return []string{want, "503 ServiceUnavailable"}
}

const allBuckets = "*"

// addStranger adds an account that may use only the bucket "strangers".
func addStranger(t *testing.T, owner User) (stranger User) {
	stranger = addAccount(t, owner, cluster.Account{Key: "stranger", Write: []string{"strangers"}})
	stranger.URL = owner.URL[:strings.LastIndex(owner.URL, "/")] + "/strangers"
	stranger.Want(t, "200", "PUT ", "")
	return stranger
}

// addAccount adds an account with the permissions of a, and returns it as a user of the same bucket as u.
func addAccount(t *testing.T, u User, a cluster.Account) User {
	u.Key = cmp.Or(a.Key, rand.Text())
	args := append([]string{"set", u.Key, "no-such-bucket"}, a.Write...) // set needs at least one right
	for _, bucket := range a.Read {
		args = append(args, bucket+":read")
	}
	for _, bucket := range a.Admin {
		args = append(args, bucket+":admin")
	}

	u.Secret = RunAccount(t, u.Store, args...)
	u.AwaitOutcome(t, "200")
	return u
}

// removeAccount removes the account of u.
func removeAccount(t *testing.T, u User) {
	RunAccount(t, u.Store, "remove", u.Key)
	u.Want(t, "403 InvalidAccessKeyId", "GET ", "")
}

// RunAccount runs the command account, which must succeed. It returns the new secret, or the list of accounts.
func RunAccount(t *testing.T, s *suite.Store, args ...string) string {
	t.Helper()

	var stderr strings.Builder
	cmd := s.Cluster.AccountCommand(t.Context(), args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	require.NoError(t, err, stderr.String())
	return strings.TrimSpace(strings.TrimPrefix(string(out), "secret:"))
}

// AwaitOutcome waits until ListBuckets has an outcome.
func (u User) AwaitOutcome(t *testing.T, want string) {
	u.URL = u.URL[:strings.LastIndex(u.URL, "/")]
	suite.Eventually(t, time.Minute, func() error {
		got, err := u.Do(t.Context(), http.MethodGet, "/", "")
		if err == nil && outcome(got) != want {
			err = fmt.Errorf("%s", got.Body)
		}
		return err
	})
}

// s3PublicBucket checks that a public bucket shows only its newest versions, and only until it is private again.
func s3PublicBucket(t *testing.T, s *suite.Store) {
	b := NewVersionedBucket(t, s.Maintained(t))
	owner := b.Owner(t, 0)
	nobody, stranger := User{Store: b.store, URL: owner.URL}, addStranger(t, owner)
	owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	require.Contains(t, string(owner.Want(t, "200", "GET ?acl", "").Body), "AllUsers")
	owner.Want(t, "200", "PUT /key", "secret")
	owner.Want(t, "200", "PUT /key", "public", "X-Amz-Tagging", "a=secret")
	id := Field(owner.Want(t, "200", "POST /key?uploads", ""), "UploadId")

	visitor := stranger
	visitor.URL = owner.URL
	for _, u := range []User{nobody, visitor} {
		got := u.Want(t, "200", "GET /key", "")
		require.Equal(t, "public", string(got.Body))
		require.Empty(t, got.Header.Get("X-Amz-Tagging-Count"))
		u.Want(t, "200", "HEAD /key", "")
		require.Equal(t, "key", Field(u.Want(t, "200", "GET ?list-type=2", ""), "Key"))
		for _, path := range []string{
			"?versions", "?uploads", "?tagging", "?acl", "?lifecycle", "?versioning",
			"/key?versionId=1", "/key?tagging", "/key?attributes", "/key?uploadId=" + id,
		} {
			u.Want(t, "403 AccessDenied", "GET "+path, "")
		}
		u.Want(t, "403", "HEAD /key?versionId=1", "")
		u.Want(t, "403 AccessDenied", "PUT ?acl", "", "X-Amz-Acl", "private")
	}
	stranger.Want(t, "403 AccessDenied", "PUT /copy", "", "X-Amz-Copy-Source", b.Name+"/key?versionId=1")
	stranger.Want(t, "200", "PUT /copy", "", "X-Amz-Copy-Source", b.Name+"/key")
	require.Empty(t, Field(stranger.Want(t, "200", "GET /copy?tagging", ""), "Value"))

	owner.Want(t, "501 NotImplemented", "PUT ?acl", "", "X-Amz-Acl", "public-read-write")
	owner.Want(t, "501 NotImplemented", "PUT /key?acl", "", "X-Amz-Acl", "private")
	owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "private")
	nobody.Want(t, "403 AccessDenied", "GET /key", "")
	require.Equal(t, "public", string(owner.Want(t, "200", "GET /key", "").Body))

	forger := owner
	forger.Secret = "guess"
	forger.Want(t, "403 SignatureDoesNotMatch", "GET /forged", "")
	for _, line := range []string{
		"/key status=200 .* account=" + owner.Key, "/key status=200 .* account=stranger", "/key status=200 .* account=-",
		"/forged status=403 .* account=-",
	} {
		suite.AwaitLine(t, b.store.Cluster.API[0].LogFile(), line)
	}
}

// s3UploadEndsWithBucket deletes a bucket with an upload, and creates it again. The upload must not be in the new one.
func s3UploadEndsWithBucket(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	first, second := b.Owner(t, 0), b.Owner(t, 1)
	upload, parts := BeginUpload(t, second, "/key", "secret")
	first.Want(t, "204", "DELETE ", "")
	first.Want(t, "200", "PUT ", "")
	for _, u := range []User{second, first} {
		u.Want(t, "404 NoSuchUpload", "POST "+upload, parts)
		u.Want(t, "404 NoSuchUpload", "GET "+upload, "")
		require.Empty(t, Field(u.Want(t, "200", "GET ?uploads", ""), "Key"))
	}
}

// BeginUpload starts an upload and sends its parts. It returns the path and the body of the request to complete it.
func BeginUpload(t *testing.T, u User, path string, parts ...string) (upload, complete string) {
	t.Helper()
	upload = path + "?uploadId=" + Field(u.Want(t, "200", "POST "+path+"?uploads", ""), "UploadId")
	for i, body := range parts {
		got := u.Want(t, "200", fmt.Sprintf("PUT %s&partNumber=%d", upload, i+1), body)
		complete += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, got.Header.Get("ETag"))
	}
	return upload, "<CompleteMultipartUpload>" + complete + "</CompleteMultipartUpload>"
}

// s3BucketDeletedInMidPut deletes a bucket while a PUT waits for its body. The PUT must fail and leave no version, even
// if the bucket is created again.
func s3BucketDeletedInMidPut(t *testing.T, s *suite.Store) {
	for api := range 2 {
		for _, again := range []bool{false, true} {
			b := NewBucket(t, s)
			owner := b.Owner(t, 0)
			finish := b.Owner(t, api).begin(t, "PUT /key", "secret")
			owner.Want(t, "204", "DELETE ", "")
			if again {
				owner.Want(t, "200", "PUT ", "")
			}
			require.Equal(t, "404 NoSuchBucket", outcome(finish()), "a PUT into a bucket that is gone does not fail")
			suite.RequireError(t, http.StatusNotFound, s.Get(t, b.Name+"/key"))
		}
	}
}

// s3BucketReplacedInMidBody holds back the bodies of requests until their bucket was deleted and
// created again. They must not touch an object of the new bucket.
func s3BucketReplacedInMidBody(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	finishDelete := u.begin(t, "POST ?delete", deleteKey)
	finishPut := u.begin(t, "PUT /key", "replaced")

	u.Want(t, "204", "DELETE ", "")
	u.Want(t, "200", "PUT ", "")
	u.Want(t, "200", "PUT /key", "body")

	require.Equal(t, "404 NoSuchBucket", outcome(finishDelete()))
	require.Equal(t, "404 NoSuchBucket", outcome(finishPut()))
	require.Equal(t, "body", string(u.Want(t, "200", "GET /key", "").Body))
}

// s3PutIsConfirmed deletes a bucket after a PUT has sent its body, but before Elasticsearch has its version. The client
// must not hear that the object is stored.
func s3PutIsConfirmed(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	u := NewBucket(t, s).Owner(t, 0)
	await, release := Hold(t, set, func(r *http.Request, _ string) bool {
		return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/key_1")
	})
	var putting sync.WaitGroup
	defer putting.Wait()
	defer release()
	putting.Go(func() {
		got, err := u.Do(t.Context(), http.MethodPut, "/key", "body")
		assert.NoError(t, err)
		assert.Contains(t, afterHold(s, "404 NoSuchBucket"), outcome(got),
			"a PUT whose bucket is deleted meanwhile does not get the error of confirmBucket")
	})
	await()
	u.Want(t, "204", "DELETE ", "")
}

// s3PutInMidBucketDeletion puts an object after a deletion has found the bucket empty. The bucket must stay.
func s3PutInMidBucketDeletion(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	b := NewBucket(t, s)
	await, release := Hold(t, set, func(r *http.Request, body string) bool {
		return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/buckets") && !strings.Contains(body, b.Name)
	})
	first, second := b.Owner(t, 0), b.Owner(t, 1)
	var deleting sync.WaitGroup
	defer deleting.Wait()
	defer release()
	deleting.Go(func() {
		got, err := first.Do(t.Context(), http.MethodDelete, "", "")
		assert.NoError(t, err)
		assert.Contains(t, afterHold(s, "409 BucketNotEmpty"), outcome(got))
	})
	await()
	second.Want(t, "200", "PUT /key", "kept")
	release()
	deleting.Wait()
	second.Want(t, "200", "HEAD ", "")
	b.RequireBody(t, "key", "kept")
}

// s3WrongSignature sends requests without a signature, with a wrong one, and with that of another
// request. None may read, store or delete anything.
func s3WrongSignature(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	owner.Want(t, "200", "PUT /key", "body")

	const mismatch = "403 SignatureDoesNotMatch"
	for refusal, u := range map[string]User{
		mismatch:                 {Store: s, URL: owner.URL, Key: owner.Key, Secret: "guess"},
		"403 InvalidAccessKeyId": {Store: s, URL: owner.URL, Key: "unknown", Secret: owner.Secret},
		"403 AccessDenied":       {Store: s, URL: owner.URL},
	} {
		u.Want(t, refusal, "PUT /new", "forged")
		u.Want(t, refusal, "PUT /key", "forged")
		u.Want(t, refusal, "DELETE /key", "")
		u.Want(t, refusal, "GET /key", "")
		u.Want(t, refusal, "GET ?list-type=2", "")
	}

	redirected := owner.request(t.Context(), http.MethodPut, "/key", strings.NewReader("forged"))
	redirected.URL.Path += "2"
	require.Equal(t, mismatch, outcome(answerTo(s, redirected)), "a signature is valid for another key")

	link, err := b.Clients[0].Presign(t.Context(), http.MethodGet, b.Name, "key", time.Hour, nil)
	require.NoError(t, err)
	got := s.SendWith(t, http.MethodPut, link.String(), http.Header{}, []byte("forged"))
	require.Equal(t, mismatch, outcome(got), "a link for a GET allows a PUT")

	require.Equal(t, []string{"key"}, pages(t, b.Clients[0], b.Name, "", "", 10))
	b.RequireBody(t, "key", "body")

	log := s.Cluster.API[0].LogFile()
	suite.AwaitLine(t, log, b.Name+"/key status=200 .* account="+owner.Key)
	suite.AwaitLine(t, log, b.Name+"/key2 status=403 .* account=-")
}

// s3OtherOrigins uploads to a presigned URL as a page in a browser does. Its preflight has no valid
// signature, and must succeed only for a page in ALLOWED_ORIGINS.
func s3OtherOrigins(t *testing.T, s *suite.Store) {
	const page = "https://app.example"
	s = s.Maintained(t, "ALLOWED_ORIGINS="+page)
	client, bucket := NewClient(t, s, 0)
	link, err := client.PresignedPutObject(t.Context(), bucket, "key", time.Hour)
	require.NoError(t, err)

	header := http.Header{"Origin": {page}, "Access-Control-Request-Method": {http.MethodPut}}
	for _, method := range []string{http.MethodOptions, http.MethodPut} {
		got := s.SendWith(t, method, link.String(), header, nil)
		require.Less(t, got.Status, http.StatusMultipleChoices, "%s: %s", method, got.Body)
		require.Equal(t, page, got.Header.Get("Access-Control-Allow-Origin"), method)
	}

	header.Set("Origin", "https://other.example")
	got := s.SendWith(t, http.MethodOptions, link.String(), header, nil)
	require.Empty(t, got.Header.Get("Access-Control-Allow-Origin"))
}
