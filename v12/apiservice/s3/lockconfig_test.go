package s3

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/lock"
	"gostore/chapter12/tenants/buckets"
)

const withLock = " | X-Amz-Bucket-Object-Lock-Enabled: true"

// lockConfigXML returns the body of PUT ?object-lock, for requestFromText. retention is the content of
// DefaultRetention, or "" for no rule.
func lockConfigXML(retention string) string {
	rule := ""
	if retention != "" {
		rule = "<Rule><DefaultRetention>" + retention + "</DefaultRetention></Rule>"
	}
	return " | <ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>" + rule +
		"</ObjectLockConfiguration>"
}

// TestCreateBucketWithLock checks that a 200 always means a bucket with object lock and versioning.
func TestCreateBucketWithLock(t *testing.T) {
	store := newTestStore(t)

	assert.Equal(t, denied, store.send("writer", "PUT /photos"+withLock))
	assert.Equal(t, "InvalidArgument", store.send("admin", "PUT /photos | X-Amz-Bucket-Object-Lock-Enabled: yes"))
	assert.False(t, store.settingsOf("photos").Exists())

	assert.Equal(t, allowed, store.send("admin", "PUT /photos"+withLock))
	assert.Equal(t, allowed, store.send("admin", "PUT /photos"+withLock), "a retry")
	assert.Equal(t, allowed, store.send("admin", "PUT /photos | X-Amz-Bucket-Object-Lock-Enabled: false"))
	assert.True(t, store.settingsOf("photos").ObjectLock)
	assert.Equal(t, "Enabled", store.settingsOf("photos").Versioning)

	plain := store.newBucket("photos", buckets.Bucket{Versioning: "Enabled"}, "")
	assert.Equal(t, "InvalidBucketState", store.send("admin", "PUT /"+plain+withLock))
	assert.False(t, store.settingsOf(plain).ObjectLock)
}

// TestLockConfiguration enables the lock with a default. The response must wait until no other API service
// can have the old settings in its cache.
func TestLockConfiguration(t *testing.T) {
	store := newTestStore(t)
	bucket := store.newBucket("photos", buckets.Bucket{Versioning: "Enabled"}, "numbered")
	const retention = "<Mode>COMPLIANCE</Mode><Years>10</Years>"

	require.Equal(t, allowed, store.send("admin", "PUT /"+bucket+"?object-lock"+lockConfigXML(retention)))
	assert.Equal(t, 1, store.numWaits)
	assert.Zero(t, store.newest(bucket+"/cat").Lock(), "a version that exists")

	require.Equal(t, allowed, store.send("reader", "GET /"+bucket+"?object-lock"))
	assert.Contains(t, store.response.Body.String(), "<Rule><DefaultRetention>"+retention+"</DefaultRetention></Rule>")
}

// TestRefusedLockConfigurations checks the error codes, and that a refusal leaves the default as it is.
func TestRefusedLockConfigurations(t *testing.T) {
	const (
		malformed = "MalformedXML"
		badPeriod = "InvalidRetentionPeriod"
		mode      = "<Mode>GOVERNANCE</Mode>"
	)
	store := newTestStore(t)
	settings := lockSettings()
	settings.DefaultRetention = lock.Default{Mode: lock.Compliance, Days: 7}
	bucket := store.newBucket("photos", settings, "")
	valid := lockConfigXML(mode + "<Days>1</Days>")

	for _, test := range []struct{ body, want string }{
		{"", "MissingRequestBodyError"},
		{" | <ObjectLockConfiguration/>", malformed},
		{strings.Replace(valid, ">Enabled<", ">Disabled<", 1), malformed},
		{strings.Replace(valid, "</Rule>", "</Rule><Rule/>", 1), malformed},
		{strings.Replace(lockConfigXML(""), "</ObjectLockEnabled>", "</ObjectLockEnabled><Rule/>", 1), malformed},
		{lockConfigXML(mode), malformed},
		{lockConfigXML(mode + "<Days>1</Days><Years>1</Years>"), malformed},
		{lockConfigXML("<Mode>governance</Mode><Days>1</Days>"), malformed},
		{lockConfigXML(mode + "<Days>1</Days><Hours>1</Hours>"), "NotImplemented"},

		{lockConfigXML(mode + "<Days>0</Days>"), badPeriod},
		{lockConfigXML(mode + "<Years>-1</Years>"), badPeriod},
		{lockConfigXML(mode + "<Days>36501</Days>"), badPeriod},
		{lockConfigXML(mode + "<Years>101</Years>"), badPeriod},
		{lockConfigXML("<Mode>COMPLIANCE</Mode><Days>3654</Days>"), badPeriod},
		{lockConfigXML("<Mode>COMPLIANCE</Mode><Years>11</Years>"), badPeriod},
	} {
		assert.Equal(t, test.want, store.send("admin", "PUT /"+bucket+"?object-lock"+test.body), test.body)
	}
	assert.Equal(t, settings.DefaultRetention, store.settingsOf(bucket).DefaultRetention)
}

// requestsForLocks returns a request of each kind that needs a bucket with object lock.
func requestsForLocks(bucket string) []string {
	cat := "/" + bucket + "/cat"
	retention := forDays(lock.Governance, 1)

	return []string{
		"GET " + cat + "?retention",
		"GET " + cat + "?legal-hold",
		"PUT " + cat + "?retention" + retentionXML(retention),
		"PUT " + cat + "?legal-hold" + holdOn,
		"PUT " + cat + retentionHeaders(retention),
		"POST " + cat + "?uploads | " + lock.HoldHeader + ": ON",
	}
}

// TestBucketWithoutLock checks that nothing is locked in such a bucket, and that the lock needs versioning.
func TestBucketWithoutLock(t *testing.T) {
	store := newTestStore(t)

	for _, versioning := range []string{"", "Suspended"} {
		bucket := store.newBucket("photos", buckets.Bucket{Versioning: versioning}, "numbered")
		assert.Equal(t, "InvalidBucketState", store.send("admin", "PUT /"+bucket+"?object-lock"+lockConfigXML("")))
		assert.Equal(t, "ObjectLockConfigurationNotFoundError", store.send("admin", "GET /"+bucket+"?object-lock"))

		for _, request := range requestsForLocks(bucket) {
			assert.Equal(t, "InvalidRequest", store.send("admin", request), request)
		}
	}
}

// TestLockOfAnotherService enables the lock behind the back of a service that has cached the bucket. A
// client that has just created the bucket through another service must not be refused.
func TestLockOfAnotherService(t *testing.T) {
	indexURL := startIndex(t)
	store := newTestStoreAt(t, indexURL)
	other := newTestStoreAt(t, indexURL)
	bucket := store.newBucket("photos", buckets.Bucket{Versioning: "Enabled"}, "numbered")

	enable := func() { other.editBucket(bucket, func(settings *buckets.Bucket) { settings.ObjectLock = true }) }
	assert.Equal(t, allowed, store.sendInterrupted("writer", "PUT /"+bucket+"/cat?legal-hold"+holdOn, enable))
}
