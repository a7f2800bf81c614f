package s3

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/tenants/buckets"
	"gostore/common/httpd"
)

// Requests in which BUCKET stands for the name of a bucket.
const (
	enableVersioning = "PUT /BUCKET?versioning | " +
		"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	suspendVersioning = "PUT /BUCKET?versioning | " +
		"<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>"
	expireAfterADay = "PUT /BUCKET?lifecycle | <LifecycleConfiguration>" +
		"<Rule><Status>Enabled</Status><Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>"
)

func inBucket(name, text string) string { return strings.ReplaceAll(text, "BUCKET", name) }

// TestRequestsAreAuthorized checks that a request passes through all checks.
func TestRequestsAreAuthorized(t *testing.T) {
	store := newTestStore(t)
	private := store.newBucket("photos", buckets.Bucket{}, "null")
	published := store.newBucket("photos", buckets.Bucket{Public: true}, "numbered numbered")
	deleted := store.newBucket("photos", buckets.Bucket{Public: true}, "numbered marker")
	headFirst := "HEAD /BUCKET/cat?versionId=" + numberedIDOf("numbered", 1)

	for _, test := range []struct{ who, bucket, request, want string }{
		{"reader", private, "HEAD /BUCKET/cat", allowed},
		{"stranger", private, "HEAD /BUCKET/cat", denied},
		{"anonymous", private, "HEAD /BUCKET/cat", denied},
		{"reader", private, "PUT /BUCKET/cat", denied},
		{"writer", "photos-missing", "PUT /BUCKET/cat", "NoSuchBucket"},

		{"anonymous", published, "HEAD /BUCKET/cat", allowed},
		{"anonymous", published, headFirst, denied},
		{"anonymous", deleted, "HEAD /BUCKET/cat", "NoSuchKey"},
		{"reader", deleted, headFirst, allowed},
		{"anonymous", published, "HEAD /BUCKET/cat?response-content-type=text/html", "InvalidRequest"},
		{"reader", published, "HEAD /BUCKET/cat?response-content-type=text/html", allowed},

		{"reader", private, "HEAD /BUCKET | X-Amz-Expected-Bucket-Owner: alice", allowed},
		{"reader", private, "HEAD /BUCKET | X-Amz-Expected-Bucket-Owner: reader", denied},
		{"reader", private, "HEAD /BUCKET?x-amz-expected-bucket-owner=bob", denied},
		{"anonymous", published, "HEAD /BUCKET?x-amz-expected-bucket-owner=bob", allowed}, // ignored unless signed
		{"writer", "photos-new", "PUT /BUCKET | X-Amz-Expected-Bucket-Owner: writer", allowed},
		{"reader", private, "HEAD /BUCKET?x-amz-expected-bucket-owner%20=bob", "InvalidArgument"},
		{"reader", private, "HEAD /BUCKET?x-amz-expected-bucket-owner=%0A", "InvalidArgument"},

		{"writer", published, "PUT /BUCKET/cat | X-Amz-Acl: private", "NotImplemented"},
		{"writer", private, "PUT /BUCKET/cat | If-None-Match: *", "PreconditionFailed"},
		{"writer", private, "POST /BUCKET/cat?uploads | If-None-Match: *", "PreconditionFailed"},
		{"writer", private, "PUT /BUCKET/cat | X-Amz-Object-Lock-Mode: COMPLIANCE", "InvalidRequest"},
		{"writer", private, "PUT /BUCKET/cat?partNumber=1", "InvalidArgument"},
		{"admin", private, "DELETE /BUCKET/cat?versionId=", "InvalidArgument"},
		{"admin", private, "DELETE /BUCKET/cat?versionid=null", "NotImplemented"},
	} {
		assert.Equal(t, test.want, store.send(test.who, inBucket(test.bucket, test.request)), "%+v", test)
	}

	store.Admit = func(context.Context) error { return httpd.Unavailable("the index is outdated") }
	assert.Equal(t, "ServiceUnavailable", store.send("anonymous", "HEAD /"+published))
}

// TestLinksNeedTheSecret checks that both versions of presigned URLs are verified.
func TestLinksNeedTheSecret(t *testing.T) {
	store := newTestStore(t)
	text := "HEAD /" + store.newBucket("photos", buckets.Bucket{}, "null") + "/cat"
	store.setAccount("reader")

	for secret, want := range map[string]string{formSecret: allowed, "a guess": "SignatureDoesNotMatch"} {
		for _, link := range []*http.Request{
			signer.PreSignV2(*requestFromText(text), "reader", secret, 3600, false),
			signer.PreSignV4(*requestFromText(text), "reader", secret, "", region, 3600),
		} {
			assert.Equal(t, want, store.sendRequest(link), link.URL.String())
		}
	}
}

// TestOnlyReadersSeeMore checks that a public bucket shows others neither its name nor its tags.
func TestOnlyReadersSeeMore(t *testing.T) {
	store := newTestStore(t)
	bucket := store.newBucket("photos", buckets.Bucket{Public: true}, "null")
	own := store.newBucket("films", buckets.Bucket{}, "")

	for who, want := range map[string]bool{"reader": true, "stranger": false} {
		require.Equal(t, allowed, store.send(who, "GET /"))
		assert.Equal(t, want, strings.Contains(store.response.Body.String(), bucket), "%s lists buckets", who)

		require.Equal(t, allowed, store.send(who, "HEAD /"+bucket+"/cat"))
		assert.Equal(t, want, store.response.Header().Get("X-Amz-Tagging-Count") != "", "%s counts tags", who)
		assert.Empty(t, store.response.Header().Get(buckets.TagsHeader))

		require.Equal(t, allowed, store.send(who, "PUT /"+own+"/cat | X-Amz-Copy-Source: "+bucket+"/cat"))
		require.Equal(t, allowed, store.send(who, "GET /"+own+"/cat?tagging"))
		assert.Equal(t, want, strings.Contains(store.response.Body.String(), "secret"), "%s copies tags", who)
	}
}

// TestListingShowsNoMore checks that a listing has no deleted object, no key outside its prefix,
// and none from a bucket with a longer name.
func TestListingShowsNoMore(t *testing.T) {
	store := newTestStore(t)
	bucket := store.newBucket("photos", buckets.Bucket{Public: true}, "numbered numbered")
	store.addVersions(bucket+"/cow", "numbered marker")
	store.addVersions(bucket+"/crab", "null hiding")
	store.addVersions(bucket+"/dog", "null")
	store.addVersions(bucket+"0/cat", "null")

	for query, want := range map[string]int{"": 2, "?list-type=2": 2, "?prefix=c": 1, "?prefix=d&marker=a": 1} {
		require.Equal(t, allowed, store.send("anonymous", "GET /"+bucket+query))
		assert.Equal(t, want, strings.Count(store.response.Body.String(), "<Key>"), query)
	}
}

// TestSourceOfCopy checks that a copy reads only what a GET of the same account could read.
func TestSourceOfCopy(t *testing.T) {
	store := newTestStore(t)
	private := store.newBucket("photos", buckets.Bucket{}, "numbered numbered")
	published := store.newBucket("photos", buckets.Bucket{Public: true}, "numbered numbered")
	store.addVersions("photos-deleted/cat", "null")
	first := "/cat?versionId=" + numberedIDOf("numbered", 1)

	target := store.newBucket("films", buckets.Bucket{Public: true}, "") + "/copy"
	part := target + "?partNumber=1&uploadId=" + store.beginUpload("reader", "POST /"+target+"?uploads")

	for _, test := range []struct{ who, source, want string }{
		{"reader", private + "/cat", allowed},
		{"reader", "/" + private + first, allowed},
		{"stranger", private + "/cat", denied},
		{"stranger", private + "%2Fcat", denied},
		{"stranger", private + "/missing", denied},
		{"stranger", published + "/cat", allowed},
		{"stranger", published + first, denied},
		{"stranger", published + "/../" + private + "/cat", "NoSuchKey"},
		{"reader", private + "/cat | X-Amz-Copy-Source: dog", "NoSuchKey"}, // the signature is for "cat,dog"
		{"reader", "photos-deleted/cat", "NoSuchBucket"},
		{"reader", "%00parts/id/00001", "InvalidArgument"},
		{"reader", private, "InvalidArgument"},
		{"reader", private + "/cat?versionid=null", "NotImplemented"},
		{"reader", private + "/cat | X-Amz-Source-Expected-Bucket-Owner: alice", allowed},
		{"reader", private + "/cat | X-Amz-Source-Expected-Bucket-Owner: bob", denied},
		{"reader", private + "/cat | X-Amz-Copy-Source-If-Match: tag", allowed},
		{"reader", private + "/cat | X-Amz-Copy-Source-If-Match: ", allowed},
		{"reader", private + "/cat | X-Amz-Copy-Source-If-Match: other", "PreconditionFailed"},
	} {
		header := " | X-Amz-Copy-Source: " + test.source
		assert.Equal(t, test.want, store.send(test.who, "PUT /"+target+header), "%+v", test)

		if test.want != allowed { // a part would need the content
			assert.Equal(t, test.want, store.send(test.who, "PUT /"+part+header), "part: %+v", test)
		}
	}
}

// describeBucket returns those settings of a bucket that publish or delete objects.
func (s *testStore) describeBucket(name string) string {
	bucket := s.settingsOf(name)
	if !bucket.Exists() {
		return "missing"
	}

	var lifecycle buckets.Lifecycle
	require.NoError(s.t, s.buckets.LifecycleOf(name, bucket).Load(s.t.Context(), &lifecycle))

	words := []string{"private"}
	if bucket.Public {
		words = []string{"public"}
	}
	if bucket.Versioning != "" {
		words = append(words, bucket.Versioning)
	}
	if bucket.Policy != "" {
		words = append(words, "policy")
	}
	if len(lifecycle.Rules) > 0 {
		words = append(words, "rules")
	}
	return strings.Join(words, " ")
}

// TestChangesOfBucket takes one bucket through all changes. Without the right admin, an account
// must neither publish it nor weaken its versioning.
func TestChangesOfBucket(t *testing.T) {
	store := newTestStore(t)
	withMFA := func(status string) string {
		return strings.Replace(enableVersioning, "<Status>", "<MfaDelete>"+status+"</MfaDelete><Status>", 1)
	}

	for _, step := range []struct{ who, request, want, after string }{
		{"reader", "PUT /BUCKET", denied, "missing"},
		{"writer", "PUT /BUCKET | X-Amz-Acl: public-read", denied, "missing"},
		{"writer", "PUT /BUCKET | X-Amz-Grant-Read: uri=" + allUsersURI, denied, "missing"},
		{"writer", "PUT /BUCKET | X-Amz-Bucket-Object-Lock-Enabled: true", denied, "missing"},
		{"writer", "PUT /BUCKET%2Fcat", "InvalidBucketName", "missing"},
		{"admin", "PUT /BUCKET | X-Amz-Acl: public-read", allowed, "public"},
		{"writer", "DELETE /BUCKET", allowed, "missing"},
		{"writer", "PUT /BUCKET | X-Amz-Acl: private | <CreateBucketConfiguration/>", allowed, "private"},
		{"admin", "PUT /BUCKET | X-Amz-Acl: public-read", "BucketAlreadyOwnedByYou", "private"},
		{"writer", "PUT /BUCKET | X-Amz-Acl: public-read", "BucketAlreadyOwnedByYou", "private"},
		{"admin", "HEAD /BUCKET | X-Amz-Expected-Bucket-Owner: writer", allowed, "private"},

		{"writer", "PUT /BUCKET?acl | X-Amz-Acl: private", allowed, "private"},
		{"writer", "PUT /BUCKET?acl | X-Amz-Acl: public-read", denied, "private"},
		{"admin", "PUT /BUCKET?acl | X-Amz-Acl: public-read | <AccessControlPolicy/>", "NotImplemented", "private"},
		{"admin", "PUT /BUCKET?acl | X-Amz-Acl: public-read", allowed, "public"},
		{"admin", "PUT /BUCKET?acl | X-Amz-Acl: bucket-owner-full-control", allowed, "public"},
		{"admin", "PUT /BUCKET?acl", "NotImplemented", "public"},
		{"writer", "PUT /BUCKET?acl | X-Amz-Acl: private", denied, "public"},
		{"admin", "PUT /BUCKET?acl | X-Amz-Acl: private", allowed, "private"},

		{"admin", "PUT /BUCKET?policy | " + policyFor("GetObject", "films/*", ""), "MalformedPolicy", "private"},
		{"admin", "PUT /BUCKET?policy | " + policyFor("GetObject", "BUCKET/a", ""), allowed, "private policy"},
		{"admin", "PUT /BUCKET/a?acl | X-Amz-Acl: public-read", "NoSuchKey", "private policy"},
		{"writer", "DELETE /BUCKET?tagging", allowed, "private policy"},
		{"admin", "DELETE /BUCKET?policy", allowed, "private"},

		{"admin", strings.Replace(expireAfterADay, "1", "0", 1), "InvalidArgument", "private"},
		{"admin", expireAfterADay, allowed, "private rules"},
		{"admin", "DELETE /BUCKET?lifecycle", allowed, "private"},

		{"writer", enableVersioning, allowed, "private Enabled"},
		{"writer", "PUT /BUCKET?versioning | <V/>", "MalformedXML", "private Enabled"},
		{"writer", withMFA("Disabled"), allowed, "private Enabled"},
		{"writer", withMFA("Enabled"), "NotImplemented", "private Enabled"},
		{"writer", suspendVersioning, denied, "private Enabled"},
		{"writer", "DELETE /BUCKET", denied, "private Enabled"},
		{"admin", suspendVersioning, allowed, "private Suspended"},
		{"writer", "DELETE /BUCKET", denied, "private Suspended"},

		// The next bucket of this name inherits nothing.
		{"admin", expireAfterADay, allowed, "private Suspended rules"},
		{"admin", "DELETE /BUCKET", allowed, "missing"},
		{"writer", "PUT /BUCKET", allowed, "private"},
	} {
		require.Equal(t, step.want, store.send(step.who, inBucket("photos", step.request)), "%+v", step)
		require.Equal(t, step.after, store.describeBucket("photos"), "%+v", step)
	}
}

// TestWhichRequestsAwaitCaches fails if a change may be acknowledged before other programs apply it, or
// if an ordinary request has become slow. Each request is sent twice, like a retry.
func TestWhichRequestsAwaitCaches(t *testing.T) {
	store := newTestStore(t)
	waitsByRequest := map[string]int{
		enableVersioning:                       2,
		"PUT /BUCKET?acl | X-Amz-Acl: private": 2,
		"DELETE /BUCKET?policy":                2,
		expireAfterADay:                        2,
		"DELETE /BUCKET?lifecycle":             2,

		"PUT /BUCKET":            0,
		"DELETE /BUCKET/cat":     0,
		"DELETE /BUCKET?tagging": 0,
	}

	for request, want := range waitsByRequest {
		bucket := store.newBucket("photos", buckets.Bucket{}, "")
		store.numWaits = 0
		for range 2 {
			require.Equal(t, allowed, store.send("admin", inBucket(bucket, request)), request)
		}
		require.Equal(t, want, store.numWaits, request)
	}
}

// TestSlowRequests checks that a request changes nothing if it loses its account or its bucket
// while it sends its body.
func TestSlowRequests(t *testing.T) {
	store := newTestStore(t)
	bucket := store.newBucket("photos", buckets.Bucket{}, "null")
	source := store.newBucket("photos", buckets.Bucket{}, "null")

	revoke := func() { store.revokeAccount("admin") }
	recreate := func() {
		store.editBucket(bucket, func(settings *buckets.Bucket) {
			settings.ID += "+"
			settings.Created = settings.Created.AddDate(1, 0, 0)
		})
	}

	for _, text := range []string{
		"PUT /BUCKET/cat",
		"PUT /BUCKET/cat | X-Amz-Copy-Source: " + source + "/cat",
		"POST /BUCKET?delete | <Delete><Object><Key>cat</Key></Object></Delete>",
		"PUT /BUCKET?policy | " + policyFor("GetObject", "BUCKET/*", ""),
		suspendVersioning,
		expireAfterADay,
	} {
		text = inBucket(bucket, text)
		assert.Equal(t, denied, store.sendInterrupted("admin", text, revoke), text)
		assert.Equal(t, "NoSuchBucket", store.sendInterrupted("admin", text, recreate), text)
	}

	publish := "PUT /" + bucket + "?acl | X-Amz-Acl: public-read"
	assert.Equal(t, "NoSuchBucket", store.sendInterrupted("admin", publish, recreate))
	assert.Equal(t, "private", store.describeBucket(bucket))
	assert.Equal(t, "null", store.historyOf(bucket+"/cat"))
}

// TestBucketIsCreatedOnce checks that neither a slower request nor a restart replaces a bucket.
func TestBucketIsCreatedOnce(t *testing.T) {
	store := newTestStore(t)
	create := func() { require.Equal(t, allowed, store.send("writer", "PUT /photos")) }
	require.Equal(t, allowed, store.sendInterrupted("admin", "PUT /photos", create))

	initial := InitialBuckets{Names: []string{"photos", "films"}, Owner: "root"}
	require.NoError(t, store.buckets.Change(t.Context(), initial.addMissing))

	assert.Equal(t, "writer", store.settingsOf("photos").Owner)
	assert.Equal(t, "private", store.describeBucket("films"))
}

// TestChangeThroughAnotherService checks that requests for a bucket or an upload do not trust the
// cache.
func TestChangeThroughAnotherService(t *testing.T) {
	store := newTestStore(t)
	other := &buckets.Store{Metadata: store.Metadata}

	for _, text := range []string{"GET /BUCKET", "POST /BUCKET/cat?uploads", "GET /BUCKET/cat?uploadId=a"} {
		bucket := store.newBucket("photos", buckets.Bucket{}, "")
		require.Equal(t, allowed, store.send("writer", "HEAD /"+bucket))

		err := other.Change(t.Context(), func(all map[string]buckets.Bucket) error {
			delete(all, bucket)
			return nil
		})
		require.NoError(t, err)
		assert.Equal(t, "NoSuchBucket", store.send("writer", inBucket(bucket, text)), text)
	}
}
