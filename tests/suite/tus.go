package suite

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// tusErrors sends requests that fail in different places. Each response must have the headers that tus demands.
func tusErrors(t *testing.T, s *Store) {
	u := s.BeginUpload(t, s.NewBody(1000))
	unknown := "/uploads/" + strings.Repeat("0", 64)

	for _, c := range []struct {
		method, path string
		header       http.Header
		status       int
		alsoWanted   string // a header
	}{
		{"POST", "/objects/" + NewName(), tus("Upload-Length", "10", "Digest", "SHA-256=x"), 400, ""},
		{"POST", "/objects/", tus("Upload-Length", "10"), 400, ""},
		{"PATCH", "/objects/" + NewName(), PatchHeader(0), 405, "Allow"},
		{"GET", u.ID, tus(), 405, "Allow"},
		{"PATCH", u.ID, PatchHeader(1), 409, "Upload-Expires"},
		{"HEAD", unknown, tus(), 404, "Cache-Control"},
	} {
		got, err := s.DoWith(t.Context(), c.method, s.API[0]+c.path, c.header, nil)
		require.NoError(t, err)

		RequireStatus(t, c.status, got, c.method, c.path)
		requireResponseHeader(t, got, "Tus-Resumable", "1.0.0")
		if c.alsoWanted != "" {
			require.NotEmpty(t, got.Header.Get(c.alsoWanted), "%s %s has no %s", c.method, c.path, c.alsoWanted)
		}
	}
}

// methodOverrideAtCreation overrides the method at the URL that starts uploads. Only what stands for a POST may start
// one, and nothing may reach the object that has the same URL.
func methodOverrideAtCreation(t *testing.T, s *Store) {
	name := NewName()
	body := s.NewBody(10)
	s.Put(t, name, body)

	for _, c := range []struct {
		method, override string
		status           int
	}{
		{"POST", "OPTIONS", 204},
		{"PUT", "POST", 201},
		{"POST", "PATCH", 405},
		{"POST", "DELETE", 405},
		{"GET", "POST", 405},
	} {
		header := tus("Upload-Length", "10", "X-HTTP-Method-Override", c.override)
		got := s.SendWith(t, c.method, ObjectURL(s.API[0], name), header, nil)
		RequireStatus(t, c.status, got, "a", c.method, "that stands for", c.override)
	}
	require.Equal(t, body, s.Get(t, name).Body)
}
