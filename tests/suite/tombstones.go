package suite

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
)

// tombstonesRemember removes a version and ends an upload. The tombstone and the record must explain both orphans.
// The record goes in the end, and from chapter 12 on so does the tombstone's list. An orphan that
// nothing explains must stay, because the index may have lost its version.
func tombstonesRemember(t *testing.T, s *Store) {
	other := s.Quiet(t)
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
		got := s.SendWith(t, http.MethodDelete, s.API[1]+u.ID, tus(), nil)
		RequireStatus(t, http.StatusNoContent, got, "the DELETE of an upload")
	}
	s.AwaitDocuments(t, s.IndexURL()+"-uploads", "blob", 0)
	record := s.AwaitDocuments(t, s.IndexURL()+"-uploads", "removedBlob", 1)[0]
	require.Equal(t, entries(aborted.Body[:600])[0], record["removedBlob"],
		"the record of an aborted upload does not list its piece as removed")
	s.awaitRemovedBlobs(t, pieces...)

	unexplained := s.PutOrphan(t, other)
	s.restartWith(t, s.Cluster.Data, "ORPHAN_AGE=100ms")
	for _, piece := range append(pieces, aborted.Body[:600]) {
		s.RequireGone(t, piece)
	}
	s.AwaitPasses(t, 2)
	s.requireNotRemoved(t, unexplained, "a new orphan that no tombstone explains")

	if dropsLists().has(s.chapter) {
		s.AwaitDocuments(t, s.IndexURL(), "removedBlobs", 0)
	} else {
		s.awaitRemovedBlobs(t, pieces...)
	}
	s.AwaitDocuments(t, s.IndexURL(), "removed", 1)
	s.AwaitDocuments(t, s.IndexURL()+"-uploads", "upload", 8)
	s.RestartMaintenance(t, "UPLOAD_AGE=1s")
	s.AwaitDocuments(t, s.IndexURL()+"-uploads", "upload", 0)
	s.awaitCompletePass(t)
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
	mapping := string(s.Send(t, http.MethodGet, s.IndexURL(), nil).Body)
	isSearchable := strings.Contains(mapping, `"removedBlobs":{"type":"keyword"}`)
	require.True(t, isSearchable, "no search can find the blobs of a tombstone: removedBlobs is not a keyword")

	tombstone := s.AwaitDocuments(t, s.IndexURL(), "removedBlobs", 1)[0]
	listed, _ := tombstone["removedBlobs"].([]any) // anything else counts as empty
	require.True(t, slices.Equal(entries(blobs...), listed),
		"a tombstone should list the %d blobs of its version, but lists %d, or other ones", len(blobs), len(listed))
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

// requireRemoval sends a DELETE for one version through the second API service. It must get status.
func (s *Store) requireRemoval(t *testing.T, status int, name string, version int, condition http.Header) {
	t.Helper()
	url := fmt.Sprint(ObjectURL(s.API[1], name), "?version=", version)
	got := s.SendWith(t, http.MethodDelete, url, condition, nil)
	RequireStatus(t, status, got, describeRequest(fmt.Sprint("the DELETE of version ", version), condition))
}

// deleteVersion removes a delete marker, an old version, the newest and the last one. No number is used again.
func deleteVersion(t *testing.T, s *Store) {
	name, bodies := NewName(), [][]byte{NewBody(10), NewBody(10), NewBody(10)}
	s.requireRemoval(t, http.StatusNotFound, name, 1, nil)
	for _, body := range bodies {
		s.Put(t, name, body)
	}
	s.delete(t, name)
	for _, step := range []struct{ remove, newest int }{{4, 3}, {2, 3}, {3, 1}} {
		s.requireRemoval(t, http.StatusNoContent, name, step.remove, nil)
		s.requireRemoval(t, http.StatusNotFound, name, step.remove, nil)
		for _, api := range s.API {
			err := s.TryGet(t.Context(), api, name, bodies[step.newest-1])
			require.NoError(t, err, "after version %d is removed, a GET must return version %d", step.remove, step.newest)
		}
	}
	s.requireRemoval(t, http.StatusNotFound, name, 5, nil)
	s.requireRemoval(t, http.StatusNoContent, name, 1, nil)
	RequireError(t, http.StatusNotFound, s.Get(t, name), "the GET of an object without versions")
	got := s.Send(t, http.MethodDelete, ObjectURL(s.API[0], name), nil)
	RequireError(t, http.StatusNotFound, got, "the DELETE of an object without versions")

	s.Put(t, name, bodies[0])
	left := s.versionsOf(t, name)
	require.Equal(t, 1, len(left), "%d versions are listed, although all but one were removed", len(left))
	require.EqualValues(t, 5, left[0].Version, "a PUT after four removed versions does not get the number 5")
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
		s.requireRemoval(t, http.StatusPreconditionFailed, name, 1, unmet)
	}
	s.requireRemoval(t, http.StatusNoContent, name, 1, http.Header{"If-Match": etags[:1]})
}

// writesAfterTombstone removes the newest version before each write. A condition must see the version before the
// tombstone, and the write must get the number after it.
func writesAfterTombstone(t *testing.T, s *Store) {
	u := s.BeginUpload(t, NewBody(1000))
	s.Put(t, u.Name, NewBody(10))
	first := http.Header{"If-Match": {s.Get(t, u.Name).Header.Get("Etag")}}
	s.Put(t, u.Name, NewBody(10))
	for i, method := range []string{http.MethodPut, http.MethodDelete} {
		s.requireRemoval(t, http.StatusNoContent, u.Name, 2+i, nil)
		s.requireWrite(t, method, u.Name, http.Header{"If-None-Match": {"*"}}, false)
		s.requireWrite(t, method, u.Name, first, true)
	}
	s.requireRemoval(t, http.StatusNoContent, u.Name, 4, nil)
	s.RequirePatch(t, s.API[0], u, 0, len(u.Body))
	s.RequireObject(t, u.Name, u.Body)
	s.requireRemoval(t, http.StatusNoContent, u.Name, 5, nil)
	s.requireOffset(t, s.API[0], u, len(u.Body), "after its version was removed")
	require.Equal(t, 1, len(s.versionsOf(t, u.Name)), "the upload has added its version again")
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
	s.requireRemoval(t, http.StatusNoContent, u.Name, 1, nil)
	RequireError(t, http.StatusNotFound, s.Get(t, u.Name))
	s.awaitRemovedBlobs(t, u.Body[:MaxPiece], u.Body[MaxPiece:])
}
