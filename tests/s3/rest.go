package s3

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/gate"
)

// restTests keep their processes, because they mount disks.
func restTests() []suite.Test {
	return []suite.Test{
		{Name: "S3IdleStoreRests", Run: s3IdleStoreRests, Needs: suite.OwnStore},
		{Name: "S3GarbageEndsRest", Run: s3GarbageEndsRest, Needs: suite.OwnStore},
	}
}

// watched is a store whose maintenance makes a pass every 300 ms, and whose expensive searches are
// counted.
type watched struct {
	*suite.Store
	setFault func(gate.Fault)

	walks  atomic.Int64 // reference tables of the collector
	ranges atomic.Int64 // searches from the first of all names on
}

// newWatched starts the store on disks of its own, because the machine's disk may be short of space.
func newWatched(t *testing.T, s *suite.Store) *watched {
	w := &watched{}
	w.Store, w.setFault = s.InterfereOnSmallDisks(t, "ORPHAN_AGE=6s", "KEEP_VERSIONS=5")
	w.setFault(w.count)
	w.AwaitSix(t)
	w.RestartMaintenance(t, "ORPHAN_AGE=300ms")
	return w
}

// count is a gate.Fault that lets every request pass.
func (w *watched) count(r *http.Request, body string) (status int, answer string) {
	// The count of shards reads reference tables too, but without the pieces that uploads have released.
	if r.URL.Query().Has("scroll") && strings.Contains(body, `"exists":{"field":"removedBlob"}`) {
		w.walks.Add(1)
	}
	if strings.Contains(body, `"range":{"name":{"gte":""`) {
		w.ranges.Add(1)
	}
	return 0, ""
}

// awaitSkip waits until the collector skips a walk.
func (w *watched) awaitSkip(t *testing.T) {
	t.Helper()
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		before := w.walks.Load()
		report := w.AwaitPasses(t, 1)
		if w.walks.Load() > before || report.Stopped != "" {
			return fmt.Errorf("the collector does not rest. %s", report.Summary())
		}
		return nil
	})
}

// awaitRest waits until nothing is left that could cause a walk: no tombstone lists a blob, the
// journal knows that, and a count has found no orphan.
func (w *watched) awaitRest(t *testing.T) {
	t.Helper()
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		before := w.walks.Load()
		w.Send(t, http.MethodPost, w.IndexURL()+"/_refresh", nil)
		header := http.Header{"Content-Type": {"application/json"}}
		documents := w.SendWith(t, http.MethodPost, w.IndexURL()+"/_search", header, []byte(`{"size":1000}`))
		suite.RequireStatus(t, http.StatusOK, documents)
		if strings.Contains(string(documents.Body), `"removedBlobs"`) {
			return fmt.Errorf("a tombstone still has its list: %s", documents.Body)
		}

		w.AwaitJournal(t)
		w.awaitCount(t)
		report := w.AwaitPasses(t, 1)
		if w.walks.Load() > before || report.Stopped != "" {
			return fmt.Errorf("the collector does not rest. %s", report.Summary())
		}
		return nil
	})
}

// awaitCount waits for a count of shards that starts after the call.
func (w *watched) awaitCount(t *testing.T) {
	t.Helper()
	now := time.Now()
	w.AwaitMaintenance(t, func(m suite.Maintenance) error {
		if !m.Counted.After(now) {
			return fmt.Errorf("the last count of shards began at %v", m.Counted)
		}
		return nil
	})
}

// requireRest calls do, and lets more passes follow. None may read the whole store, but the count of
// shards must go on.
func (w *watched) requireRest(t *testing.T, do func()) {
	t.Helper()
	walks := w.walks.Load()
	ranges := w.ranges.Load()

	do()
	w.awaitCount(t)
	require.Empty(t, w.AwaitPasses(t, 3).Stopped)

	require.Equal(t, walks, w.walks.Load(), "the collector has walked")
	require.Equal(t, ranges, w.ranges.Load(), "maintenance has read all names")
}

// requireWalk calls do. The collector must then walk, and rest again.
func (w *watched) requireWalk(t *testing.T, do func()) {
	t.Helper()
	before := w.walks.Load()

	do()
	w.AwaitPasses(t, 1)
	require.Greater(t, w.walks.Load(), before, "the collector has not walked")
	w.awaitSkip(t)
}

// setLastWalk changes when the last walk has ended.
func (w *watched) setLastWalk(t *testing.T, age time.Duration) {
	t.Helper()
	saved := w.MaintenanceDocument(t, "walk")
	saved["ended"] = time.Now().Add(-age)
	w.SetMaintenanceDocument(t, "walk", saved)
}

// s3IdleStoreRests checks that the passes of a store that was used, and is idle now, read neither
// all names nor all references, unless a day has passed or a disk is short of space.
func s3IdleStoreRests(t *testing.T, s *suite.Store) {
	w := newWatched(t, s)

	// Each segment of the journal is larger than the one before, and absorbs it.
	u := NewBucket(t, w.Store).Owner(t, 0)
	for round := range 3 {
		for i := range 1 << (2 * round) {
			u.Want(t, "200", fmt.Sprint("PUT /key", i), suite.NewName())
		}
		w.AwaitJournal(t)
	}
	u.Want(t, "204", "DELETE /key0", "")
	BeginUpload(t, u, "/open", "part")
	w.RequirePatch(t, w.API[0], w.BeginUpload(t, suite.NewBody(1_000_000)), 0, 600_000)
	w.AwaitPasses(t, 1)
	w.awaitRest(t)

	t.Run("idle", func(t *testing.T) { w.requireRest(t, func() {}) })

	t.Run("restart", func(t *testing.T) {
		w.requireRest(t, func() { w.RestartMaintenance(t, "ORPHAN_AGE=300ms") })
	})

	t.Run("once", func(t *testing.T) {
		w.requireRest(t, func() {
			require.NoError(t, w.Cluster.Maintenance.Stop())
			out, err := w.Cluster.Maintenance.Cmd(t.Context(), "-once").CombinedOutput()
			require.NoError(t, err, "%s", out)
			require.NoError(t, w.Cluster.Resume(t.Context()))
		})
	})

	t.Run("unknown position", func(t *testing.T) {
		before := w.ranges.Load()
		w.ForceFullSweep(t)
		require.GreaterOrEqual(t, w.ranges.Load(), before+2, "the proxy has not seen both jobs read all names")
	})

	t.Run("day", func(t *testing.T) {
		w.requireWalk(t, func() { w.setLastWalk(t, 24*time.Hour) })
	})

	t.Run("short of space", func(t *testing.T) {
		ballast := filepath.Join(w.Cluster.Data[3].Root, "ballast")
		require.NoError(t, os.WriteFile(ballast, make([]byte, 21<<20), 0o644)) // of 24 MiB

		suite.Eventually(t, suite.MaintenanceTimeout, func() error { // a heartbeat must tell it first
			before := w.walks.Load()
			w.AwaitPasses(t, 5)
			if walks := w.walks.Load() - before; walks < 5 {
				return fmt.Errorf("only %d of five passes have walked", walks)
			}
			return nil
		})

		require.NoError(t, os.Remove(ballast))
		w.awaitSkip(t)
	})
}

// s3GarbageEndsRest makes garbage in each way while the collector rests. Its shards must go.
func s3GarbageEndsRest(t *testing.T, s *suite.Store) {
	w := newWatched(t, s)
	u := NewBucket(t, w.Store).Owner(t, 0)

	// Store everything first, so that all leases end together.
	deleted := suite.NewBody(suite.Wide)
	u.Want(t, "200", "PUT /deleted", string(deleted))
	overwritten := suite.NewBody(suite.Wide)
	u.Want(t, "200", "PUT /overwritten", string(overwritten))
	part := suite.NewBody(suite.Wide)
	multipart, _ := BeginUpload(t, u, "/multipart", string(part))
	tus := w.BeginUpload(t, suite.NewBody(1_000_000))
	w.RequirePatch(t, w.API[0], tus, 0, 600_000)

	requireFreed := func(t *testing.T, body []byte, giveUp func()) {
		w.awaitSkip(t)
		require.Error(t, w.CheckGone(t, body), "the shards are gone too early")
		giveUp()
		w.RequireGone(t, body)
	}

	t.Run("deletion", func(t *testing.T) {
		requireFreed(t, deleted, func() { u.Want(t, "204", "DELETE /deleted", "") })
	})
	t.Run("overwrite", func(t *testing.T) {
		requireFreed(t, overwritten, func() { u.Want(t, "200", "PUT /overwritten", "") })
	})
	t.Run("multipart upload", func(t *testing.T) {
		requireFreed(t, part, func() { u.Want(t, "204", "DELETE "+multipart, "") })
	})
	t.Run("tus upload", func(t *testing.T) {
		requireFreed(t, tus.Body[:600_000], func() {
			got := w.SendWith(t, http.MethodDelete, w.API[0]+tus.ID, http.Header{"Tus-Resumable": {"1.0.0"}}, nil)
			suite.RequireStatus(t, http.StatusNoContent, got)
		})
	})

	// No document tells of this orphan. Only the count of shards sees it.
	t.Run("failed PUT", func(t *testing.T) {
		w.RestartMaintenance(t, "UPLOAD_AGE=1s")
		w.awaitRest(t)

		name := suite.NewName()
		body := suite.NewBody(suite.Wide)
		suite.LeaseWithoutVersion(t, w.setFault, name, func() {
			require.Error(t, w.TryPut(t.Context(), w.API[0], name, body))
		})
		w.setFault(w.count)

		require.Error(t, w.CheckGone(t, body), "the PUT has left no orphan")
		w.RequireGone(t, body)
	})
}
