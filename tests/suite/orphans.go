package suite

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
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

// referencedBlobsStay removes a version that has two pieces. Both must go. If the collector takes
// any other blob for an orphan, an old version or an upload loses its bytes.
func referencedBlobsStay(t *testing.T, s *Store) {
	s = s.Maintained(t)
	needed := s.storeIndirectBlobs(t)

	removed := s.uploadAndEnd(t, newLargeBody())
	s.requireRemoval(t, http.StatusNoContent, removed.Name, 1, nil)
	for _, blob := range needed { // a tombstone lists each, so the collector would not wait for UPLOAD_AGE
		s.PutAndRemove(t, blob)
	}

	s.AwaitJournal(t) // the lease of a segment would be too short
	s.Hurry(t)
	s.RequireGone(t, removed.Body[:MaxPiece])
	s.RequireGone(t, removed.Body[MaxPiece:])

	s.AwaitPasses(t, 1)
	for what, blob := range needed {
		s.requireNotRemoved(t, blob, what)
	}
}

// storeIndirectBlobs stores blobs that are needed, although none is the whole content of a newest
// version. It returns them by their description.
func (s *Store) storeIndirectBlobs(t *testing.T) map[string][]byte {
	t.Helper()
	overwritten, old := NewName(), NewBody(Wide)
	s.Put(t, overwritten, old)
	s.Put(t, overwritten, NewBody(10))

	deleted, hidden := NewName(), NewBody(Wide)
	s.Put(t, deleted, hidden)
	s.delete(t, deleted)

	large := s.uploadAndEnd(t, append(newLargeBody(), NewBody(Wide)...))

	unfinished := s.BeginUpload(t, NewBody(5*Wide))
	s.RequirePatch(t, s.API[0], unfinished, 0, 3*Wide)
	s.RequirePatch(t, s.API[0], unfinished, 3*Wide, 4*Wide)

	return map[string][]byte{
		"the blob of an old version":               old,
		"the blob behind a delete marker":          hidden,
		"the second piece of an object":            large.Body[MaxPiece:],
		"the first piece of an unfinished upload":  unfinished.Body[:3*Wide],
		"the second piece of an unfinished upload": unfinished.Body[3*Wide : 4*Wide],
	}
}

// uploadAndEnd uploads an object, and ends the upload. After the collector's next pass, only the
// version refers to the pieces.
func (s *Store) uploadAndEnd(t *testing.T, body []byte) Upload {
	t.Helper()
	u := s.BeginUpload(t, body)
	s.RequirePatch(t, s.API[0], u, 0, len(body))

	got := s.SendWith(t, http.MethodDelete, s.API[0]+u.ID, tus(), nil)
	RequireStatus(t, http.StatusNoContent, got, "the DELETE of an upload")
	return u
}

// PutAndRemove stores body, and removes its version for good.
func (s *Store) PutAndRemove(t *testing.T, body []byte) {
	t.Helper()
	name := NewName()
	s.Put(t, name, body)
	s.requireRemoval(t, http.StatusNoContent, name, 1, nil)
}

// halfIsDeleted deletes half of the objects, and adds an orphan as a failed PUT does. Maintenance must remove all that
// without MAINTENANCE_FORCE.
func halfIsDeleted(t *testing.T, s *Store) {
	other := s.Quiet(t)
	s = s.Collected(t, "KEEP_VERSIONS=1", "UPLOAD_AGE=1ms")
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
	other := s.Quiet(t)
	s = s.Collected(t, "KEEP_VERSIONS=1", "UPLOAD_AGE=1ms")
	require.NoError(t, s.Cluster.Maintenance.Stop()) // it would remove them one by one

	// Every data service must join the store, or it removes nothing.
	stored := NewBody(Wide)
	Eventually(t, RepairTimeout, func() error {
		s.PutInTime(t, NewName(), stored)
		return s.checkOnSixServices(t.Context(), stored)
	})

	var orphans [][]byte
	for range 10 {
		orphans = append(orphans, s.PutOrphan(t, other))
	}
	require.NoError(t, s.Cluster.Maintenance.Start())
	s.AwaitMaintenance(t, func(m Maintenance) error {
		if !strings.Contains(m.Stopped, "MAINTENANCE_FORCE=10 ") {
			return fmt.Errorf("maintenance should report ten orphans that no tombstone explains, but says %q", m.Stopped)
		}
		return nil
	})

	name, old := NewName(), NewBody(100)
	s.PutInTime(t, name, old)
	s.PutInTime(t, name, NewBody(100))
	s.RequireGone(t, old)
	s.AwaitPasses(t, 1)
	for _, body := range orphans {
		require.Len(t, s.contentFiles(t, body), Shards, "an orphan was removed, although too many are unexpected")
	}
	s.RestartMaintenance(t, "MAINTENANCE_FORCE=10")
	for _, body := range orphans {
		s.RequireGone(t, body)
	}
}

// orphansAgeBetweenRuns runs the program like a cron job. It must remove an unexpected orphan only if an earlier run
// has seen it, at least UPLOAD_AGE before.
func orphansAgeBetweenRuns(t *testing.T, s *Store) {
	other := s.Quiet(t)
	s = s.Maintained(t)
	// A data service removes nothing before it has joined the store, or while it protects new shards.
	s.PutShards(t, NewBody(Wide))
	s.AwaitJournal(t) // the lease of a segment would be too short
	s.restartWith(t, s.Cluster.Data, "ORPHAN_AGE=100ms")
	program := s.Cluster.Maintenance
	require.NoError(t, program.Stop())
	once := func(age string) {
		program.Env = append(program.Env, "UPLOAD_AGE="+age, "ORPHAN_AGE=1ms")
		out, err := program.Cmd(t.Context(), "-once").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	orphan := s.PutOrphan(t, other)
	once("1ms")
	require.Len(t, s.contentFiles(t, orphan), Shards, "no earlier run has seen it")
	once("1h")
	require.Len(t, s.contentFiles(t, orphan), Shards, "it is too young")
	if s.IsSimulated() {
		once("1ms")
		require.NoError(t, s.CheckGone(t, orphan))
		return
	}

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
