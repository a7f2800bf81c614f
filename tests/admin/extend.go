package admin

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
)

// extended is the JSON of the command "lock extend".
type extended struct {
	Versions []struct{ Key, VersionID, Action, Problem string }

	Locked    tally
	Unchanged int
	Problems  int
	Warnings  []string
}

// actions returns what has happened to the listed versions, by their paths.
func (e extended) actions() map[string]string {
	actions := map[string]string{}
	for _, version := range e.Versions {
		actions[pathOf(version.Key)+"?versionId="+version.VersionID] = version.Action
	}
	return actions
}

func (b bucket) extendArgs(flags ...string) []string {
	return append([]string{"lock", "extend", b.name, "--compliance-days", "31"}, flags...)
}

// extend locks the versions for 31 days. The command must exit with code.
func (b bucket) extend(code int, flags ...string) extended {
	b.t.Helper()

	var result extended
	require.Equal(b.t, code, b.start(&result, b.extendArgs(flags...)).wait(), "%+v", &result)
	return result
}

// extendWeakensNoLock extends a version with each kind of lock. It must end up with COMPLIANCE for long enough, or be
// named.
func extendWeakensNoLock(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := newBucket(t, s)
	null := b.put("null", "body") + "null"
	b.setVersioning("Enabled")
	b.setDefault("", 0)

	hidden := b.put("..", "body")
	unlocked := b.put("..", "body")
	deleted := b.put("deleted", "body")
	b.hide("deleted")
	held := b.put("held", "body", holdHeader, "ON")
	shortCompliance := b.put("short/c", "body", lockedFor(compliance, 2)...)
	shortGovernance := b.put("short/g", "body", lockedFor(governance, 2)...)
	longCompliance := b.put("long/c", "body", lockedFor(compliance, 40)...)
	longGovernance := b.put("long/g", "body", lockedFor(governance, 40)...)
	b.setDefault(compliance, 30)

	want := map[string]string{
		unlocked: "lock", held: "lock", shortCompliance: "lock", shortGovernance: "lock",
		null: "none", longGovernance: "none",
	}
	require.Equal(t, want, b.extend(1, "--dry-run").actions())
	require.Equal(t, "none", b.lockOf(unlocked), "a dry run has locked a version")

	require.Equal(t, tally{Count: 2, Bytes: 8}, b.extend(0, "--prefix", "short/").Locked)
	require.Equal(t, 1, b.extend(0, "--prefix", "long/c").Unchanged)
	require.Equal(t, "none", b.lockOf(unlocked), "it is outside the prefix")

	run(t, s, no(`not locked: "long/g", .*GOVERNANCE until.*\n.*not locked: "null", version null: `), b.extendArgs()...)
	for path, lock := range map[string]string{
		unlocked: "COMPLIANCE 31", held: "COMPLIANCE 31", shortCompliance: "COMPLIANCE 31", shortGovernance: "COMPLIANCE 31",
		longCompliance: "COMPLIANCE 40", longGovernance: "GOVERNANCE 40", null: "none", hidden: "none", deleted: "none",
	} {
		require.Equal(t, lock, b.lockOf(path), path)
	}
	require.Equal(t, "ON", b.Want(t, "200", "HEAD "+held, "").Header.Get(holdHeader))

	require.Equal(t, 2, b.extend(1, "--all-versions").Problems)
	for _, path := range []string{hidden, deleted} {
		require.Equal(t, "COMPLIANCE 31", b.lockOf(path))
		b.Want(t, "403 AccessDenied", "DELETE "+path, "", "X-Amz-Bypass-Governance-Retention", "true")
	}
}

// extendReports checks that a weekly job fails whenever the bucket is not protected.
func extendReports(t *testing.T, s *suite.Store) {
	s = s.Maintained(t, "MAX_COMPLIANCE_DAYS=31")
	b := newVersionedBucket(t, s)
	run(t, s, no("no bucket"), "lock", "extend", "missing", "--compliance-days", "31")
	run(t, s, no("has no object lock"), b.extendArgs()...)

	b.setDefault(compliance, 30)
	run(t, s, no("no version to lock"), b.extendArgs()...)

	b.put("key", "body")
	run(t, s, no("at most 31 days.*MAX_COMPLIANCE_DAYS"), "lock", "extend", b.name, "--compliance-days", "32")
	require.Equal(t, "COMPLIANCE 30", b.lockOf("/key"))
	run(t, s, yes("versions locked: +1 "), b.extendArgs()...)

	b.hide("key")
	run(t, s, no("no version to lock"), b.extendArgs()...)

	for _, mode := range []string{governance, ""} {
		b.setDefault(mode, 30)
		b.put("key", "body")
		run(t, s, no("default retention is not COMPLIANCE"), b.extendArgs()...)
		require.Equal(t, "COMPLIANCE 31", b.lockOf("/key"))
	}
}

// extendBesideClient changes a version just before the command writes its lock. The command must decide again.
func extendBesideClient(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	b := newVersionedBucket(t, s)
	b.setDefault("", 0)

	retain := func(mode string) func(path string) {
		body := fmt.Sprintf("<Retention><Mode>%s</Mode><RetainUntilDate>%s</RetainUntilDate></Retention>", mode, inDays(40))
		return func(path string) { b.Want(t, "200", "PUT "+path+"&retention", body) }
	}
	race := func(key string, change func(path string)) extended {
		path := b.put(key, "body")

		var isLater atomic.Bool
		await, release := s3.Hold(t, set, func(r *http.Request, _ string) bool {
			isSwap := r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, key+"_1")
			return isSwap && !isLater.Swap(true)
		})

		var got extended
		command := b.start(&got, b.extendArgs("--prefix", key))
		await()
		change(path)
		release()

		command.wait()
		return got
	}

	require.Zero(t, race("longer", retain(compliance)).Problems)
	require.Equal(t, "COMPLIANCE 40", b.lockOf("/longer"))

	require.Equal(t, 1, race("governed", retain(governance)).Problems)
	require.Equal(t, "GOVERNANCE 40", b.lockOf("/governed"))

	require.Equal(t, 1, race("removed", b.remove).Problems)
	require.Zero(t, b.read("removed"))
}

// rewindAndExtendCheckStore gives both commands a wrong clock, an outdated index, and too few data services. They must
// refuse, as an API service would.
func rewindAndExtendCheckStore(t *testing.T, s *suite.Store) {
	attack := func(s *suite.Store) (requireRefusal func(reason string)) {
		b := newVersionedBucket(t, s)
		b.setDefault("", 0)
		b.put("key", "old")
		good := moment(t)
		b.put("key", "rubbish")

		return func(reason string) {
			run(t, s, no(reason), b.rewindArgs(good)...)
			run(t, s, no(reason), b.extendArgs()...)

			require.Len(t, b.versions(), 2)
			document := s.Send(t, http.MethodGet, s.IndexURL()+"/_doc/"+b.name+"%2Fkey_2", nil)
			require.Contains(t, string(document.Body), `"found":true`)
			require.NotContains(t, string(document.Body), compliance)
		}
	}

	withClocks, setClocks := s.WithClocks(t)
	requireRefusal := attack(withClocks)
	setClocks(len(withClocks.Cluster.Data), -time.Hour)
	requireRefusal("clock of this machine is .* ahead of most data services")

	s, set := s.Interfere(t)
	requireRefusal = attack(s)
	s.AwaitJournal(t)
	require.NoError(t, s.Cluster.Maintenance.Stop())

	set(suite.ShowCounter(0))
	requireRefusal("gone back in time")

	set(func(*http.Request, string) (int, string) { return 0, "" })
	for _, p := range s.Cluster.Data[:3] {
		p.Kill()
	}
	requireRefusal("only 3 live data services")
}
