package journal

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/s3"
	"gostore/tests/suite"
)

const (
	modeHeader   = "X-Amz-Object-Lock-Mode"
	untilHeader  = "X-Amz-Object-Lock-Retain-Until-Date"
	holdHeader   = "X-Amz-Object-Lock-Legal-Hold"
	bypassHeader = "X-Amz-Bypass-Governance-Retention"

	day = 24 * time.Hour

	governedForADay = "<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule>"
)

func lockConfig(rule string) string {
	const enabled = "<ObjectLockEnabled>Enabled</ObjectLockEnabled>"
	return "<ObjectLockConfiguration>" + enabled + rule + "</ObjectLockConfiguration>"
}

func holdXML(status string) string {
	return "<LegalHold><Status>" + status + "</Status></LegalHold>"
}

func retentionXML(mode string, until time.Time) string {
	const format = "<Retention><Mode>%s</Mode><RetainUntilDate>%s</RetainUntilDate></Retention>"
	return fmt.Sprintf(format, mode, until.UTC().Format(time.RFC3339))
}

// keptLock is a lock that a recovery has taken from the old index.
type keptLock struct {
	Name      string
	Version   int
	Mode      string
	LegalHold string
}

// lockedBucket is a bucket with object lock. Its methods name a version by its path, "/KEY?versionId=ID".
type lockedBucket struct {
	journaled
	name  string
	owner s3.User
	paths []string // of the versions that put has added
}

// newLockedBucket returns a bucket with the default retention in a rule, which may be "".
func (j journaled) newLockedBucket(rule string) *lockedBucket {
	bucket := s3.NewVersionedBucket(j.t, j.Store)
	b := &lockedBucket{journaled: j, name: bucket.Name, owner: bucket.Owner(j.t, 0)}
	b.want("200", "PUT ?object-lock", lockConfig(rule))
	return b
}

func (b *lockedBucket) want(outcome, request, body string, header ...string) suite.Answer {
	b.t.Helper()
	return b.owner.Want(b.t, outcome, request, body, header...)
}

// put adds a version, and returns its path.
func (b *lockedBucket) put(key, body string, header ...string) string {
	b.t.Helper()
	path := "/" + key + "?versionId=" + s3.IDOf(b.want("200", "PUT /"+key, body, header...))
	b.paths = append(b.paths, path)
	return path
}

// putOld is like put, and then overwrites the version.
func (b *lockedBucket) putOld(key, body string, header ...string) string {
	b.t.Helper()
	path := b.put(key, body, header...)
	b.put(key, "newest")
	return path
}

func (b *lockedBucket) setHold(path, status string) {
	b.t.Helper()
	b.want("200", "PUT "+path+"&legal-hold", holdXML(status))
}

// setRetention overrides GOVERNANCE, if the version has that.
func (b *lockedBucket) setRetention(path, mode string, length time.Duration) {
	b.t.Helper()
	b.want("200", "PUT "+path+"&retention", retentionXML(mode, time.Now().Add(length)), bypassHeader, "true")
}

// describe returns all that a recovery must keep: the settings, the list of versions with their IDs
// and times, and the content and lock of each.
func (b *lockedBucket) describe() []string {
	b.t.Helper()
	var lines []string
	for _, path := range []string{"?object-lock", "?versioning", "?versions"} {
		lines = append(lines, string(b.want("200", "GET "+path, "").Body))
	}

	for _, path := range b.paths {
		got := b.want("200", "GET "+path, "")
		lock := []string{got.Header.Get(modeHeader), got.Header.Get(untilHeader), got.Header.Get(holdHeader)}
		lines = append(lines, fmt.Sprint(path, " ", hash.Of(got.Body).Hex(), " ", lock))
	}
	return lines
}

// requireRestored checks that the bucket fits an earlier description, and that all its versions are locked.
func (b *lockedBucket) requireRestored(want []string) {
	b.t.Helper()
	require.Equal(b.t, want, b.describe())

	for _, path := range b.paths {
		b.want("403 AccessDenied", "DELETE "+path, "")
	}
}

// inTwoPieces returns a body whose version has a list of blobs.
func inTwoPieces() string { return strings.Repeat("x", 8<<20) + suite.NewName() }

// locksAreRecovered changes the locks of old versions, and then recovers in three ways. No version may
// lose its lock, get another ID, or come back as the newest.
func locksAreRecovered(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	j.AwaitSix(t)
	b := j.newLockedBucket(governedForADay)
	extended := b.putOld("extended", "old")
	released := b.putOld("released", inTwoPieces())

	upload, parts := s3.BeginUpload(t, b.owner, "/parts", "in parts")
	assembled := "/parts?versionId=" + s3.IDOf(b.want("200", "POST "+upload, parts))
	b.paths = append(b.paths, assembled)
	b.put("parts", "newest")

	// The journal has two states of each of these versions, and the last one must return.
	j.sync()
	b.setRetention(extended, "GOVERNANCE", 2*day)
	b.setHold(released, "ON")
	j.sync()
	want := b.describe()

	j.preventCheckpoints()
	j.deleteDocuments(b.name+"/extended_1", b.name+"/released_1")
	r := j.recover("--undelete")
	require.Equal(t, 2, r.Undeleted)
	require.Empty(t, r.Losses)
	b.requireRestored(want)
	require.NoError(t, j.Cluster.Resume(t.Context()))

	// The snapshot has weaker retentions than the journal, and a hold that the journal has ended.
	j.sync()
	restore := j.snapshot()
	b.setRetention(extended, "COMPLIANCE", 3*day)
	b.setRetention(assembled, "GOVERNANCE", 3*day)
	b.setRetention(released, "GOVERNANCE", 3*day)
	want = b.describe()
	b.setHold(released, "OFF")
	j.sync()

	require.NoError(t, j.Cluster.Maintenance.Whole().Stop())
	restore()
	got := j.compare("--dry-run")
	require.Equal(t, []undone{{"releases", 1, []string{b.name + "/released"}, true}}, got.JournalWins)
	hasAllChanges := func(u undone) bool { return u.Kind == "locks" && u.Count == 3 && u.Certain }
	require.True(t, slices.ContainsFunc(got.IndexStays, hasAllChanges), "%v", got.IndexStays)
	require.Zero(t, got.AddedAgain)

	r = j.recover()
	require.Empty(t, r.Versions)
	require.Equal(t, []keptLock{{b.name + "/released", 1, "GOVERNANCE", "ON"}}, r.Locks)
	b.requireRestored(want)

	// The journal must have the merged locks too.
	require.NoError(t, j.Cluster.Resume(t.Context()))
	j.sync()
	j.loseMetadata()
	j.recover()
	b.requireRestored(want)
	b.want("403 AccessDenied", "DELETE "+b.put("new", "gets the default"), "")
}

// locksOfNewerIndex lets the journal win over an index with later changes. The locks among them must
// survive, of versions and of a bucket, and the command must list them.
func locksOfNewerIndex(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	j.AwaitSix(t)
	b := j.newLockedBucket(governedForADay)
	extended := b.putOld("extended", inTwoPieces())
	shortened := b.putOld("shortened", "old")

	plain := s3.NewBucket(t, j.Store)
	late := &lockedBucket{journaled: j, name: plain.Name, owner: plain.Owner(t, 0)}
	j.sync()
	require.NoError(t, j.Cluster.Maintenance.Stop())

	late.want("200", "PUT ?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	late.want("200", "PUT ?object-lock", lockConfig(governedForADay))
	late.put("key", "only in the index")
	wantOfLate := late.describe()

	b.setRetention(extended, "COMPLIANCE", 2*day)
	want := b.describe()
	b.setRetention(shortened, "GOVERNANCE", time.Hour)

	restore := j.snapshot()
	restore()
	got := j.requireQuestion("may be newer than the journal")
	require.Contains(t, got.JournalWins, undone{"releases", 1, []string{b.name + "/shortened"}, true})
	require.Empty(t, got.IndexStays)

	out := j.printRecover("--accept-loss")
	require.Contains(t, out, `kept the stricter lock of "`+b.name+`/extended", version 1: COMPLIANCE until 2`)
	require.Contains(t, out, "kept the object lock of bucket "+late.name)
	require.NotContains(t, out, "/shortened")

	j.recover() // waits for the API services
	b.requireRestored(want)
	late.requireRestored(wantOfLate)
}
