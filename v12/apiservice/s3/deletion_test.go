package s3

import (
	"encoding/xml"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/tenants/buckets"
	"gostore/tools/gate"
)

// deleteAlone deletes the object cat, and returns the outcome. id and tag may be empty.
func (s *testStore) deleteAlone(who, bucket, id, tag string) string {
	text := "DELETE /" + bucket + "/cat"
	if id != "" {
		text += "?versionId=" + id
	}
	if tag != "" {
		text += " | If-Match: " + tag
	}
	return s.send(who, text)
}

// deleteInBatch is like deleteAlone, but uses DeleteObjects.
func (s *testStore) deleteInBatch(who, bucket, id, tag string) string {
	object := "<Key>cat</Key><VersionId>" + id + "</VersionId>"
	if tag != "" {
		object += "<ETag>" + tag + "</ETag>"
	}
	body := "<Delete><Quiet>true</Quiet><Object>" + object + "</Object></Delete>"
	outcome := s.send(who, "POST /"+bucket+"?delete | "+body)
	if outcome != allowed {
		return outcome
	}

	var result deleteObjectsResult
	require.NoError(s.t, xml.Unmarshal(s.response.Body.Bytes(), &result))
	require.Empty(s.t, result.Deleted, "a quiet batch reports only failures")
	if len(result.Errors) > 0 {
		return result.Errors[0].Code
	}
	return allowed
}

// TestWhatIsDeleted checks who may delete what, and which versions are left. A batch must do the
// same as a single DELETE. Versions are listed oldest first, with "-" for a removed one.
func TestWhatIsDeleted(t *testing.T) {
	const failed = "PreconditionFailed"
	store := newTestStore(t)
	first := numberedIDOf("numbered", 1)

	for _, test := range []struct{ who, versioning, before, id, tag, want, after string }{
		{"reader", "", "null", "", "", denied, "null"},
		{"writer", "", "", "", "", allowed, ""},
		{"writer", "", "native numbered null", "", "", allowed, "- numbered null hiding"},
		{"writer", "", "native numbered hiding", "", "", allowed, "- numbered hiding"},
		{"writer", "Enabled", "native null", "", "", allowed, "native null marker"},
		{"writer", "Suspended", "native", "", "", allowed, "native null-marker"},

		// Only admin deletes versions, unless a plain DELETE would do the same.
		{"writer", "", "null", "null", "", allowed, "-"},
		{"writer", "", "native", numberedIDOf("native", 1), "", denied, "native"},
		{"writer", "Enabled", "numbered", first, "", denied, "numbered"},
		{"writer", "Enabled", "null", "null", "", denied, "null"},
		{"writer", "Suspended", "null", "null", "", denied, "null"},

		// An ID names one version.
		{"admin", "Enabled", "numbered numbered", first, "", allowed, "- numbered"},
		{"admin", "Enabled", "numbered marker", numberedIDOf("marker", 2), "", allowed, "numbered -"},
		{"admin", "Enabled", "null null numbered", "null", "", allowed, "- - numbered"},
		{"admin", "Enabled", "numbered", "null", "", allowed, "numbered"},
		{"admin", "Enabled", "numbered", "2-abc", "", allowed, "numbered"},
		{"admin", "Enabled", "numbered", "1-abc", "", "NoSuchVersion", "numbered"},
		{"admin", "Enabled", "null", first, "", allowed, "null"},

		{"writer", "", "null", "", "tag", allowed, "null hiding"},
		{"writer", "", "null", "", "other", failed, "null"},
		{"writer", "Enabled", "numbered", "", "other", failed, "numbered"},
		{"admin", "Enabled", "numbered marker", first, "tag", allowed, "- marker"},
		{"admin", "Enabled", "numbered", first, "other", failed, "numbered"},
	} {
		settings := buckets.Bucket{Versioning: test.versioning}

		bucket := store.newBucket("photos", settings, test.before)
		assert.Equal(t, test.want, store.deleteAlone(test.who, bucket, test.id, test.tag), "%+v", test)
		assert.Equal(t, test.after, store.historyOf(bucket+"/cat"), "%+v", test)

		bucket = store.newBucket("photos", settings, test.before)
		assert.Equal(t, test.want, store.deleteInBatch(test.who, bucket, test.id, test.tag), "batch: %+v", test)
		assert.Equal(t, test.after, store.historyOf(bucket+"/cat"), "batch: %+v", test)
	}
}

// TestHidingVersionHasNoID checks that no ID removes a version that clients do not see. That would
// bring a deleted object back.
func TestHidingVersionHasNoID(t *testing.T) {
	store := newTestStore(t)
	bucket := store.newBucket("photos", buckets.Bucket{}, "numbered")

	hiding := versionOfKind("hiding")
	hiding.Name = bucket + "/cat"
	delete(hiding.Headers, buckets.VersionHeader)
	_, err := store.Metadata.Add(t.Context(), hiding)
	require.NoError(t, err)

	assert.Equal(t, allowed, store.deleteAlone("admin", bucket, numberedIDOf("hiding", 2), ""))
	assert.Equal(t, "numbered hiding", store.historyOf(hiding.Name))
}

// TestRepeatedDeletion checks that a DELETE relies on an earlier one only if that is durable.
func TestRepeatedDeletion(t *testing.T) {
	proxyURL, setFault := gate.HTTP(t, startIndex(t))
	store := newTestStoreAt(t, proxyURL)
	refuseWrites := func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodPut {
			return http.StatusBadRequest, "{}"
		}
		return 0, ""
	}

	for _, id := range []string{"", "null", numberedIDOf("numbered", 1)} {
		bucket := store.newBucket("photos", buckets.Bucket{}, "numbered null")
		require.Equal(t, allowed, store.deleteAlone("admin", bucket, id, ""))

		setFault(refuseWrites)
		assert.NotEqual(t, allowed, store.deleteAlone("admin", bucket, id, ""), id)

		setFault(nil)
		assert.Equal(t, allowed, store.deleteAlone("admin", bucket, id, ""), id)
	}
}

// TestBatches checks that the objects in a batch are independent, and that a batch deletes nothing
// unless the store understands all of it.
func TestBatches(t *testing.T) {
	const cat = "<Object><Key>cat</Key></Object>"
	store := newTestStore(t)

	for _, test := range []struct{ name, objects, want, after string }{
		{"another object fails", "<Object><Key/></Object>" + cat, allowed, "null hiding"},
		{"another key", "<Object><Key>ca</Key></Object>", allowed, "null"},
		{"empty ETag", "<Object><Key>cat</Key><ETag/></Object>", allowed, "null"},
		{"unknown condition", cat + "<Object><Key>dog</Key><Size>1</Size></Object>", "NotImplemented", "null"},
		{"no object", "", "MalformedXML", "null"},
		{"too many", strings.Repeat(cat, 1001), "MalformedXML", "null"},
	} {
		bucket := store.newBucket("photos", buckets.Bucket{}, "null")
		text := "POST /" + bucket + "?delete | <Delete>" + test.objects + "</Delete>"

		assert.Equal(t, test.want, store.send("writer", text), test.name)
		assert.Equal(t, test.after, store.historyOf(bucket+"/cat"), test.name)
	}
}

// TestBatchOfEmptyKeys checks that the largest batch is accepted, and that an empty key gets no
// delete marker.
func TestBatchOfEmptyKeys(t *testing.T) {
	store := newTestStore(t)
	bucket := store.newBucket("photos", buckets.Bucket{Versioning: "Enabled"}, "")
	body := "<Delete>" + strings.Repeat("<Object><Key/></Object>", 1000) + "</Delete>"

	require.Equal(t, allowed, store.send("writer", "POST /"+bucket+"?delete | "+body))
	assert.Empty(t, store.historyOf(bucket+"/"))
}

// TestEachDeletionIsAuthorized checks that a batch ends with its account, and that the condition of
// one object does not reach the others.
func TestEachDeletionIsAuthorized(t *testing.T) {
	store := newTestStore(t)
	bucket := store.newBucket("photos", buckets.Bucket{}, "null")
	r := routedRequest(t, "POST /"+bucket+"?delete")
	r.account = testAccounts()["writer"]
	r.settings = store.settingsOf(bucket)

	store.revokeAccount("writer")
	_, err := store.deleteListed(r, objectToDelete{Key: "cat", ETag: new("tag")})
	assert.Equal(t, denied, outcomeOf(err))
	assert.Empty(t, r.Header)
}

// beginUpload sends a CreateMultipartUpload, adds one part, and returns the upload's ID.
func (s *testStore) beginUpload(who, text string) string {
	require.Equal(s.t, allowed, s.send(who, text))

	var result createUploadResult
	require.NoError(s.t, xml.Unmarshal(s.response.Body.Bytes(), &result))
	s.addVersions(buckets.PartName(result.UploadId, 1), "null")
	return result.UploadId
}

const completionBody = " | <CompleteMultipartUpload>" +
	"<Part><PartNumber>1</PartNumber><ETag>tag</ETag></Part></CompleteMultipartUpload>"

// TestWhatIsReplaced checks when a new version gets the ID "null", which destroys the previous one.
// The versioning changes during the request, and a deletion of the bucket begins.
func TestWhatIsReplaced(t *testing.T) {
	store := newTestStore(t)
	source := store.newBucket("photos", buckets.Bucket{}, "null")

	for _, test := range []struct{ versioning, condition, want, after string }{
		{"", "", allowed, "null null"},
		{"Suspended", "", allowed, "null null"},
		{"Enabled", "", allowed, "null numbered"},
		{"", " | If-None-Match: *", "PreconditionFailed", "null"},
	} {
		for _, isCopy := range []bool{true, false} {
			bucket := store.newBucket("photos", buckets.Bucket{}, "")
			object := bucket + "/cat"

			text := "PUT /" + object + " | X-Amz-Copy-Source: " + source + "/cat" + test.condition
			if !isCopy {
				id := store.beginUpload("writer", "POST /"+object+"?uploads"+test.condition)
				text = "POST /" + object + "?uploadId=" + id + completionBody
			}

			got := store.sendInterrupted("writer", text, func() {
				store.addVersions(object, "null")
				store.editBucket(bucket, func(settings *buckets.Bucket) {
					settings.Versioning = test.versioning
					settings.Deleting = "mark"
				})
			})
			assert.Equal(t, test.want, got, text)
			assert.Equal(t, test.after, store.historyOf(object), text)

			isCanceled := store.settingsOf(bucket).Deleting == ""
			assert.Equal(t, got == allowed, isCanceled, "a new version must cancel the deletion: %s", text)
		}
	}
}

// TestConditionOfCopyIsForTarget checks that If-None-Match does not apply to the source.
func TestConditionOfCopyIsForTarget(t *testing.T) {
	store := newTestStore(t)
	bucket := store.newBucket("photos", buckets.Bucket{}, "null")
	text := inBucket(bucket, "PUT /BUCKET/dog | X-Amz-Copy-Source: BUCKET/cat | If-None-Match: *")

	assert.Equal(t, allowed, store.send("writer", text))
	assert.Equal(t, "PreconditionFailed", store.send("writer", text))
}

// TestUploadBelongsToItsObject checks that the ID of an upload is useless elsewhere, and that the
// upload adds at most one version.
func TestUploadBelongsToItsObject(t *testing.T) {
	store := newTestStore(t)
	bucket := store.newBucket("photos", buckets.Bucket{}, "null")
	other := store.newBucket("photos", buckets.Bucket{}, "")
	aborted := "?uploadId=" + store.beginUpload("writer", "POST /"+bucket+"/cat?uploads")
	completed := "?uploadId=" + store.beginUpload("writer", "POST /"+bucket+"/cat?uploads")

	for _, step := range []struct{ request, want, after string }{
		{"GET /" + other + "/cat" + aborted, "NoSuchUpload", "null"},
		{"PUT /" + other + "/cat" + aborted + "&partNumber=1", "NoSuchUpload", "null"},
		{"POST /" + other + "/cat" + aborted + completionBody, "NoSuchUpload", "null"},
		{"DELETE /BUCKET/dog" + aborted, "NoSuchUpload", "null"},
		{"DELETE /BUCKET/cat" + aborted, allowed, "null"},
		{"POST /BUCKET/cat" + aborted + completionBody, "NoSuchUpload", "null"},
		{"POST /BUCKET/cat" + completed + completionBody, allowed, "null null"},
		{"POST /BUCKET/cat" + completed + completionBody, allowed, "null null"},
		{"DELETE /BUCKET/cat" + completed, "NoSuchUpload", "null null"},
	} {
		require.Equal(t, step.want, store.send("writer", inBucket(bucket, step.request)), step.request)
		require.Equal(t, step.after, store.historyOf(bucket+"/cat"), step.request)
	}
}

// TestOnlyEmptyBucketIsDeleted checks that every version that clients see keeps its bucket.
func TestOnlyEmptyBucketIsDeleted(t *testing.T) {
	store := newTestStore(t)

	for history, want := range map[string]string{
		"null hiding":     allowed,
		"null":            "BucketNotEmpty",
		"marker":          "BucketNotEmpty",
		"numbered hiding": "BucketNotEmpty",
	} {
		bucket := store.newBucket("photos", buckets.Bucket{}, history)
		store.addVersions(bucket+"-other/cat", "null")

		assert.Equal(t, want, store.send("admin", "DELETE /"+bucket), history)
		assert.Equal(t, want != allowed, store.settingsOf(bucket).Exists(), history)
	}
}

// TestWriteMeetsDeletionOfBucket adds a version to a bucket that a deletion has found empty. Only
// the faster of the two may succeed.
func TestWriteMeetsDeletionOfBucket(t *testing.T) {
	store := newTestStore(t)
	bucket := store.newBucket("photos", buckets.Bucket{Versioning: "Enabled"}, "")
	r := routedRequest(t, "DELETE /"+bucket)
	r.settings = store.settingsOf(bucket)

	canceled, err := store.markForDeletion(r)
	require.NoError(t, err)
	require.Equal(t, allowed, store.send("writer", "DELETE /"+bucket+"/cat"))
	require.Equal(t, "BucketNotEmpty", outcomeOf(store.removeMarkedBucket(r, canceled)))

	mark, err := store.markForDeletion(r)
	require.NoError(t, err)
	require.Equal(t, "BucketNotEmpty", outcomeOf(store.removeMarkedBucket(r, canceled)), "any mark counts")

	remove := func() { require.NoError(t, store.removeMarkedBucket(r, mark)) }
	require.Equal(t, "NoSuchBucket", store.sendInterrupted("writer", "DELETE /"+bucket+"/dog", remove))
	require.Equal(t, "-", store.historyOf(bucket+"/dog"))
	require.NoError(t, store.removeMarkedBucket(r, mark), "the slower of two deletions fails")
}

// TestDeletionOfBucketWinsLate removes a bucket after a write has seen the mark, but before it has
// cleared it. The version must not stay behind for the next bucket of that name.
func TestDeletionOfBucketWinsLate(t *testing.T) {
	indexURL := startIndex(t)
	proxyURL, setFault := gate.HTTP(t, indexURL)
	store := newTestStoreAt(t, proxyURL)
	other := newTestStoreAt(t, indexURL)
	bucket := store.newBucket("photos", buckets.Bucket{Versioning: "Enabled", Deleting: "mark"}, "")
	deleteBucket := routedRequest(t, "DELETE /"+bucket)

	setFault(func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/buckets") {
			assert.NoError(t, other.removeMarkedBucket(deleteBucket, "mark"))
		}
		return 0, ""
	})

	assert.Equal(t, "NoSuchBucket", store.send("writer", "DELETE /"+bucket+"/cat"))
	assert.Equal(t, "-", store.historyOf(bucket+"/cat"))
}

// TestTagsLeaveObjectAlone checks that a PUT or DELETE of tags changes only the tags.
func TestTagsLeaveObjectAlone(t *testing.T) {
	store := newTestStore(t)
	settings := buckets.Bucket{Retagged: time.Now().Add(-time.Hour)} // the first change would wait
	object := store.newBucket("photos", settings, "null") + "/cat"
	target := "/" + object + "?tagging"

	for _, step := range []struct {
		request string
		numTags int
	}{
		{"DELETE " + target, 0},
		{"PUT " + target + " | <Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>", 1},
	} {
		require.Equal(t, allowed, store.send("writer", step.request), step.request)
		require.Equal(t, "null", store.historyOf(object), step.request)

		require.Equal(t, allowed, store.send("reader", "GET "+target))
		require.Equal(t, step.numTags, strings.Count(store.response.Body.String(), "<Tag>"), step.request)
	}
}
