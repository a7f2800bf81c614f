package admin

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
)

// rewindBringsBack attacks a bucket, rewinds it, repeats that, and undoes it. No shard may be written.
func rewindBringsBack(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := newVersionedBucket(t, s)

	b.put("overwritten", "old", "Content-Type", "text/plain", "X-Amz-Meta-Color", "blue", "X-Amz-Tagging", "a=1",
		"X-Amz-Checksum-Crc32", "P13U5Q==")
	b.put("retagged", "old", "X-Amz-Tagging", "a=1")
	b.Want(t, "200", "PUT /retagged?tagging", s3.OneTag)
	upload, parts := s3.BeginUpload(t, b.User, "/deleted", strings.Repeat("x", 5<<20), "end")
	b.Want(t, "200", "POST "+upload, parts)
	s.Put(t, b.name+"/native", []byte("old"))
	b.put("empty", "")
	b.put("untouched", "old")
	b.put("revived", "old")
	b.hide("revived")

	keys := []string{"overwritten", "retagged", "deleted", "native", "empty", "untouched", "revived", "new"}
	good, before := moment(t), b.readAll(keys)

	b.put("overwritten", "rubbish")
	b.put("retagged", "old", "X-Amz-Tagging", "a=1") // only the tags differ
	b.hide("deleted")
	b.put("native", "rubbish")
	b.put("empty", "rubbish")
	b.put("revived", "rubbish")
	b.put("new", "rubbish")
	attacked, versions, files := b.readAll(keys), b.versions(), s.ObjectFiles(t, s.Cluster.Data...)

	want := map[string]string{
		"overwritten": "restore", "retagged": "restore", "deleted": "restore", "native": "restore", "empty": "restore",
		"revived": "hide", "new": "hide",
	}
	require.Equal(t, want, b.rewind(good, "--dry-run").actions())
	preview := yes(`(?s)dry run.*brought back: +5 .5.0 MiB., such as "deleted", "empty"`)
	run(t, s, preview, b.rewindArgs(good, "--dry-run")...)
	require.Equal(t, map[string]string{"retagged": "restore", "revived": "hide"},
		b.rewind(good, "--dry-run", "--prefix", "re").actions())
	require.Equal(t, versions, b.versions(), "a dry run has added versions")

	first := b.rewind(good)
	require.Zero(t, first.code, "%+v", first)
	require.Equal(t, want, first.actions())
	require.Equal(t, tally{Count: 5, Bytes: 5<<20 + 12}, first.Restored)
	require.Equal(t, tally{Count: 2, Bytes: 14}, first.Hidden)
	require.Equal(t, before, b.readAll(keys))
	require.Subset(t, b.versions(), versions)
	require.Len(t, b.versions(), len(versions)+len(want))
	require.ElementsMatch(t, files, s.ObjectFiles(t, s.Cluster.Data...))

	second := b.rewind(good)
	require.Zero(t, second.code)
	require.Equal(t, len(keys), second.Unchanged)
	require.Len(t, b.versions(), len(versions)+len(want), "a second run has added versions")

	require.Zero(t, b.rewind(first.UndoTime).code)
	require.Equal(t, attacked, b.readAll(keys))
}

func (b bucket) readAll(keys []string) map[string]view {
	views := map[string]view{}
	for _, key := range keys {
		views[key] = b.read(key)
	}
	return views
}

// rewindRefuses makes the mistakes of a bad day. None may change the bucket, and each error must name the way out.
func rewindRefuses(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := newBucket(t, s)
	tooEarly := moment(t)
	b.put("key", "old")
	good := moment(t)

	run(t, s, no("versioning is not enabled.*put-bucket-versioning"), b.rewindArgs(good)...)
	b.setVersioning("Enabled")
	b.hide("key")
	b.setVersioning("Suspended")
	run(t, s, no("versioning is not enabled"), b.rewindArgs(good, "--dry-run")...)
	b.setVersioning("Enabled")

	run(t, s, no("no bucket.*"+adminPattern(s)+" usage"), "rewind", "missing", "--to", good)
	run(t, s, no("in the future.*check the date and the zone"), b.rewindArgs(inDays(1))...)
	run(t, s, no("had no object.*choose another time"), b.rewindArgs(tooEarly)...)
	run(t, s, no("had no object"), b.rewindArgs(moment(t))...)
	run(t, s, no("check the name and the prefix"), b.rewindArgs(good, "--prefix", "/key")...)
	require.Len(t, b.versions(), 2)

	// The bucket has no object now, but the command that undoes the rewind must work as it is printed.
	out, err := s.Cluster.Admin(t.Context(), b.rewindArgs(good)...).Output()
	require.NoError(t, err, "%s", out)
	require.Equal(t, "old", b.read("key").body)

	undo := regexp.MustCompile("^to undo this: " + adminPattern(s) + " (.*)").FindSubmatch(out)
	require.NotNil(t, undo, "%s", out)
	run(t, s, yes("keys hidden: +1 "), strings.Fields(string(undo[1]))...)
	require.Zero(t, b.read("key"))
}

// adminPattern returns a regular expression for the beginning of a command in the store's advice.
func adminPattern(s *suite.Store) string { return regexp.QuoteMeta(s.Cluster.AdminName()) }

// rewindNamesDoubts removes versions, documents and shards. The command must name those keys, and rewind the others.
func rewindNamesDoubts(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := newVersionedBucket(t, s)
	lost := suite.NewBody(suite.Wide)

	b.put("differs", "older")
	removed := []string{b.put("differs", "old"), b.put("gone", "old")}
	b.put("unhidden", "old")
	removed = append(removed, b.hide("unhidden"))
	b.put("lost", string(lost))
	b.put("damaged", "old")
	b.put("fine", "old")
	good := moment(t)

	// The removal of a later version is no reason for doubt.
	removed = append(removed, b.put("fine", "rubbish"), b.put("new", "rubbish"))
	for _, key := range []string{"differs", "gone", "lost", "damaged", "fine", "new"} {
		b.put(key, "rubbish")
	}

	for _, path := range removed {
		b.remove(path)
	}
	for _, file := range s.ShardFiles(lost) {
		require.NoError(t, os.RemoveAll(file))
	}
	const damage = `{"index":{"_id":"%s/damaged_1"}}` + "\n" + `{"name":"%[1]s/damaged","version":1,"meta":7}` + "\n"
	require.NoError(t, s.Bulk(t.Context(), fmt.Sprintf(damage, b.name)))

	want := map[string]string{
		"differs": "restore?", "gone": "none?", "unhidden": "none?", "lost": "none?", "damaged": "none?",
		"fine": "restore", "new": "hide",
	}
	require.Equal(t, want, b.rewind(good, "--dry-run").actions())
	run(t, s, no(`doubt: "lost": its old content is lost`), b.rewindArgs(good, "--dry-run")...)

	got := b.rewind(good)
	require.Equal(t, 1, got.code)
	require.Equal(t, want, got.actions())

	for key, body := range map[string]string{
		"differs": "older", "gone": "rubbish", "unhidden": "old", "lost": "rubbish", "damaged": "rubbish",
		"fine": "old", "new": "",
	} {
		require.Equal(t, body, b.read(key).body, key)
	}
}

// rewindKnowsRemovals removes versions before the good time. They are no reason for doubt, even after their lists of
// blobs and the index are gone. Only a tombstone without a valid time is.
func rewindKnowsRemovals(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	b := newVersionedBucket(t, s)

	b.put("unhidden", "old")
	b.remove(b.hide("unhidden"))
	b.remove(b.put("pruned", "old"))
	b.remove(b.hide("pruned"))
	for range 9 {
		b.remove(b.put("busy", "older"))
	}
	last := b.put("busy", "old")

	s.Put(t, b.name+"/native", []byte("old"))
	suite.RequireStatus(t, http.StatusNoContent,
		s.Send(t, http.MethodDelete, suite.ObjectURL(s.API[0], b.name+"/native")+"?version=1", nil))

	const tombstone = `{"index":{"_id":"%s/%s_1"}}` + "\n" + `{"version":1,"removed":true,"added":1000%s}` + "\n"
	require.NoError(t, s.Bulk(t.Context(), fmt.Sprintf(tombstone, b.name, "undated", "")))
	require.NoError(t, s.Bulk(t.Context(), fmt.Sprintf(tombstone, b.name, "misdated", `,"removedTime":999`)))

	b.put("trimmed", "old")
	b.hide("trimmed")
	s.RestartMaintenance(t, "KEEP_VERSIONS=1")
	s.AwaitMaintenance(t, func(suite.Maintenance) error {
		if slices.Contains(b.versions(), "trimmed 1") {
			return errors.New("KEEP_VERSIONS has not removed the version")
		}
		return nil
	})
	s.RestartMaintenance(t, "KEEP_VERSIONS=")
	b.remove("/trimmed?versionId=" + s3.IDOf(b.Want(t, "404", "HEAD /trimmed", "")))

	good := moment(t)
	b.remove(last)
	b.putAll([]string{"pruned", "busy", "native", "trimmed", "undated", "misdated"}, "rubbish")

	want := map[string]string{
		"pruned": "hide", "native": "hide", "trimmed": "hide", "busy": "none?", "undated": "none?", "misdated": "none?",
	}
	require.Equal(t, want, b.rewind(good, "--dry-run").actions())

	s.Hurry(t)
	s.AwaitDocuments(t, s.IndexURL(), "removedAt", 0)
	s.AwaitJournal(t)
	s.DeleteIndices(t, s.Cluster.Index())
	run(t, s, yes("the store now uses index"), "recover")
	require.NoError(t, s.Cluster.Resume(t.Context()))
	await(t, s, yes("^healthy"), "status")

	got := b.rewind(good)
	require.Equal(t, want, got.actions(), got.Error)
	require.Zero(t, b.read("pruned"))
	require.Equal(t, "old", b.read("unhidden").body)
}

// rewindSparesFormerBucket creates a bucket with the name of a deleted one. Its owner must get the former objects only
// if the operator confirms that.
func rewindSparesFormerBucket(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := newBucket(t, s)
	b.put("key", "secret")
	former := moment(t)
	b.hide("key")
	b.Want(t, "204", "DELETE ", "")

	b.Want(t, "200", "PUT ", "")
	b.setVersioning("Enabled")

	refusal := no("was created at .* former bucket.*--same-owner")
	run(t, s, refusal, b.rewindArgs(former)...)
	run(t, s, refusal, b.rewindArgs(former, "--dry-run")...)
	run(t, s, refusal, b.rewindArgs(former, "--allow-empty", "--accept-removals")...)
	run(t, s, yes("brought back: +0"), b.rewindArgs(moment(t), "--allow-empty")...)
	require.Zero(t, b.read("key"))

	run(t, s, yes("brought back: +1 "), b.rewindArgs(former, "--same-owner")...)
	require.Equal(t, "secret", b.read("key").body)
}

// rewindKeepsLocks rewinds a bucket with object lock, whose quota is full, and whose default a thief has changed.
func rewindKeepsLocks(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := newVersionedBucket(t, s)
	b.setDefault(compliance, 30)
	old := b.put("key", "12345678", holdHeader, "ON")
	good := moment(t)

	b.setDefault(governance, 2)
	rubbish := b.put("key", "rubbish")
	s3.SetQuota(t, s, b.name, 20)

	run(t, s, yes("(?s)default retention.*: GOVERNANCE for 2 days.*would be over its quota, with 23 B of 20 B"),
		b.rewindArgs(good, "--dry-run")...)
	run(t, s, yes("is over its quota, with 23 B of 20 B"), b.rewindArgs(good)...)

	require.Equal(t, "12345678", b.read("key").body)
	require.Equal(t, "GOVERNANCE 2", b.lockOf("/key"))
	b.Want(t, "404 NoSuchObjectLockConfiguration", "GET /key?legal-hold", "")
	require.Equal(t, "COMPLIANCE 30", b.lockOf(old))
	require.Equal(t, "GOVERNANCE 2", b.lockOf(rubbish))
	require.EqualValues(t, 23, s3.Quotas(t, s)[b.name].Used)
}

// rewindBesideRules checks that no lifecycle rule can make a rewind final without a warning.
func rewindBesideRules(t *testing.T, s *suite.Store) {
	const expireOld = "<NoncurrentVersionExpiration><NoncurrentDays>3</NoncurrentDays></NoncurrentVersionExpiration>"

	s = s.Maintained(t)
	b := newVersionedBucket(t, s)
	keys := []string{"covered/a", "covered/b", "disabled/a", "expiring/a"}
	b.putAll(keys, "old")
	good := moment(t)
	b.putAll(keys, "rubbish")

	disabled := strings.Replace(s3.Rule("disabled/", expireOld), "Enabled", "Disabled", 1)
	b.Want(t, "200", "PUT ?lifecycle",
		s3.Configuration(s3.Rule("covered/", expireOld), disabled, s3.Rule("expiring/", s3.AfterADay)))

	const removal = `rule "covered/" covers 2 keys.*would remove 4 of their versions.* 3 days after each was hidden`
	run(t, s, no(removal+".*"+adminPattern(s)+" pause.*--accept-removals"), b.rewindArgs(good)...)
	run(t, s, yes("(?s)"+removal+".*this is refused"), b.rewindArgs(good, "--dry-run")...)
	require.Len(t, b.versions(), 8)

	run(t, s, yes("brought back: +1 "), b.rewindArgs(good, "--prefix", "disabled/")...)
	run(t, s, yes("brought back: +1 "), b.rewindArgs(good, "--prefix", "expiring/")...)
	run(t, s, yes("(?s)warning: the lifecycle.*brought back: +1 "),
		b.rewindArgs(good, "--prefix", "covered/a", "--accept-removals")...)

	run(t, s, yes(""), "pause", "--for", "2h")
	got := b.rewind(good)
	require.Zero(t, got.code, "%+v", got)
	require.Len(t, got.Warnings, 2)
	require.WithinDuration(t, time.Now().AddDate(0, 0, 3), timeIn(t, got.Warnings[0]), time.Hour)
	require.WithinDuration(t, time.Now().Add(2*time.Hour), timeIn(t, got.Warnings[1]), 10*time.Minute)
	require.Equal(t, "old", b.read("covered/b").body)
}

func (b bucket) putAll(keys []string, body string) {
	for _, key := range keys {
		b.put(key, body)
	}
}

// timeIn returns the first time in a text.
func timeIn(t *testing.T, text string) time.Time {
	found, err := time.Parse(time.RFC3339, regexp.MustCompile(`\d{4}-\S+Z`).FindString(text))
	require.NoError(t, err, text)
	return found
}

// rewindBesideKeepVersions gives that setting to maintenance alone. The command must learn it from there, even while
// maintenance is down.
func rewindBesideKeepVersions(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	b := newVersionedBucket(t, s)
	b.put("key", "old")
	good := moment(t)
	b.put("key", "rubbish")

	s.RestartMaintenance(t, "KEEP_VERSIONS=2")
	const refusal = "nothing was changed.*KEEP_VERSIONS=2 covers 1 key.*remove 1 of their versions.*next pass"
	run(t, s, no(refusal), b.rewindArgs(good)...)

	require.NoError(t, s.Cluster.Maintenance.Stop())
	run(t, s, no(refusal), b.rewindArgs(good)...)

	s.SetMaintenanceDocument(t, "report", map[string]any{"passes": 1}) // as release 1.2 saves it
	run(t, s, no("may have KEEP_VERSIONS"), b.rewindArgs(good)...)
	require.Len(t, b.versions(), 2)

	s.Cluster.Maintenance.Env = append(s.Cluster.Maintenance.Env, "KEEP_VERSIONS=")
	require.NoError(t, s.Cluster.Maintenance.Start())
	suite.AwaitHealthy(t, s.Cluster.Maintenance)
	run(t, s, yes("brought back: +1 "), b.rewindArgs(good)...)
}

// rewindBesideWriter lets a client write at each step of a rewind. Its version must stay current, and be reported.
func rewindBesideWriter(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)

	// Only the command reads the lifecycle rules here, and it does that before it lists the keys.
	readsRules := func(r *http.Request, _ string) bool { return strings.Contains(r.URL.Path, "/_doc/lifecycle:") }
	addsOld := func(r *http.Request, body string) bool {
		return adds("key")(r, body) && strings.Contains(body, `"size":3,`)
	}

	for _, isHeld := range []func(*http.Request, string) bool{readsRules, addsOld} {
		b := newVersionedBucket(t, s)
		b.putAll([]string{"key", "other"}, "old")
		good := moment(t)
		b.putAll([]string{"key", "other"}, "rubbish")

		var got rewound
		await, release := s3.Hold(t, set, isHeld)
		command := b.start(&got, b.rewindArgs(good))
		await()
		b.put("key", "concurrent")
		release()

		require.Equal(t, 1, command.wait())
		require.Equal(t, map[string]string{"key": "none?", "other": "restore"}, got.actions())
		require.Equal(t, "concurrent", b.read("key").body)
	}
}

// rewindIsInterrupted lets Elasticsearch fail in the middle of a rewind, and kills the next one. The third must finish
// the work, and the time that the first has printed must undo all three.
func rewindIsInterrupted(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	b := newVersionedBucket(t, s)
	keys := []string{"a", "b", "c"}
	b.putAll(keys, "old")
	good := moment(t)
	b.putAll(keys, "rubbish")

	set(func(r *http.Request, body string) (int, string) {
		if adds("b")(r, body) || adds("c")(r, body) {
			return http.StatusServiceUnavailable, `{"error":{"type":"unavailable_shards_exception"},"status":503}`
		}
		return 0, ""
	})
	first := b.rewind(good)
	require.Equal(t, 1, first.code)
	require.Contains(t, first.Error, "run it again")
	require.NotContains(t, first.actions(), "c", "a failure of the store is not a doubt")

	var isKilled atomic.Bool
	await, release := s3.Hold(t, set, func(r *http.Request, body string) bool {
		return adds("c")(r, body) && !isKilled.Load()
	})
	command := b.start(nil, b.rewindArgs(good))
	await()
	command.Kill()
	_ = command.Wait() // it was killed
	isKilled.Store(true)
	require.Contains(t, command.stderr.String(), "to undo this", "the time must come before the first change")

	// The request of the killed command arrives only after the third one has ended.
	require.Zero(t, b.rewind(good).code)
	release()
	require.Len(t, b.versions(), 9)
	require.Equal(t, "old", b.read("c").body)

	require.Equal(t, 3, b.rewind(first.UndoTime).Restored.Count)
	require.Equal(t, "rubbish", b.read("a").body)
}
