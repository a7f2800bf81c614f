package s3

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

func lifecycleTests() []suite.Test {
	return []suite.Test{
		{Name: "S3Rules", Run: s3Rules},
		{Name: "S3DocumentsAreBounded", Run: s3DocumentsAreBounded},
		{Name: "S3ObjectsExpire", Run: s3ObjectsExpire, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3VersionsExpire", Run: s3VersionsExpire, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3UploadsExpire", Run: s3UploadsExpire, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3WrongClock", Run: s3WrongClock, Needs: suite.OwnStore},
		{Name: "S3OverwrittenStays", Run: s3OverwrittenStays, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3RulesOnSplitIndex", Run: s3RulesOnSplitIndex, Needs: suite.OwnStore | suite.Simulated},
	}
}

// Parts of lifecycle rules.
const (
	AfterADay = "<Expiration><Days>1</Days></Expiration>"
	never     = "2000000000" // days
)

// Rule returns an enabled rule. Its ID is its prefix.
func Rule(prefix, action string) string {
	return fmt.Sprintf("<Rule><ID>%s</ID><Status>Enabled</Status><Filter><Prefix>%[1]s</Prefix></Filter>%s</Rule>", prefix, action)
}

// Configuration returns the body of a request that sets these lifecycle rules.
func Configuration(rules ...string) string {
	return "<LifecycleConfiguration>" + strings.Join(rules, "") + "</LifecycleConfiguration>"
}

// s3Rules sets rules that the store must refuse. If it ignored a part of one, it would remove objects that should stay.
func s3Rules(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u, valid := b.Owner(t, 0), Rule("logs/", AfterADay)
	u.Want(t, "200", "PUT ?lifecycle", Configuration(valid))
	changed := func(old, replacement string) string { return strings.Replace(valid, old, replacement, 1) }
	longPrefix := changed("logs/</Prefix>", strings.Repeat("a", 1025)+"</Prefix>")
	for want, rules := range map[string][]string{
		"501 NotImplemented": {
			changed("</Prefix>", "</Prefix><Tag><Key>a</Key><Value>b</Value></Tag>"),
			changed("<Prefix>logs/</Prefix>", "<And><Prefix>a</Prefix><ObjectSizeLessThan>9</ObjectSizeLessThan></And>"),
			changed("<Prefix>logs/</Prefix>", "<Prefix><Value>logs/</Value></Prefix>"),
			changed("<Prefix>logs/</Prefix>", "<ObjectSizeGreaterThan>9</ObjectSizeGreaterThan>"),
			Rule("a", "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays><Keep>5</Keep></NoncurrentVersionExpiration>"),
			Rule("a", AfterADay+"<Transition><Days>1</Days><StorageClass>GLACIER</StorageClass></Transition>"),
			Rule("a", "<NoncurrentVersionTransition><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionTransition>"),
		},
		"400 MalformedXML":    {"", changed("<Prefix>logs/</Prefix>", "logs/"), changed("Enabled", "enabled"), changed("<Filter>", "<Prefix>a</Prefix><Filter>")},
		"400 InvalidRequest":  {Rule("a", ""), Rule("a", "<NoncurrentVersionExpiration/>"), longPrefix},
		"400 InvalidArgument": {changed(">1<", ">0<"), changed(">1<", ">-1<"), valid + valid},
	} {
		for _, invalid := range rules {
			u.Want(t, want, "PUT ?lifecycle", Configuration(invalid))
		}
	}
	got, err := b.Clients[1].GetBucketLifecycle(t.Context(), b.Name)
	require.NoError(t, err)
	require.Len(t, got.Rules, 1)
	require.Equal(t, "logs/ Enabled 1", fmt.Sprint(got.Rules[0].RuleFilter.Prefix, " ", got.Rules[0].Status, " ", got.Rules[0].Expiration.Days))
	u.Want(t, "204", "DELETE ?lifecycle", "")
	u.Want(t, "404 NoSuchLifecycleConfiguration", "GET ?lifecycle", "")

	u.Want(t, "200", "PUT ?lifecycle", Configuration(valid))
	u.Want(t, "204", "DELETE ", "")
	u.Want(t, "200", "PUT ", "")
	u.Want(t, "404 NoSuchLifecycleConfiguration", "GET ?lifecycle", "")
}

// awaitVersions waits until a bucket has exactly these versions, such as "key 2" or "key 3 marker". It checks them again
// after two more passes.
func awaitVersions(t *testing.T, b *Bucket, want ...string) {
	t.Helper()
	slices.Sort(want)
	check := func() error {
		var got []string
		for v := range b.Clients[0].Client.ListObjects(t.Context(), b.Name, minio.ListObjectsOptions{WithVersions: true, Recursive: true}) {
			if v.Err != nil {
				return v.Err
			}
			got = append(got, v.Key+" "+NumberOf(v.VersionID)+map[bool]string{true: " marker"}[v.IsDeleteMarker])
		}
		if slices.Sort(got); !slices.Equal(want, got) {
			return fmt.Errorf("versions %q, want %q", got, want)
		}
		return nil
	}
	suite.Eventually(t, suite.MaintenanceTimeout, check)
	b.store.AwaitPasses(t, 2)
	require.NoError(t, check())
}

// s3ObjectsExpire checks that rules free the objects that they cover, whichever API has stored them, and no others.
func s3ObjectsExpire(t *testing.T, s *suite.Store) {
	s = s.Collected(t, "LIFECYCLE_DAY=100ms")
	b, other := NewBucket(t, s), NewBucket(t, s)
	u, native := b.Owner(t, 0), suite.NewBody(100)
	for _, key := range []string{"logs/a", "logs", "disabled/a", "young/a"} {
		b.putVersions(t, key, 2)
	}
	other.putVersions(t, "logs/a", 1)
	s.Put(t, b.Name+"/logs/native", native)
	s.Put(t, b.Name+"/young/native", suite.NewBody(100))
	require.NoError(t, s.Bulk(t.Context(), fmt.Sprintf( // chapter 9 does not store the time
		`{"create":{"_id":"%s/logs/old_1"}}`+"\n"+`{"name":"%[1]s/logs/old","version":1,"hash":"x"}`+"\n", b.Name)))
	u.Want(t, "200", "PUT ?lifecycle", Configuration(
		Rule("logs/", AfterADay), strings.Replace(Rule("disabled/", AfterADay), "Enabled", "Disabled", 1),
		Rule("young/", "<Expiration><Days>"+never+"</Days></Expiration>")))
	awaitVersions(t, b, "logs null", "logs/old 1", "disabled/a null", "young/a null", "young/native 1")
	other.RequireBody(t, "logs/a", "1")
	suite.AwaitLine(t, s.Cluster.Maintenance.LogFile(), `lifecycle: object expired".* rule=logs/ name="`+b.Name+`/logs/a" version=2`)
	s.RequireGone(t, native)
}

// s3VersionsExpire applies each kind of rule in a bucket with versioning.
func s3VersionsExpire(t *testing.T, s *suite.Store) {
	s = s.Collected(t, "LIFECYCLE_DAY=100ms", "ORPHAN_AGE=1m")
	b := NewVersionedBucket(t, s)
	for _, key := range []string{"expired", "days", "number", "both", "marker", "hidden", "all"} {
		b.putVersions(t, key, 3)
	}
	for _, key := range []string{"marker", "hidden"} {
		require.NoError(t, b.delete(t.Context(), key, 0))
	}
	const days, one = "<NoncurrentDays>1</NoncurrentDays>", "<NewerNoncurrentVersions>1</NewerNoncurrentVersions>"
	const markers = "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"
	old := func(when string) string {
		return "<NoncurrentVersionExpiration>" + when + "</NoncurrentVersionExpiration>"
	}
	b.Owner(t, 0).Want(t, "200", "PUT ?lifecycle", Configuration(
		Rule("expired", AfterADay), Rule("days", old(days)), Rule("number", old(one)),
		Rule("both", old(one+"<NoncurrentDays>"+never+"</NoncurrentDays>")),
		Rule("marker", markers+old(days)), Rule("hidden", markers), Rule("all", AfterADay+old(days))))
	awaitVersions(t, b, "expired 1", "expired 2", "expired 3", "expired 4 marker", "days 3", "number 2", "number 3",
		"both 1", "both 2", "both 3", "hidden 1", "hidden 2", "hidden 3", "hidden 4 marker")
	suite.AwaitLine(t, s.Cluster.Maintenance.LogFile(), `lifecycle: old version removed".* rule=number name=\S+ version=1`)
}

// s3UploadsExpire checks that a rule replaces UPLOAD_AGE for its prefix, whether it is shorter or longer.
func s3UploadsExpire(t *testing.T, s *suite.Store) {
	s = s.Collected(t, "LIFECYCLE_DAY=100ms", "ORPHAN_AGE=1m")
	u := NewBucket(t, s).Owner(t, 0)
	after := func(days string) string {
		return "<AbortIncompleteMultipartUpload><DaysAfterInitiation>" + days + "</DaysAfterInitiation></AbortIncompleteMultipartUpload>"
	}
	short, _ := BeginUpload(t, u, "/short", "body")
	plain, _ := BeginUpload(t, u, "/plain", "body")
	long, parts := BeginUpload(t, u, "/long", "body")
	u.Want(t, "200", "PUT ?lifecycle", Configuration(Rule("short", after("1")), Rule("long", after(never))))
	suite.AwaitLine(t, s.Cluster.Maintenance.LogFile(), `lifecycle: upload aborted".* rule=short`)
	u.Want(t, "404 NoSuchUpload", "GET "+short, "")
	u.Want(t, "200", "GET "+plain, "")
	s.RestartMaintenance(t, "UPLOAD_AGE=1ms")
	s.AwaitPasses(t, 1)
	u.Want(t, "404 NoSuchUpload", "GET "+plain, "")
	s.RestartMaintenance(t, "UPLOAD_AGE=1h")
	u.Want(t, "200", "POST "+long, parts)
}

// s3WrongClock checks that neither objects nor uploads expire while the clock of maintenance is wrong. A rule without
// days must still apply, and the others must apply as soon as the clock is right.
func s3WrongClock(t *testing.T, s *suite.Store) {
	s, setClocks := s.WithClocks(t, "LIFECYCLE_DAY=1ms")
	require.NoError(t, s.Cluster.Maintenance.Stop())
	b := NewVersionedBucket(t, s)
	u := b.Owner(t, 0)
	for _, key := range []string{"expired", "days", "number"} {
		b.putVersions(t, key, 3)
	}
	plain, _ := BeginUpload(t, u, "/plain", "body")
	short, _ := BeginUpload(t, u, "/short", "body")
	u.Want(t, "200", "PUT ?lifecycle", Configuration(Rule("expired", AfterADay),
		Rule("days", "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>"),
		Rule("number", "<NoncurrentVersionExpiration><NewerNoncurrentVersions>1</NewerNoncurrentVersions></NoncurrentVersionExpiration>"),
		Rule("short", "<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>")))
	setClocks(6, -suite.Year) // only now, because the API services refuse writes then
	s.Cluster.Maintenance.Env = append(s.Cluster.Maintenance.Env, "UPLOAD_AGE=1ms")
	s.RestartBesideWrongClocks(t, "ORPHAN_AGE=300ms")
	awaitVersions(t, b, "expired 1", "expired 2", "expired 3", "days 1", "days 2", "days 3", "number 2", "number 3")
	u.Want(t, "200", "GET "+plain, "")
	u.Want(t, "200", "GET "+short, "")

	setClocks(0, 0)
	awaitVersions(t, b, "expired 1", "expired 2", "expired 3", "expired 4 marker", "days 3", "number 2", "number 3")
	u.Want(t, "404 NoSuchUpload", "GET "+plain, "")
	u.Want(t, "404 NoSuchUpload", "GET "+short, "")
}

// s3OverwrittenStays overwrites an object after maintenance has decided that it has expired. The new one must stay.
func s3OverwrittenStays(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t, "LIFECYCLE_DAY=100ms")
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms")
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	for _, match := range []func(r *http.Request, body string) bool{
		func(r *http.Request, body string) bool { // after the listing
			return strings.HasSuffix(r.URL.Path, "/_mget") && strings.Contains(body, "/key_1") && r.Header.Get("X-Opaque-Id") == ""
		},
		func(r *http.Request, body string) bool { // at the last moment
			return strings.Contains(r.URL.Path+body, "/key_") && strings.Contains(body, `"hash":""`)
		},
	} {
		u.Want(t, "200", "PUT /key", "old")
		await, release := Hold(t, set, match)
		u.Want(t, "200", "PUT ?lifecycle", Configuration(Rule("key", AfterADay)))
		await()
		u.Want(t, "204", "DELETE ?lifecycle", "")
		u.Want(t, "200", "PUT /key", "new")
		release()
		s.AwaitPasses(t, 1)
		b.RequireBody(t, "key", "new")
	}
}
