package journal

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// A store cannot tell a time in which it was off from a boot with a date ahead. So these tests
// switch it off, in simulated time. Those that set a clock are in tests/admin/clocks.go.

const (
	// lifetime is how long the things in an agingStore last.
	lifetime = 20 * time.Minute
	// offTime is how long a test switches its store off.
	offTime = 2 * lifetime

	isBehind = `warning: the store's time is \S+ behind .*gostore-admin confirm-date`
)

// agingStore has things that end after lifetime.
type agingStore struct {
	*lockedBucket
	locked  string // the path of an old version with COMPLIANCE, which a rule removes
	old     string // the same without a lock
	inParts string // the path of a multipart upload
}

func newAgingStore(t *testing.T, s *suite.Store) *agingStore {
	if !s.IsSimulated() {
		s.Skip(t, "it would wait for an hour")
	}

	s = s.Maintained(t, fmt.Sprint("LIFECYCLE_DAY=", lifetime), fmt.Sprint("UPLOAD_AGE=", lifetime))
	a := &agingStore{lockedBucket: journaled{s, t}.newLockedBucket("")}

	a.locked = a.putOld("locked", "old")
	a.setRetention(a.locked, "COMPLIANCE", lifetime)
	a.old = a.putOld("old", "old")
	a.inParts, _ = s3.BeginUpload(t, a.owner, "/parts", "body")
	a.want("200", "PUT ?lifecycle", s3.Configuration(s3.Rule("", removeOldAfterADay)))
	a.sync()
	return a
}

// switchOff kills all programs, and waits.
func (a *agingStore) switchOff(length time.Duration) {
	for _, p := range a.Cluster.All() {
		p.Kill()
	}
	time.Sleep(length)
}

// switchOn starts all programs, and waits for some passes of the collector.
func (a *agingStore) switchOn() {
	a.t.Helper()
	require.NoError(a.t, a.Cluster.Resume(a.t.Context()))
	often(a.t, a.Store).awaitCompletePass()
}

// start starts some programs, and waits only for the data services.
func (a *agingStore) start(programs []*cluster.Process) {
	a.t.Helper()
	for _, p := range programs {
		require.NoError(a.t, p.Start())
	}
	for _, p := range a.Cluster.Data {
		require.NoError(a.t, p.AwaitHealthy(a.t.Context()))
	}
}

// requireAllThere checks that neither maintenance nor a client could remove anything.
func (a *agingStore) requireAllThere() {
	a.t.Helper()
	for _, path := range []string{a.locked, a.old, a.inParts} {
		a.want("200", "GET "+path, "")
	}
	a.requireRefused(a.locked, "COMPLIANCE until")
}

func (a *agingStore) awaitAllGone() {
	a.t.Helper()
	a.awaitRemoved(a.locked)
	a.awaitRemoved(a.old)
	suite.Eventually(a.t, suite.MaintenanceTimeout, func() error {
		return a.try(http.StatusNotFound, "GET "+a.inParts, "")
	})
}

// admin runs a command that must succeed, and returns its output.
func (j journaled) admin(args ...string) string {
	j.t.Helper()
	out, err := j.Cluster.Admin(j.t.Context(), args...).CombinedOutput()
	require.NoError(j.t, err, "%s", out)
	return string(out)
}

// awaitHealthy waits until status says healthy, and returns its output.
func (j journaled) awaitHealthy() string {
	j.t.Helper()
	var out []byte
	suite.Eventually(j.t, suite.MaintenanceTimeout, func() (err error) {
		out, err = j.Cluster.Admin(j.t.Context(), "status").CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	return string(out)
}

func today() string { return time.Now().UTC().Format(time.DateOnly) }

// unseenTimeEndsNothing fails if a restart accepts time that the store has not seen pass, or if the
// operator cannot confirm the date for good.
func unseenTimeEndsNothing(t *testing.T, s *suite.Store) {
	a := newAgingStore(t, s)
	tus := a.BeginUpload(t, suite.NewBody(2000))

	for _, length := range []time.Duration{offTime, 0, 0} {
		a.switchOff(length)
		a.switchOn()
		a.requireAllThere()
		require.Zero(t, a.Offset(t, a.API[0], tus))
	}
	require.Regexp(t, isBehind, a.awaitHealthy())

	// New retentions count from the wall clock.
	a.want("200", "PUT ?object-lock", lockConfig(governedForADay))
	earliest := time.Now().Add(day).UTC().Format("2006-01-02T15:04:05")
	require.GreaterOrEqual(t, a.want("200", "HEAD "+a.put("new", ""), "").Header.Get(untilHeader), earliest)

	out, err := a.Cluster.Admin(t.Context(), "confirm-date", "2020-02-02").CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "correct the clock")
	a.awaitCompletePass()
	a.requireAllThere()

	a.admin("confirm-date", today())
	a.switchOff(0)
	a.switchOn()
	a.awaitAllGone()
	require.NotRegexp(t, isBehind, a.awaitHealthy())
}

// unseenTimeSurvivesRecovery loses the metadata while the store is off.
func unseenTimeSurvivesRecovery(t *testing.T, s *suite.Store) {
	a := newAgingStore(t, s)
	a.switchOff(offTime)
	a.loseMetadata()

	a.start(a.Cluster.All())
	a.recover()
	a.admin("confirm-rules")

	a.switchOn()
	a.requireAllThere()
	require.Regexp(t, isBehind, a.awaitHealthy())
}

// unseenTimeChoosesNoLock recovers a version with two locks. Its COMPLIANCE has ended only by a date
// that the store does not believe yet, so either choice could end a lock. The operator must be able
// to confirm the date without an index.
func unseenTimeChoosesNoLock(t *testing.T, s *suite.Store) {
	a := newAgingStore(t, s)
	path := a.put("two-locks", "body")
	a.setRetention(path, "GOVERNANCE", day)
	restore := a.snapshot()
	a.setRetention(path, "COMPLIANCE", lifetime)
	a.sync()

	a.switchOff(offTime)
	restore()
	a.start(slices.Concat(a.Cluster.Data, a.Cluster.API))

	_, err := a.tryRecover()
	require.ErrorContains(t, err, "gostore-admin confirm-date")

	a.admin("confirm-date", today())
	a.recover()
	require.Equal(t, "GOVERNANCE", a.want("200", "HEAD "+path, "").Header.Get(modeHeader))
}

// confirmDateStaysInItsStore has two stores on one broker. The command must confirm only its own.
func confirmDateStaysInItsStore(t *testing.T, s *suite.Store) {
	first := newAgingStore(t, s)
	env := first.Cluster.API[0].Env
	isPrefix := func(setting string) bool { return strings.HasPrefix(setting, "RABBITMQ_PREFIX=") }
	prefix := env[slices.IndexFunc(env, isPrefix)]

	first.switchOff(offTime)
	second := journaled{s.Maintained(t, prefix), t}
	first.switchOn()

	require.Regexp(t, `believe \S+: 6\n`, second.admin("confirm-date", today()))
	require.Regexp(t, isBehind, first.awaitHealthy())
}

// unseenTimeBeforeUpgrade starts on disks that have not saved their time, like those of release 1.3.
func unseenTimeBeforeUpgrade(t *testing.T, s *suite.Store) {
	a := newAgingStore(t, s)
	stopped := time.Now()
	a.switchOff(offTime)

	for _, p := range a.Cluster.Data {
		require.NoError(t, os.RemoveAll(filepath.Join(p.Root, "time")))
		require.NoError(t, os.Chtimes(filepath.Join(p.Root, "counter"), stopped, stopped))
	}

	for range 2 {
		a.switchOn()
		a.requireAllThere()
		a.switchOff(0)
	}
}

// storeCatchesUp fails if a store that was off needs its operator, or a maintenance program that
// keeps running. A restart must not lose what it has caught up.
func storeCatchesUp(t *testing.T, s *suite.Store) {
	a := newAgingStore(t, s)
	a.switchOff(offTime)
	a.switchOn()
	a.requireAllThere()

	require.NoError(t, a.Cluster.Maintenance.Stop())
	time.Sleep(offTime - 5*time.Minute)
	a.switchOff(0)
	a.start(slices.Concat(a.Cluster.Data, a.Cluster.API))

	out, err := a.Cluster.Maintenance.Cmd(t.Context(), "-once").CombinedOutput()
	require.NoError(t, err, "%s", out)
	a.awaitAllGone()
}

// recoveryHoldsRules withdraws a rule while maintenance is down, and then recovers in each way.
// The rule is back, but must remove nothing until the operator has confirmed it.
func recoveryHoldsRules(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t, "LIFECYCLE_DAY=1s"), t}
	const abortAfterADay = "<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation>" +
		"</AbortIncompleteMultipartUpload>"

	for _, way := range []string{"undelete", "rollback", "lost"} {
		b := j.newLockedBucket("")
		b.want("200", "PUT ?lifecycle", s3.Configuration(s3.Rule("", removeOldAfterADay+abortAfterADay)))

		j.admin("pause")
		old := b.putOld("key", "old")
		inParts, _ := s3.BeginUpload(t, b.owner, "/parts", "body")
		j.sync()
		require.NoError(t, j.Cluster.Maintenance.Stop())

		result := b.withdrawRulesAndRecover(way)
		require.Contains(t, result.Expiring, b.name, way)
		require.Regexp(t, "bucket "+b.name+" has lifecycle rules.*confirm-rules", result.Warnings, way)

		require.NoError(t, j.Cluster.Maintenance.Start())
		j.admin("resume")
		often(t, j.Store).awaitCompletePass()
		j.awaitCompletePass()
		b.want("200", "GET "+old, "")
		b.want("200", "GET "+inParts, "")

		reminder := regexp.MustCompile("warning: .*" + b.name + ".*confirm-rules")
		require.Regexp(t, reminder, j.awaitHealthy(), way)

		require.Contains(t, j.admin("confirm-rules"), b.name)
		require.NotRegexp(t, reminder, j.awaitHealthy(), way)
		b.awaitRemoved(old)
	}
}

// withdrawRulesAndRecover deletes the bucket's rules, and brings them back with a recovery.
func (b *lockedBucket) withdrawRulesAndRecover(way string) recovered {
	b.t.Helper()
	switch way {
	case "rollback":
		restore := b.snapshot()
		b.want("204", "DELETE ?lifecycle", "")
		restore()
		return b.recover("--accept-rollback")
	case "undelete":
		b.want("204", "DELETE ?lifecycle", "")
		require.NoError(b.t, b.Bulk(b.t.Context(), fmt.Sprintf(`{"delete":{"_id":%q}}`+"\n", b.rulesID(b.name))))
		return b.recover("--undelete")
	}

	b.want("204", "DELETE ?lifecycle", "")
	b.loseMetadata()
	return b.recover()
}
