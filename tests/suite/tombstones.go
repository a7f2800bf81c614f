package suite

import (
	"fmt"
	"net/http"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
)

// tombstonesRemember removes a version and ends an upload. The tombstone and the record must explain both orphans.
// The record goes in the end, and from chapter 12 on so does the tombstone's list.
func tombstonesRemember(t *testing.T, s *Store) {
	s = s.Collected(t, "KEEP_VERSIONS=1", "ORPHAN_AGE=1h")
	large := s.BeginUpload(t, newLargeBody())
	s.RequirePatch(t, s.API[0], large, 0, len(large.Body))
	s.Put(t, large.Name, NewBody(10))
	pieces := [][]byte{large.Body[:MaxPiece], large.Body[MaxPiece:]}
	s.awaitRemovedBlobs(t, pieces...)
	s.AwaitPasses(t, 3) // the upload has not ended, so its records still protect the pieces

	aborted := s.BeginUpload(t, NewBody(1000))
	s.RequirePatch(t, s.API[0], aborted, 0, 600)
	for _, u := range []Upload{large, aborted} {
		require.Equal(t, http.StatusNoContent, s.SendWith(t, http.MethodDelete, s.API[1]+u.ID, tus(), nil).Status)
	}
	s.AwaitDocuments(t, s.IndexURL()+"-uploads", "blob", 0)
	record := s.AwaitDocuments(t, s.IndexURL()+"-uploads", "removedBlob", 1)[0]
	require.Equal(t, entries(aborted.Body[:600])[0], record["removedBlob"])
	s.awaitRemovedBlobs(t, pieces...)

	s.restartWith(t, s.Cluster.Data, "ORPHAN_AGE=100ms")
	for _, piece := range append(pieces, aborted.Body[:600]) {
		s.RequireGone(t, piece)
	}
	if dropsLists().has(s.chapter) {
		s.AwaitDocuments(t, s.IndexURL(), "removedBlobs", 0)
	} else {
		s.awaitRemovedBlobs(t, pieces...)
	}
	s.AwaitDocuments(t, s.IndexURL(), "removed", 1)
	s.AwaitDocuments(t, s.IndexURL()+"-uploads", "upload", 8)
	s.RestartMaintenance(t, "UPLOAD_AGE=1s")
	s.AwaitDocuments(t, s.IndexURL()+"-uploads", "upload", 0)
	require.Empty(t, s.AwaitPasses(t, 1).Stopped)
}

// entries returns blobs as a document lists them.
func entries(blobs ...[]byte) (list []any) {
	for _, b := range blobs {
		list = append(list, fmt.Sprintf("%s:%d", hash.Of(b).Hex(), len(b)))
	}
	return list
}

// awaitRemovedBlobs waits for the only tombstone with a list, which must be searchable and have these blobs.
func (s *Store) awaitRemovedBlobs(t *testing.T, blobs ...[]byte) {
	t.Helper()
	require.Contains(t, string(s.Send(t, http.MethodGet, s.IndexURL(), nil).Body), `"removedBlobs":{"type":"keyword"}`)
	require.Equal(t, entries(blobs...), s.AwaitDocuments(t, s.IndexURL(), "removedBlobs", 1)[0]["removedBlobs"])
}

// uploadOfRemovedVersion repeats the last request of an upload after maintenance has removed its version. If that added
// the version again, old content would replace a newer object.
func uploadOfRemovedVersion(t *testing.T, s *Store) {
	s = s.Collected(t, "KEEP_VERSIONS=1", "ORPHAN_AGE=1m")
	u, newer := s.BeginUpload(t, NewBody(1000)), NewBody(10)
	s.RequirePatch(t, s.API[0], u, 0, 1000)
	s.Put(t, u.Name, newer)
	s.requireVersions(t, u.Name, 2, 2)
	for _, api := range s.API {
		require.Equal(t, 1000, s.Offset(t, api, u))
		s.RequirePatch(t, api, u, 1000, 1000)
		s.RequireObject(t, u.Name, newer)
	}
	s.requireVersions(t, u.Name, 2, 2)
}

// removeVersion sends a DELETE for one version through the second API service, and returns the status.
func (s *Store) removeVersion(t *testing.T, name string, version int, condition http.Header) int {
	t.Helper()
	url := fmt.Sprint(ObjectURL(s.API[1], name), "?version=", version)
	return s.SendWith(t, http.MethodDelete, url, condition, nil).Status
}

// deleteVersion removes a delete marker, an old version, the newest and the last one. No number is used again.
func deleteVersion(t *testing.T, s *Store) {
	name, bodies := NewName(), [][]byte{NewBody(10), NewBody(10), NewBody(10)}
	require.Equal(t, http.StatusNotFound, s.removeVersion(t, name, 1, nil))
	for _, body := range bodies {
		s.Put(t, name, body)
	}
	s.delete(t, name)
	for _, step := range []struct{ remove, newest int }{{4, 3}, {2, 3}, {3, 1}} {
		require.Equal(t, http.StatusNoContent, s.removeVersion(t, name, step.remove, nil))
		require.Equal(t, http.StatusNotFound, s.removeVersion(t, name, step.remove, nil))
		for _, api := range s.API {
			require.NoError(t, s.TryGet(t.Context(), api, name, bodies[step.newest-1]), "%+v", step)
		}
	}
	require.Equal(t, http.StatusNotFound, s.removeVersion(t, name, 5, nil))
	require.Equal(t, http.StatusNoContent, s.removeVersion(t, name, 1, nil))
	RequireError(t, http.StatusNotFound, s.Get(t, name))
	RequireError(t, http.StatusNotFound, s.Send(t, http.MethodDelete, ObjectURL(s.API[0], name), nil))
	s.Put(t, name, bodies[0])
	left := s.versionsOf(t, name)
	require.Len(t, left, 1)
	require.EqualValues(t, 5, left[0].Version)
}

// deleteVersionIf checks that a condition applies to the version in the request, not to the newest one.
func deleteVersionIf(t *testing.T, s *Store) {
	name := NewName()
	var etags []string
	for range 2 {
		s.Put(t, name, NewBody(10))
		etags = append(etags, s.Get(t, name).Header.Get("Etag"))
	}
	conditions := []http.Header{{"If-Match": etags[1:]}, {"If-None-Match": etags[:1]}, {"If-None-Match": {"*"}}}
	for _, unmet := range conditions {
		require.Equal(t, http.StatusPreconditionFailed, s.removeVersion(t, name, 1, unmet), "%v", unmet)
	}
	require.Equal(t, http.StatusNoContent, s.removeVersion(t, name, 1, http.Header{"If-Match": etags[:1]}))
}

// writesAfterTombstone removes the newest version before each write. A condition must see the version before the
// tombstone, and the write must get the number after it.
func writesAfterTombstone(t *testing.T, s *Store) {
	u := s.BeginUpload(t, NewBody(1000))
	s.Put(t, u.Name, NewBody(10))
	first := http.Header{"If-Match": {s.Get(t, u.Name).Header.Get("Etag")}}
	s.Put(t, u.Name, NewBody(10))
	for i, method := range []string{http.MethodPut, http.MethodDelete} {
		require.Equal(t, http.StatusNoContent, s.removeVersion(t, u.Name, 2+i, nil))
		s.requireWrite(t, method, u.Name, http.Header{"If-None-Match": {"*"}}, false)
		s.requireWrite(t, method, u.Name, first, true)
	}
	require.Equal(t, http.StatusNoContent, s.removeVersion(t, u.Name, 4, nil))
	s.RequirePatch(t, s.API[0], u, 0, len(u.Body))
	s.RequireObject(t, u.Name, u.Body)
	require.Equal(t, http.StatusNoContent, s.removeVersion(t, u.Name, 5, nil))
	require.Equal(t, len(u.Body), s.Offset(t, s.API[0], u))
	require.Len(t, s.versionsOf(t, u.Name), 1, "the upload has added its version again")
}

// deleteLostVersion gives up a version whose pieces have no shard left. Its tombstone must list them.
func deleteLostVersion(t *testing.T, s *Store) {
	s = s.Quiet(t)
	u := s.BeginUpload(t, newLargeBody())
	s.RequirePatch(t, s.API[0], u, 0, len(u.Body))
	for _, files := range s.shardsOnDisk(t) {
		for _, file := range files {
			require.NoError(t, os.Remove(file))
		}
	}
	RequireError(t, http.StatusServiceUnavailable, s.Get(t, u.Name))
	require.Equal(t, http.StatusNoContent, s.removeVersion(t, u.Name, 1, nil))
	RequireError(t, http.StatusNotFound, s.Get(t, u.Name))
	s.awaitRemovedBlobs(t, u.Body[:MaxPiece], u.Body[MaxPiece:])
}
