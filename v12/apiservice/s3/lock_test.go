package s3

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/chapter12/tenants/buckets"
	"gostore/tools/gate"
)

// Parts of requests for requestFromText.
const (
	withBypass = " | " + bypassHeader + ": true"
	holdOn     = " | <LegalHold><Status>ON</Status></LegalHold>"
	holdOff    = " | <LegalHold><Status>OFF</Status></LegalHold>"
)

func retentionXML(retention lock.Retention) string {
	if retention.IsZero() {
		return " | <Retention/>"
	}
	return fmt.Sprintf(" | <Retention><Mode>%s</Mode><RetainUntilDate>%s</RetainUntilDate></Retention>",
		retention.Mode, retention.Until)
}

func retentionHeaders(retention lock.Retention) string {
	return fmt.Sprintf(" | %s: %s | %s: %s", lock.ModeHeader, retention.Mode, lock.UntilHeader, retention.Until)
}

// forDays returns a retention that ends in some days, or has ended if they are negative.
func forDays(mode string, days int) lock.Retention {
	return lock.NewRetention(mode, time.Now().UTC().AddDate(0, 0, days))
}

func lockSettings() buckets.Bucket { return buckets.Bucket{Versioning: "Enabled", ObjectLock: true} }

// newLockedBucket returns a bucket with object lock. Its object cat has one version, with this lock.
func (s *testStore) newLockedBucket(wanted lock.Lock) string {
	bucket := s.newBucket("photos", lockSettings(), "numbered")

	replace := func(lock.Lock) (lock.Lock, error) { return wanted, nil }
	require.NoError(s.t, s.Metadata.ChangeLock(s.t.Context(), s.newest(bucket+"/cat"), replace))
	return bucket
}

func (s *testStore) newest(name string) es.Metadata {
	version, err := s.Metadata.Latest(s.t.Context(), name)
	require.NoError(s.t, err)
	return version
}

// TestWhoRemovesLockedVersions checks DELETE and DeleteObjects. If it fails, a stolen key can remove a
// backup, or the bypass works without the right.
func TestWhoRemovesLockedVersions(t *testing.T) {
	store := newTestStore(t)
	id := numberedIDOf("numbered", 1)
	governance := lock.Lock{Retention: forDays(lock.Governance, 1)}
	compliance := lock.Lock{Retention: forDays(lock.Compliance, 1)}

	for _, test := range []struct {
		lock              lock.Lock
		who, header, want string
	}{
		{lock.Lock{Hold: lock.Off}, "admin", "", allowed},
		{lock.Lock{Hold: lock.On}, "admin", withBypass, denied},
		{governance, "admin", "", denied},
		{governance, "admin", " | " + bypassHeader + ": false", denied},
		{governance, "admin", " | " + bypassHeader + ": True", allowed},
		{governance, "admin", withBypass, allowed},
		{governance, "writer", withBypass, denied},
		{compliance, "admin", withBypass, denied},
		{lock.Lock{Retention: forDays(lock.Compliance, -1)}, "admin", "", allowed},
		{lock.Lock{Retention: lock.Retention{Mode: lock.Governance, Until: "damaged"}}, "admin", withBypass, denied},
	} {
		left := "numbered"
		if test.want == allowed {
			left = "-"
		}

		bucket := store.newLockedBucket(test.lock)
		got := store.send(test.who, "DELETE /"+bucket+"/cat?versionId="+id+test.header)
		assert.Equal(t, test.want, got, "%+v", test)
		assert.Equal(t, left, store.historyOf(bucket+"/cat"), "%+v", test)

		bucket = store.newLockedBucket(test.lock)
		body := " | <Delete><Object><Key>cat</Key><VersionId>" + id + "</VersionId></Object></Delete>"
		assert.Equal(t, allowed, store.send(test.who, "POST /"+bucket+"?delete"+test.header+body))
		assert.Equal(t, test.want == denied, strings.Contains(store.response.Body.String(), denied), "batch: %+v", test)
		assert.Equal(t, left, store.historyOf(bucket+"/cat"), "batch: %+v", test)
	}
}

// TestUncertainTimeEndsNoLock checks that the handlers ask TimeReached, and not their own clock.
func TestUncertainTimeEndsNoLock(t *testing.T) {
	store := newTestStore(t)
	store.TimeReached = func() time.Time { return time.Time{} }
	id := numberedIDOf("numbered", 1)

	bucket := store.newLockedBucket(lock.Lock{Retention: forDays(lock.Compliance, -1)})
	assert.Equal(t, denied, store.deleteAlone("admin", bucket, id, ""))
	assert.Equal(t, denied, store.send("admin", "PUT /"+bucket+"/cat?retention | <Retention/>"))

	assert.Equal(t, allowed, store.deleteAlone("admin", store.newLockedBucket(lock.Lock{}), id, ""))
}

// TestWhoChangesRetention checks the rights for PUT ?retention. A change must leave the hold alone.
func TestWhoChangesRetention(t *testing.T) {
	store := newTestStore(t)
	var none lock.Retention
	governance := forDays(lock.Governance, 2)
	compliance := forDays(lock.Compliance, 2)

	for _, test := range []struct {
		from, to          lock.Retention
		who, header, want string
	}{
		{none, compliance, "reader", "", denied},
		{none, compliance, "writer", "", allowed},
		{compliance, compliance, "writer", "", allowed},
		{compliance, forDays(lock.Compliance, 3), "writer", "", allowed},
		{forDays(lock.Compliance, -1), governance, "writer", "", allowed},

		{compliance, forDays(lock.Compliance, 1), "admin", withBypass, denied},
		{compliance, forDays(lock.Governance, 3), "admin", withBypass, denied},
		{compliance, none, "admin", withBypass, denied},

		{governance, forDays(lock.Governance, 1), "admin", "", denied},
		{governance, forDays(lock.Governance, 1), "writer", withBypass, denied},
		{governance, forDays(lock.Governance, 1), "admin", withBypass, allowed},
		{governance, forDays(lock.Compliance, 3), "admin", "", denied},
		{governance, forDays(lock.Compliance, 3), "admin", withBypass, allowed},
		{governance, none, "writer", withBypass, denied},
		{governance, none, "admin", withBypass, allowed},
	} {
		want := lock.Lock{Retention: test.from, Hold: lock.On}
		bucket := store.newLockedBucket(want)
		if test.want == allowed {
			want.Retention = test.to
		}

		got := store.send(test.who, "PUT /"+bucket+"/cat?retention"+test.header+retentionXML(test.to))
		assert.Equal(t, test.want, got, "%+v", test)
		assert.Equal(t, want, store.newest(bucket+"/cat").Lock(), "%+v", test)
	}
}

// TestWhoChangesHold checks that only admin ends a hold. A change must leave the retention alone.
func TestWhoChangesHold(t *testing.T) {
	store := newTestStore(t)
	retention := forDays(lock.Compliance, 1)

	for _, test := range []struct{ who, before, body, want, after string }{
		{"reader", "", holdOn, denied, ""},
		{"writer", "", holdOn, allowed, lock.On},
		{"writer", "", holdOff, allowed, lock.Off},
		{"writer", lock.On, holdOn, allowed, lock.On},
		{"writer", lock.On, holdOff, denied, lock.On},
		{"writer", "damaged", holdOff, denied, "damaged"},
		{"admin", lock.On, holdOff, allowed, lock.Off},
	} {
		bucket := store.newLockedBucket(lock.Lock{Retention: retention, Hold: test.before})

		assert.Equal(t, test.want, store.send(test.who, "PUT /"+bucket+"/cat?legal-hold"+test.body), "%+v", test)
		assert.Equal(t, lock.Lock{Retention: retention, Hold: test.after}, store.newest(bucket+"/cat").Lock())
	}
}

// TestRefusedLockRequests checks the error codes by which clients tell what is wrong. No refusal may
// change the version.
func TestRefusedLockRequests(t *testing.T) {
	const (
		malformed = "MalformedXML"
		invalid   = "InvalidArgument"
		notSet    = "NoSuchObjectLockConfiguration"
	)
	store := newTestStore(t)
	bucket := store.newLockedBucket(lock.Lock{})
	store.addVersions(bucket+"/deleted", "numbered marker")
	store.addVersions(bucket+"/old", "null")

	valid := forDays(lock.Governance, 1)
	until := func(date string) string { return retentionXML(lock.Retention{Mode: lock.Governance, Until: date}) }

	for _, test := range []struct{ request, want string }{
		{"GET /cat?retention", notSet},
		{"GET /cat?legal-hold", notSet},
		{"GET /old?retention", notSet},
		{"GET /missing?retention", "NoSuchKey"},
		{"GET /deleted?legal-hold", "MethodNotAllowed"},
		{"DELETE /cat?retention", "NotImplemented"},
		{"DELETE /cat?legal-hold", "NotImplemented"},
		{"DELETE ?object-lock", "NotImplemented"},

		{"PUT /missing?legal-hold" + holdOn, "NoSuchKey"},
		{"PUT /deleted?legal-hold" + holdOn, "MethodNotAllowed"},
		{"PUT /deleted?retention&versionId=" + numberedIDOf("marker", 2) + retentionXML(valid), "MethodNotAllowed"},
		{"PUT /cat?legal-hold&versionId=1-abc" + holdOn, "NoSuchVersion"},
		{"PUT /cat?legal-hold&versionId=" + holdOn, invalid},
		{"PUT /old?legal-hold" + holdOn, "InvalidRequest"},
		{"PUT /old?retention&versionId=null" + retentionXML(valid), "InvalidRequest"},

		{"PUT /cat?legal-hold", malformed},
		{"PUT /cat?legal-hold | <LegalHold><Status>on</Status></LegalHold>", malformed},
		{"PUT /cat?retention", malformed},
		{"PUT /cat?retention | <LegalHold/>", malformed},
		{"PUT /cat?retention" + retentionXML(lock.Retention{Mode: "governance", Until: valid.Until}), malformed},
		{"PUT /cat?retention" + retentionXML(lock.Retention{Until: valid.Until}), malformed},
		{"PUT /cat?retention" + until(""), malformed},
		{"PUT /cat?retention" + until("2100-01-01"), malformed},
		{"PUT /cat?retention" + until("9999-12-31T23:59:59-01:00"), malformed},
		{"PUT /cat?retention" + until("2020-01-01T00:00:00Z"), invalid},

		{"PUT ?versioning | <VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>",
			"InvalidBucketState"},
		{"DELETE ", "BucketNotEmpty"},
	} {
		request := strings.Replace(test.request, " ", " /"+bucket, 1)
		assert.Equal(t, test.want, store.send("admin", request), test.request)
	}

	assert.Zero(t, store.newest(bucket+"/cat").Lock())
	assert.Zero(t, store.newest(bucket+"/old").Lock())
	assert.Equal(t, "Enabled", store.settingsOf(bucket).Versioning)
}

// TestRefusedLockHeaders checks each write that takes a lock in its headers. If it stored a version, the
// client would rely on a lock that it has not got.
func TestRefusedLockHeaders(t *testing.T) {
	const invalid = "InvalidArgument"
	store := newTestStore(t)
	locked := store.newLockedBucket(lock.Lock{})
	plain := store.newBucket("photos", buckets.Bucket{Versioning: "Enabled"}, "")
	valid := forDays(lock.Compliance, 1)

	for _, test := range []struct{ bucket, headers, want string }{
		{locked, " | " + lock.ModeHeader + ": COMPLIANCE", invalid},
		{locked, " | " + lock.UntilHeader + ": " + valid.Until, invalid},
		{locked, " | " + lock.HoldHeader + ": on", invalid},
		{locked, retentionHeaders(lock.Retention{Mode: "compliance", Until: valid.Until}), invalid},
		{locked, retentionHeaders(lock.Retention{Mode: lock.Compliance, Until: "tomorrow"}), invalid},
		{locked, retentionHeaders(forDays(lock.Compliance, -1)), invalid},
		{locked, retentionHeaders(forDays(lock.Compliance, 3654)), invalid},
		{locked, " | " + lock.HeaderPrefix + "Event-Hold: ON", "NotImplemented"},
		{plain, retentionHeaders(valid), "InvalidRequest"},
		{plain, " | " + lock.HoldHeader + ": ON", "InvalidRequest"},
	} {
		target := "/" + test.bucket + "/dog"
		copying := "PUT " + target + " | X-Amz-Copy-Source: " + locked + "/cat"

		for _, request := range []string{"PUT " + target, copying, "POST " + target + "?uploads"} {
			assert.Equal(t, test.want, store.send("admin", request+test.headers), "%s: %+v", request, test)
		}
		assert.Empty(t, store.historyOf(test.bucket+"/dog"))
	}
}

// TestDatesOfClients sets dates as clients write them, and reads them back in both ways.
func TestDatesOfClients(t *testing.T) {
	store := newTestStore(t)

	for sent, want := range map[string]string{
		"2100-01-01T00:00:00.000Z":       "2100-01-01T00:00:00.000Z",
		"2100-01-01T00:00:00.120Z":       "2100-01-01T00:00:00.120Z",
		"2100-01-01T00:00:00.1234567Z":   "2100-01-01T00:00:00.124Z",
		"2100-01-01T00:00:00.000000001Z": "2100-01-01T00:00:00.001Z",
		"2100-12-31T23:59:59.9991Z":      "2101-01-01T00:00:00.000Z",
		"2107-01-01T02:00:00+02:00":      "2107-01-01T00:00:00.000Z",
		"9999-12-31T23:59:59Z":           "9999-12-31T23:59:59.000Z",
		"9999-12-31T23:59:59.9999999Z":   "9999-12-31T23:59:59.999Z",
	} {
		cat := "/" + store.newLockedBucket(lock.Lock{}) + "/cat"
		body := retentionXML(lock.Retention{Mode: lock.Governance, Until: sent})
		require.Equal(t, allowed, store.send("writer", "PUT "+cat+"?retention"+body))

		require.Equal(t, allowed, store.send("reader", "GET "+cat+"?retention"))
		assert.Contains(t, store.response.Body.String(), "<RetainUntilDate>"+want+"<")

		require.Equal(t, allowed, store.send("reader", "GET "+cat+" | If-None-Match: \"tag\""))
		assert.Equal(t, want, store.response.Header().Get(lock.UntilHeader))
	}
}

// TestDateIsSentBack sends the date of a response for a lock that is stored more precisely, and
// lies beyond the limit. That must neither fail nor shorten the lock.
func TestDateIsSentBack(t *testing.T) {
	store := newTestStore(t)

	for stored, earlier := range map[string]string{
		"2100-01-01T00:00:00.12Z":        "2100-01-01T00:00:00.119Z",
		"2100-01-01T00:00:00.123456789Z": "2100-01-01T00:00:00.123Z",
		"9999-12-31T23:59:59.9999999Z":   "9999-12-31T23:59:59.998Z",
	} {
		retention := lock.Retention{Mode: lock.Compliance, Until: stored}
		cat := store.newLockedBucket(lock.Lock{Retention: retention}) + "/cat"
		put := func(until string) string {
			body := retentionXML(lock.Retention{Mode: lock.Compliance, Until: until})
			return store.send("writer", "PUT /"+cat+"?retention"+body)
		}

		require.Equal(t, allowed, store.send("reader", "HEAD /"+cat))
		assert.Equal(t, allowed, put(store.response.Header().Get(lock.UntilHeader)), stored)
		assert.Equal(t, allowed, put(stored))
		assert.NotEqual(t, allowed, put(earlier), stored)
		assert.Equal(t, retention, store.newest(cat).Lock().Retention)
	}
}

// TestComplianceLimit checks MaxComplianceDays. If it fails, a thief can fill the disks for a century, or
// a lower limit weakens a lock.
func TestComplianceLimit(t *testing.T) {
	store := newTestStore(t)
	store.MaxComplianceDays = 10
	bucket := store.newLockedBucket(lock.Lock{})
	put := func(retention lock.Retention) string {
		return store.send("admin", "PUT /"+bucket+"/cat?retention"+withBypass+retentionXML(retention))
	}

	assert.Equal(t, allowed, put(forDays(lock.Governance, 100_000)))
	assert.Equal(t, "InvalidArgument", put(forDays(lock.Compliance, 11)))
	assert.Equal(t, "InvalidArgument", put(lock.Retention{Mode: lock.Compliance, Until: "9999-12-31T23:59:59Z"}))
	longest := forDays(lock.Compliance, 10)
	assert.Equal(t, allowed, put(longest))

	store.MaxComplianceDays = 2
	assert.Equal(t, allowed, put(longest), "a retry")
	assert.Equal(t, denied, put(forDays(lock.Compliance, 2)))
	assert.Equal(t, allowed, store.send("writer", "PUT /"+bucket+"/cat?legal-hold"+holdOn))
	assert.Equal(t, longest, store.newest(bucket+"/cat").Lock().Retention)
}

// TestPresignedURLChangesNoLock sends requests whose unsigned body would decide about a lock.
func TestPresignedURLChangesNoLock(t *testing.T) {
	store := newTestStore(t)
	before := lock.Lock{Retention: forDays(lock.Governance, 1), Hold: lock.On}
	bucket := store.newLockedBucket(before)
	store.setAccount("admin")

	for _, text := range []string{
		"PUT /" + bucket + "/cat?legal-hold" + holdOff,
		"PUT /" + bucket + "/cat?retention" + withBypass + " | <Retention/>",
		"PUT /" + bucket + "?object-lock" + lockConfigXML(""),
		"POST /" + bucket + "?delete" + withBypass + " | <Delete><Object><Key>cat</Key></Object></Delete>",
	} {
		presigned := signer.PreSignV4(*requestFromText(text), "admin", formSecret, "", region, 3600)
		err := store.serve(withoutDeadlines{httptest.NewRecorder()}, presigned)
		assert.Equal(t, denied, outcomeOf(err), text)
		assert.ErrorContains(t, err, "its body is not signed", text)
	}
	assert.Equal(t, before, store.newest(bucket+"/cat").Lock())
}

// TestUndoAddOverridesOwnLock replaces a bucket while a copy is added to it. The version must go despite
// its lock, or the next owner of the name gets it. But a lock that another request has set must hold.
func TestUndoAddOverridesOwnLock(t *testing.T) {
	indexURL := startIndex(t)
	proxyURL, setFault := gate.HTTP(t, indexURL)
	store := newTestStoreAt(t, proxyURL)
	other := newTestStoreAt(t, indexURL)
	withDefault := lockSettings()
	withDefault.DefaultRetention = lock.Default{Mode: lock.Compliance, Days: 1}

	for _, test := range []struct{ headers, meanwhile, want string }{
		{"", "", "-"},
		{retentionHeaders(forDays(lock.Compliance, 2)) + " | " + lock.HoldHeader + ": ON", "", "-"},
		{"", "legal-hold" + holdOn, "numbered"},
		{"", "retention" + retentionXML(forDays(lock.Compliance, 2)), "numbered"},
	} {
		bucket := store.newBucket("photos", withDefault, "numbered")
		setFault(func(r *http.Request, _ string) (int, string) {
			if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/dog_1") {
				other.editBucket(bucket, func(settings *buckets.Bucket) { settings.ID = "second" })
			}
			if strings.HasSuffix(r.URL.Path, "/_bulk") && test.meanwhile != "" {
				assert.Equal(t, allowed, other.send("writer", "PUT /"+bucket+"/dog?"+test.meanwhile))
			}
			return 0, ""
		})

		got := store.send("writer", "PUT /"+bucket+"/dog | X-Amz-Copy-Source: "+bucket+"/cat"+test.headers)
		assert.Equal(t, "ServiceUnavailable", got, "%+v", test)
		assert.Equal(t, test.want, store.historyOf(bucket+"/dog"), "%+v", test)
	}
}

// TestRepeatedCompletionUndoesNoLock repeats a completion while its bucket is replaced. The first one may
// have told its client that the version is locked, so it must stay.
func TestRepeatedCompletionUndoesNoLock(t *testing.T) {
	store := newTestStore(t)
	parts := []requestedPart{{PartNumber: 1, ETag: "tag"}}

	for hold, want := range map[string]string{lock.On: "numbered", lock.Off: "-"} {
		bucket := store.newBucket("photos", lockSettings(), "")
		id := store.beginUpload("writer", "POST /"+bucket+"/dog?uploads")

		first := versionOfKind("numbered")
		first.Name = bucket + "/dog"
		first.Headers[uploadIDHeader] = id
		first.Headers["Etag"] = etagOfParts(parts)
		first.SetLock(lock.Lock{Hold: hold})
		_, err := store.Metadata.AddDated(t.Context(), first)
		require.NoError(t, err)

		r := routedRequest(t, "POST /"+bucket+"/dog?uploadId="+id)
		r.settings = store.settingsOf(bucket)
		store.editBucket(bucket, func(settings *buckets.Bucket) { settings.ID = "second" })

		_, err = store.completeOnce(r, parts, lock.Lock{}, io.Discard)
		assert.Equal(t, "NoSuchBucket", outcomeOf(err), hold)
		assert.Equal(t, want, store.historyOf(first.Name), hold)
	}
}

// TestCompletionNamesNoOtherLock checks that a version gets the lock of its upload. The completion may
// repeat that, as minio-go does. If it could name another one, the client would rely on it.
func TestCompletionNamesNoOtherLock(t *testing.T) {
	store := newTestStore(t)
	retention := forDays(lock.Governance, 1)

	for _, test := range []struct{ headers, want string }{
		{"", allowed},
		{retentionHeaders(retention), allowed},
		{" | " + lock.HoldHeader + ": OFF", allowed},
		{" | " + lock.HoldHeader + ": ON", "InvalidRequest"},
		{retentionHeaders(forDays(lock.Governance, 2)), "InvalidRequest"},
	} {
		dog := store.newBucket("photos", lockSettings(), "") + "/dog"
		id := store.beginUpload("writer", "POST /"+dog+"?uploads"+retentionHeaders(retention))

		got := store.send("writer", "POST /"+dog+"?uploadId="+id+test.headers+completionBody)
		require.Equal(t, test.want, got, test.headers)
		if got == allowed {
			assert.Equal(t, lock.Lock{Retention: retention}, store.newest(dog).Lock(), test.headers)
		}
	}
}
