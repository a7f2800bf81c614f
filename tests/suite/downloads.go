package suite

import (
	"bytes"
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// downloadOfRemovedVersion pauses a download until maintenance has removed its last piece. The client must get an
// error, and no byte of the version that has replaced it.
func downloadOfRemovedVersion(t *testing.T, s *Store) {
	const last = 24 << 20 // offset of the last piece; more than the buffers of a connection hold
	s = s.Collected(t, "KEEP_VERSIONS=1")
	u := s.BeginUpload(t, NewBody(last+1000))
	s.RequirePatch(t, s.API[0], u, 0, last)
	s.RequirePatch(t, s.API[0], u, last, len(u.Body))
	require.NotEmpty(t, s.contentFiles(t, u.Body[last:]))
	require.Equal(t, http.StatusNoContent, s.SendWith(t, http.MethodDelete, s.API[0]+u.ID, tus(), nil).Status)
	url := ObjectURL(s.API[0], u.Name)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	require.NoError(t, err)
	response, err := s.HTTP.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()
	require.Equal(t, http.StatusOK, response.StatusCode)

	s.Put(t, u.Name, NewBody(len(u.Body)))
	s.RequireGone(t, u.Body[last:])
	got, err := io.ReadAll(response.Body)
	require.Error(t, err, "a clean end after %d bytes", len(got))
	require.True(t, bytes.HasPrefix(u.Body[:last], got), "wrong bytes")

	resume := http.Header{"Range": {"bytes=1000-"}, "If-Match": {response.Header.Get("ETag")}}
	RequireError(t, http.StatusPreconditionFailed, s.SendWith(t, http.MethodGet, url, resume, nil))
}
