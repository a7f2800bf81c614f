package s3

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/tenants/buckets"
)

// TestAcceptedRules checks that a rule is refused if maintenance would delete more than it says.
func TestAcceptedRules(t *testing.T) {
	const (
		enabled = "<Status>Enabled</Status>"
		oneDay  = "<Expiration><Days>1</Days></Expiration>"
	)
	element := func(name, content string) string { return "<" + name + ">" + content + "</" + name + ">" }
	latest := func(name, value string) string { return element("Expiration", element(name, value)) }
	old := func(name, value string) string { return element("NoncurrentVersionExpiration", element(name, value)) }
	upload := func(name, value string) string {
		return element("AbortIncompleteMultipartUpload", element(name, value))
	}

	for _, test := range []struct{ rule, want string }{
		{enabled + oneDay, allowed},
		{"<Status>Disabled</Status>" + oneDay, allowed},
		{"<Status>enabled</Status>" + oneDay, "MalformedXML"},
		{enabled, "InvalidRequest"},
		{enabled + "<Expiration/>", "InvalidRequest"},
		{enabled + oneDay + element("ID", strings.Repeat("a", 255)), allowed},
		{enabled + oneDay + element("ID", strings.Repeat("a", 256)), "InvalidArgument"},
		{enabled + oneDay + "<Transition/>", "NotImplemented"},
		{enabled + oneDay + "<ID>rule-2</ID></Rule><Rule>" + enabled + oneDay, "InvalidArgument"},

		{enabled + oneDay + "<Prefix>a</Prefix>", allowed},
		{enabled + oneDay + "<Filter><Prefix>a</Prefix></Filter>", allowed},
		{enabled + oneDay + "<Prefix>a</Prefix><Filter/>", "MalformedXML"},
		{enabled + oneDay + "<Filter>a</Filter>", "MalformedXML"},
		{enabled + oneDay + "<Filter><Tag><Key>a</Key></Tag></Filter>", "NotImplemented"},

		{enabled + latest("Days", "0"), "InvalidArgument"},
		{enabled + latest("Days", "-1") + old("NoncurrentDays", "1"), "InvalidArgument"},
		{enabled + latest("ExpiredObjectDeleteMarker", "true"), allowed},
		{enabled + latest("Date", "2030-01-01"), "NotImplemented"},

		{enabled + old("NoncurrentDays", "1"), allowed},
		{enabled + old("NoncurrentDays", "0"), "InvalidArgument"},
		{enabled + old("NewerNoncurrentVersions", "0"), "InvalidArgument"},
		{enabled + old("NewerNoncurrentVersions", "100"), allowed},
		{enabled + old("NewerNoncurrentVersions", "101"), "InvalidArgument"},
		{enabled + old("NewerVersions", "1"), "NotImplemented"},

		{enabled + upload("DaysAfterInitiation", "1"), allowed},
		{enabled + upload("DaysAfterInitiation", "0"), "InvalidArgument"},
		{enabled + upload("Days", "1"), "NotImplemented"},
	} {
		text := element("LifecycleConfiguration", element("Rule", test.rule))

		var body lifecycleBody
		err := decodeXML([]byte(text), &body)
		if err == nil {
			err = checkAndNameRules(body.Rules)
		}
		assert.Equal(t, test.want, outcomeOf(err), test.rule)
	}
}

// TestRulesRaceDeletion deletes a bucket before its rules are stored, while the cache still has it.
// The deletion has found no rules, so the request must end them itself.
func TestRulesRaceDeletion(t *testing.T) {
	store := newTestStore(t)
	bucket := store.newBucket("photos", buckets.Bucket{}, "")
	r := routedRequest(t, "PUT /"+bucket+"?lifecycle")
	r.settings = store.settingsOf(bucket)
	require.Equal(t, allowed, store.send("writer", "DELETE /"+bucket))

	document := store.buckets.LifecycleOf(bucket, r.settings)
	var source json.RawMessage
	require.NoError(t, document.Load(t.Context(), &source))
	require.Nil(t, source, "a bucket without rules leaves a document")

	err := store.storeLifecycle(r, buckets.Lifecycle{Rules: buckets.Rules{{ID: "late"}}})
	require.Equal(t, "NoSuchBucket", outcomeOf(err))
	require.NoError(t, document.Load(t.Context(), &source))
	require.NotContains(t, string(source), "late")
}
