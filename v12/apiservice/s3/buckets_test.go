package s3

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/tenants/buckets"
)

// TestCreateExistingBucket checks that a 200 means that the bucket has the settings that the request
// names. Otherwise a client stores its secrets in a public bucket.
func TestCreateExistingBucket(t *testing.T) {
	const (
		conflict = "BucketAlreadyOwnedByYou"
		tagged   = " | <CreateBucketConfiguration><Tags><Tag><Key>a</Key><Value>b</Value></Tag></Tags>" +
			"</CreateBucketConfiguration>"
	)
	store := newTestStore(t)
	private := buckets.Bucket{}
	published := buckets.Bucket{Public: true}
	withPolicy := buckets.Bucket{Policy: policyFor("GetObject", "photos/*", "")}

	for _, test := range []struct {
		bucket        buckets.Bucket
		request, want string
	}{
		{published, "", allowed},
		{published, " | X-Amz-Acl: public-read", allowed},
		{published, " | X-Amz-Acl: bucket-owner-full-control", allowed},
		{published, " | X-Amz-Acl: private", conflict},
		{published, "?x-amz-acl=private", conflict},
		{published, " | X-Amz-Grant-Full-Control: id=writer", conflict},
		{published, " | X-Amz-Acl: private | X-Amz-Bucket-Object-Lock-Enabled: true", "InvalidBucketState"},
		{withPolicy, " | X-Amz-Acl: private", conflict},

		{private, " | X-Amz-Acl: private", allowed},
		{private, " | X-Amz-Acl: public-read", conflict},
		{private, " | X-Amz-Acl: privat", "InvalidArgument"},
		{private, " | X-Amz-Grant-Read: id=bob", "NotImplemented"},

		{private, tagged, conflict},
		{buckets.Bucket{Tags: []buckets.Tag{{Key: "a", Value: "c"}}}, tagged, conflict},
		{buckets.Bucket{Tags: []buckets.Tag{{Key: "c"}, {Key: "a", Value: "b"}}}, tagged, allowed},
	} {
		name := store.newBucket("photos", test.bucket, "")
		before := store.settingsOf(name)

		assert.Equal(t, test.want, store.send("writer", "PUT /"+name+test.request), "%+v", test)
		assert.Equal(t, before, store.settingsOf(name), "%+v", test)
	}

	publish := func() { require.Equal(t, allowed, store.send("admin", "PUT /photos | X-Amz-Acl: public-read")) }
	assert.Equal(t, conflict, store.sendInterrupted("admin", "PUT /photos | X-Amz-Acl: private", publish))
}
