package lifecycle

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

const oneDay = 24 * time.Hour

// today is the clock of these tests.
func today() time.Time { return time.Date(2020, 6, 1, 12, 0, 0, 0, time.UTC) }

// Rules for parseRules.
const (
	expireAfter3 = `"Expiration": {"Days": 3}`
	dropMarkers  = `"Expiration": {"ExpiredObjectDeleteMarker": true}`
	oldAfter3    = `"Old": {"NoncurrentDays": 3}`
	keep1        = `"Old": {"NewerNoncurrentVersions": 1}`
	keep2        = `"Old": {"NewerNoncurrentVersions": 2}`
	keep1For3    = `"Old": {"NewerNoncurrentVersions": 1, "NoncurrentDays": 3}`
	abortAfter3  = `"Upload": {"DaysAfterInitiation": 3}`
)

// parseRules reads rules that are separated by semicolons. Each is JSON without the outer braces.
func parseRules(t *testing.T, text string) buckets.Rules {
	var rules buckets.Rules
	for fields := range strings.SplitSeq(text, ";") {
		rule := buckets.Rule{Status: "Enabled"}
		require.NoError(t, json.Unmarshal([]byte("{"+fields+"}"), &rule))
		rules = append(rules, rule)
	}
	return rules
}

// parseVersions reads words of the form KIND or KIND:AGE, with the age in days.
func parseVersions(t *testing.T, text string) []es.Metadata {
	var versions []es.Metadata
	for word := range strings.FieldsSeq(text) {
		kind, age, _ := strings.Cut(word, ":")
		days, err := strconv.Atoi("0" + age)
		require.NoError(t, err)

		version := newVersion(kind, today().AddDate(0, 0, -days))
		require.Equal(t, kind, kindOf(version))
		versions = append(versions, version)
	}
	return versions
}

func newVersion(kind string, added time.Time) es.Metadata {
	headers := map[string]string{"Last-Modified": added.Format(http.TimeFormat)}
	version := es.Metadata{Added: added.UnixMilli(), Headers: headers}

	switch kind {
	case "v":
		version.Hash = "any"
	case "native":
		version.Hash = "any"
		version.Headers = nil
	case "null":
		version.Hash = "any"
		headers[buckets.VersionHeader] = buckets.NullID
	case "marker":
		headers[buckets.MarkerHeader] = "true"
	case "hiding":
		headers[buckets.VersionHeader] = buckets.NullID
	}
	return version
}

// kindOf returns "v" for a version with a numbered ID, and "-" for a removed one.
func kindOf(version es.Metadata) string {
	switch {
	case version.Removed:
		return "-"
	case buckets.HidesObject(version):
		return "hiding"
	case buckets.IsMarker(version):
		return "marker"
	case buckets.IsNull(version):
		return "null"
	case buckets.IsNative(version):
		return "native"
	}
	return "v"
}

// TestOldVersionExpires checks that a rule removes neither one version too many, nor one too early.
func TestOldVersionExpires(t *testing.T) {
	sw := &Sweeper{now: today, day: oneDay}

	for _, test := range []struct {
		rule  string
		newer string // the latest first
		want  bool
	}{
		{keep1, "", false},
		{keep1, "v:9", false},
		{keep1, "v v", true},
		{keep2, "v:9 v:9", false},
		{keep2, "v v v", true},

		{oldAfter3, "", false},
		{oldAfter3, "v:2", false},
		{oldAfter3, "v:3", true},
		{oldAfter3, "v:0 v:3", true},
		{oldAfter3, "v:9 v:2", false},

		{keep1For3, "v:9", false},
		{keep1For3, "v:2 v:2", false},
		{keep1For3, "v:0 v:3", true},

		{`"Old": {}`, "v:9 v:9", false},
		{expireAfter3, "v:9 v:9", false},
	} {
		got := sw.oldVersionExpires(parseRules(t, test.rule)[0], es.Metadata{}, parseVersions(t, test.newer))
		assert.Equal(t, test.want, got, "%+v", test)
	}
}

// TestSuccessorFromThePast overwrites a version during a boot with an old date. It was not replaced
// before it was added.
func TestSuccessorFromThePast(t *testing.T) {
	sw := &Sweeper{now: today, day: oneDay}
	rule := parseRules(t, oldAfter3)[0]
	successor := parseVersions(t, "v:400")

	assert.False(t, sw.oldVersionExpires(rule, parseVersions(t, "v:2")[0], successor))
	assert.True(t, sw.oldVersionExpires(rule, parseVersions(t, "v:3")[0], successor))
}

// TestLatestVersionExpires checks which rules delete an object, or remove its delete marker.
func TestLatestVersionExpires(t *testing.T) {
	sw := &Sweeper{now: today, day: oneDay}

	for _, test := range []struct {
		rule, version string
		want          bool
	}{
		{expireAfter3, "v:2", false},
		{expireAfter3, "v:3", true},
		{expireAfter3, "marker:2", false},
		{expireAfter3, "marker:3", true},
		{dropMarkers, "marker", true},
		{dropMarkers, "v:9", false},
		{`"Expiration": {"ExpiredObjectDeleteMarker": false}`, "marker:9", false},
		{oldAfter3, "v:9", false},
	} {
		rule := parseRules(t, test.rule)[0]
		entry := buckets.Entry{Metadata: parseVersions(t, test.version)[0]}
		assert.False(t, sw.latestVersionExpires(rule, entry), "not the latest: %+v", test)

		entry.IsLatest = true
		assert.Equal(t, test.want, sw.latestVersionExpires(rule, entry), "%+v", test)
	}
}

// TestAgeOfVersion checks that only whole days count, and that an unknown time is never old.
func TestAgeOfVersion(t *testing.T) {
	yesterday := today().Add(-oneDay).UnixMilli()
	longAgo := map[string]string{"Last-Modified": "Sat, 01 Jan 2000 00:00:00 GMT"}

	for _, test := range []struct {
		name    string
		version es.Metadata
		now     time.Time
		days    int
		want    bool
	}{
		{"a day", es.Metadata{Added: yesterday}, today(), 1, true},
		{"almost a day", es.Metadata{Added: yesterday + 1}, today(), 1, false},
		{"only a header", es.Metadata{Headers: longAgo}, today(), 1, true},
		{"a long upload", es.Metadata{Added: yesterday, Headers: longAgo}, today(), 2, false},
		{"no time", es.Metadata{}, today(), 1, false},
		{"no clock", es.Metadata{Added: yesterday}, time.Time{}, 1, false},
		{"too many days for a Duration", es.Metadata{Added: yesterday}, today(), 110_000, false},
	} {
		sw := &Sweeper{now: func() time.Time { return test.now }, day: oneDay}
		assert.Equal(t, test.want, sw.daysHavePassed(test.version.AddedAt(), &test.days), test.name)
	}
}

// TestAppendNewer checks that the list has all versions that a rule can keep, and the successor.
func TestAppendNewer(t *testing.T) {
	var all, newer []es.Metadata
	for number := int64(200); number > 0; number-- {
		all = append(all, es.Metadata{Version: number})
		newer = appendNewer(newer, es.Metadata{Version: number})
	}

	assert.Equal(t, append(all[:buckets.MaxKept+1], es.Metadata{Version: 1}), newer)
}

// TestIsDue checks that rules are applied once a day, whatever the clock does.
func TestIsDue(t *testing.T) {
	rules := parseRules(t, keep1)

	for _, test := range []struct {
		rules        buckets.Rules
		applied, now time.Time
		want         bool
	}{
		{nil, time.Time{}, today(), false},
		{rules, time.Time{}, time.Time{}, true},
		{rules, today(), today().Add(oneDay - 1), false},
		{rules, today(), today().Add(oneDay), true},
		{rules, today(), today().Add(-oneDay), true},
	} {
		sw := &Sweeper{now: func() time.Time { return test.now }, day: oneDay}
		assert.Equal(t, test.want, sw.isDue(buckets.Lifecycle{Rules: test.rules, Applied: test.applied}), "%+v", test)
	}
}
