package suite

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// RequireNoUnexpected waits until the collector knows no orphan that it cannot explain. Such an orphan stays for
// UPLOAD_AGE, so files that are still on the disk do not prove that it has found their references.
func (s *Store) RequireNoUnexpected(t *testing.T) {
	t.Helper()
	s.AwaitPasses(t, 1)
	Eventually(t, MaintenanceTimeout, func() error {
		var saved struct {
			Source struct{ First map[string]int64 } `json:"_source"`
		}
		got := s.Send(t, http.MethodGet, s.IndexURL()+"-maintenance/_doc/unexpected", nil)
		if err := json.Unmarshal(got.Body, &saved); err != nil {
			return err
		}
		if n := len(saved.Source.First); n > 0 {
			return fmt.Errorf("the collector takes %d blobs for unexpected orphans, instead of none: "+
				"it has missed a version, a tombstone or the record of an upload", n)
		}
		return nil
	})
}

// halfIsDeleted deletes half of the objects, and adds an orphan as a failed PUT does. Maintenance must remove all that
// without MAINTENANCE_FORCE.
func halfIsDeleted(t *testing.T, s *Store) {
	other, s := s, s.Collected(t, "KEEP_VERSIONS=1", "UPLOAD_AGE=1ms")
	require.NoError(t, s.Cluster.Maintenance.Stop()) // so that one pass sees all deletions
	s.PutShards(t, NewBody(Wide))                    // every data service joins the store, or it removes nothing
	kept, gone := map[string][]byte{}, [][]byte{s.PutOrphan(t, other)}
	for range 10 {
		name, deleted := NewName(), NewName()
		kept[name] = s.putVersions(t, name, 1)[0]
		gone = append(gone, s.putVersions(t, deleted, 2)...) // enough to stop a pass if they were unexpected
		s.delete(t, deleted)
	}
	require.NoError(t, s.Cluster.Maintenance.Start())
	for _, body := range gone {
		s.RequireGone(t, body)
	}
	require.Empty(t, s.AwaitPasses(t, 1).Stopped)
	require.NoError(t, s.GetAll(t, kept))
}

// unexpectedOrphansStay has so many orphans without a tombstone that the metadata may be incomplete. They must stay
// until the operator agrees. Meanwhile maintenance must still free the space of old versions.
func unexpectedOrphansStay(t *testing.T, s *Store) {
	other, s := s, s.Collected(t, "KEEP_VERSIONS=1", "UPLOAD_AGE=1ms")
	require.NoError(t, s.Cluster.Maintenance.Stop()) // it would remove them one by one
	s.PutShards(t, NewBody(Wide))                    // every data service joins the store, or it removes nothing
	var orphans [][]byte
	for range 10 {
		orphans = append(orphans, s.PutOrphan(t, other))
	}
	require.NoError(t, s.Cluster.Maintenance.Start())
	s.AwaitMaintenance(t, func(m Maintenance) error {
		if !strings.Contains(m.Stopped, "MAINTENANCE_FORCE=10 ") {
			return fmt.Errorf("stopped: %q", m.Stopped)
		}
		return nil
	})
	s.RequireGone(t, s.putVersions(t, NewName(), 2)[0])
	s.AwaitPasses(t, 1)
	for _, body := range orphans {
		require.Len(t, s.contentFiles(t, body), Shards)
	}
	s.RestartMaintenance(t, "MAINTENANCE_FORCE=10")
	for _, body := range orphans {
		s.RequireGone(t, body)
	}
}

// orphansAgeBetweenRuns runs the program like a cron job. It must remove an unexpected orphan only if an earlier run
// has seen it, at least UPLOAD_AGE before.
func orphansAgeBetweenRuns(t *testing.T, s *Store) {
	other, s := s, s.Maintained(t)
	// A data service removes nothing before it has joined the store, or while it protects new shards.
	s.PutShards(t, NewBody(Wide))
	s.AwaitJournal(t) // the lease of a segment would be too short
	s.restartWith(t, s.Cluster.Data, "ORPHAN_AGE=100ms")
	program := s.Cluster.Maintenance
	require.NoError(t, program.Stop())
	once := func(age string) {
		program.Env = append(program.Env, "UPLOAD_AGE="+age, "ORPHAN_AGE=1ms")
		out, err := exec.CommandContext(t.Context(), "sh", "-c", program.Command()+" -once").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	orphan := s.PutOrphan(t, other)
	once("1ms")
	require.Len(t, s.contentFiles(t, orphan), Shards, "no earlier run has seen it")
	once("1h")
	require.Len(t, s.contentFiles(t, orphan), Shards, "it is too young")
	Eventually(t, MaintenanceTimeout, func() error { // a run may miss the heartbeat of a data service
		once("1ms")
		return s.CheckGone(t, orphan)
	})
}

// equalUploadsGoTogether has many aborted uploads of the same piece. One pass must release them all, so that the next
// one can remove the piece.
func equalUploadsGoTogether(t *testing.T, s *Store) {
	s = s.Maintained(t)
	s.awaitFirstPasses(t)
	body := NewBody(2000)
	for range 10 {
		u := s.BeginUpload(t, body)
		s.RequirePatch(t, s.API[0], u, 0, 1000)
		require.Equal(t, http.StatusNoContent, s.SendWith(t, http.MethodDelete, s.API[0]+u.ID, tus(), nil).Status)
	}
	s.restartOnlyMaintenance(t) // the next pass is an hour away
	Eventually(t, MaintenanceTimeout, func() error {
		log, err := os.ReadFile(s.Cluster.Maintenance.LogFile())
		if n := bytes.Count(log, []byte("msg=released")); err == nil && n != 10 {
			err = fmt.Errorf("%d of 10 uploads are released", n)
		}
		return err
	})
}
