package suite

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
)

// tombstonesRemember removes a version and ends an upload. The tombstone and the record must explain both orphans, but
// only until these are gone.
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
	s.AwaitDocuments(t, s.IndexURL(), "removedBlobs", 0)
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
