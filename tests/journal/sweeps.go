package journal

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
)

// sweepFollowsChanges checks that a sweep of the changed names misses nothing, and that all names
// are read whenever the changes are not enough.
func sweepFollowsChanges(t *testing.T, s *suite.Store) {
	s = s.Maintained(t, "KEEP_VERSIONS=3")
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms")
	s.AddUnchangedNames(t, 3000)

	w := &swept{journaled: journaled{s, t}, lastFull: s.ForceFullSweep(t), bucket: s3.NewBucket(t, s)}

	// Each step depends on those before it.
	w.followTombstone()
	w.followLongKeys()
	w.keepFewer()
	w.restart()
	w.skipWeek()
	w.split()
	w.loseIndex()
}

// swept is the store of sweepFollowsChanges.
type swept struct {
	journaled
	bucket   *s3.Bucket // without versioning
	lastFull time.Time  // when maintenance last had a reason to read all names
}

// change gives the sweep and KEEP_VERSIONS work of each kind, under n new names each. awaitRemoved
// waits until they have done it.
func (w *swept) change(n int) (awaitRemoved func()) {
	u := w.bucket.Owner(w.t, 0)
	left := map[string]int{} // how many versions each name keeps
	for range n {
		overwritten := suite.NewName()
		u.Want(w.t, "200", "PUT /"+overwritten, "old")
		u.Want(w.t, "200", "PUT /"+overwritten, "new")
		left[w.bucket.Name+"/"+overwritten] = 1

		deleted := suite.NewName()
		u.Want(w.t, "200", "PUT /"+deleted, "old")
		u.Want(w.t, "204", "DELETE /"+deleted, "")
		left[w.bucket.Name+"/"+deleted] = 0

		native := suite.NewName()
		for range 3 {
			w.Put(w.t, native, nil)
		}
		left[native] = 2
	}

	upload, _ := s3.BeginUpload(w.t, u, "/aborted", "part")
	u.Want(w.t, "204", "DELETE "+upload, "")

	return func() { w.awaitVersions(left) }
}

// awaitVersions waits until each name has so many versions, hidden ones included.
func (w *swept) awaitVersions(want map[string]int) {
	w.t.Helper()
	suite.Eventually(w.t, suite.MaintenanceTimeout, func() error {
		got := map[string]int{}
		for _, version := range w.StoredVersions(w.t) {
			name, _, _ := strings.Cut(version, " ")
			got[name]++
		}

		for name, n := range want {
			if got[name] != n {
				return fmt.Errorf("%s has %d versions instead of %d", name, got[name], n)
			}
		}
		return nil
	})
}

// requireFollowed makes changes. Maintenance must find them all without reading all names.
func (w *swept) requireFollowed() {
	awaitRemoved := w.change(8) // enough to reach each shard of a split index
	awaitRemoved()
	w.lastFull = w.RequireNothingMissed(w.t, w.lastFull)
}

// followLongKeys uses keys that do not fit into the ID of a document, and more of them than one
// search asks for.
func (w *swept) followLongKeys() {
	u := w.bucket.Owner(w.t, 0)
	prefix := strings.Repeat("k", 997)

	require.NoError(w.t, w.Cluster.Maintenance.Stop())
	want := map[string]int{}
	for i := range 260 {
		key := fmt.Sprintf("/%s%03d", prefix, i)
		u.Want(w.t, "200", "PUT "+key, "")
		want[w.bucket.Name+key] = 1

		switch i % 50 {
		case 0:
			u.Want(w.t, "200", "PUT "+key, "")
		case 1:
			u.Want(w.t, "204", "DELETE "+key, "")
			want[w.bucket.Name+key] = 0
		}
	}
	require.NoError(w.t, w.Cluster.Resume(w.t.Context()))

	w.awaitVersions(want)
	w.lastFull = w.RequireNothingMissed(w.t, w.lastFull)
}

// followTombstone removes a version, and writes nothing else. That makes another one removable.
func (w *swept) followTombstone() {
	// An interrupted S3 DELETE leaves this. Version 2 must stay while it hides version 1.
	const name = "hidden"
	w.Put(w.t, name, nil)
	w.elastic("PUT /@/_doc/hidden_2", `{"name":"hidden","version":2,"headers":{"X-Amz-Version-Id":"null"}}`)
	w.AwaitPasses(w.t, 2)
	w.awaitVersions(map[string]int{name: 2})

	removal := w.Send(w.t, http.MethodDelete, suite.ObjectURL(w.API[0], name)+"?version=1", nil)
	suite.RequireStatus(w.t, http.StatusNoContent, removal)
	w.awaitVersions(map[string]int{name: 0})
}

// keepFewer lowers KEEP_VERSIONS. That must reach a name that does not change.
func (w *swept) keepFewer() {
	name := suite.NewName()
	for range 4 {
		w.Put(w.t, name, nil)
	}
	w.awaitVersions(map[string]int{name: 3})
	w.AwaitPasses(w.t, 2)

	w.RestartMaintenance(w.t, "KEEP_VERSIONS=2")
	w.awaitVersions(map[string]int{name: 2})
	w.AwaitPasses(w.t, 1)
	w.lastFull = w.AwaitFullSweep(w.t, time.Time{})
}

// restart makes changes while maintenance is down. It must go on from its saved position.
func (w *swept) restart() {
	w.Cluster.Maintenance.Kill()
	awaitRemoved := w.change(2)
	require.NoError(w.t, w.Cluster.Resume(w.t.Context()))

	awaitRemoved()
	w.lastFull = w.RequireNothingMissed(w.t, w.lastFull)
}

// skipWeek makes the last full sweep six days old, and then seven. Only then is the next one due.
func (w *swept) skipWeek() {
	setAge := func(days int) (full time.Time) {
		full = time.Now().Add(-time.Duration(days) * 24 * time.Hour)
		for _, id := range []string{"sweep", "keep"} {
			saved := w.MaintenanceDocument(w.t, id)
			saved["full"] = full
			w.SetMaintenanceDocument(w.t, id, saved)
		}
		return full
	}

	sixDaysAgo := setAge(6)
	w.AwaitPasses(w.t, 2)
	require.WithinDuration(w.t, sixDaysAgo, w.AwaitFullSweep(w.t, time.Time{}), 0)

	now := time.Now()
	setAge(7)
	w.lastFull = w.AwaitFullSweep(w.t, now)
}

// replaceIndex leaves changes unswept, and lets replace put another index in place. The saved
// position means nothing there, so one sweep must read all names, and the next ones must not.
func (w *swept) replaceIndex(replace func()) {
	w.admin("pause") // the journal goes on
	awaitRemoved := w.change(2)
	w.sync()

	replaced := time.Now()
	replace()
	w.admin("resume")

	w.lastFull = w.AwaitFullSweep(w.t, replaced)
	awaitRemoved()
	w.requireFollowed()
}

func (w *swept) admin(command string) {
	w.t.Helper()
	out, err := w.Cluster.Admin(w.t.Context(), command).CombinedOutput()
	require.NoError(w.t, err, "%s", out)
}

// loseIndex recovers the split index. The maintenance index survives, with its positions.
func (w *swept) loseIndex() {
	w.replaceIndex(func() {
		w.elastic("DELETE /@-split-4", "")
		w.recover()
	})
}

func (w *swept) split() {
	w.replaceIndex(func() {
		w.elastic("PUT /@/_block/write", "")
		w.elastic("POST /@/_split/@-split-4", `{"settings":{"index.number_of_shards":4,"index.blocks.write":null}}`)
		w.elastic("POST /_aliases",
			`{"actions":[{"remove_index":{"index":"@"}},{"add":{"index":"@-split-4","alias":"@"}}]}`)
	})
}
