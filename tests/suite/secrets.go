package suite

import (
	"net/http"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// uploadTokenStaysSecret sends good, bad and failing requests for an upload. Its token must reach neither
// Elasticsearch, nor a log, nor an error. The ID in its records must not work as a token.
func uploadTokenStaysSecret(t *testing.T, s *Store) {
	s, set := s.Interfere(t, "LOG_LEVEL=debug")
	u := s.BeginUpload(t, NewBody(1000))
	token := path.Base(u.ID)

	record := s.AwaitDocuments(t, s.IndexURL()+"-uploads", "upload", 1)[0]
	stolen := Upload{ID: "/uploads/" + record["upload"].(string), Body: u.Body}
	RequireError(t, http.StatusNotFound, s.Patch(t, s.API[0], stolen, 0, 500))

	var failsWrites atomic.Bool
	set(func(r *http.Request, body string) (int, string) {
		assert.NotContains(t, r.URL.String()+body, token)
		if failsWrites.Load() && strings.Contains(r.URL.Path, "-uploads/_doc/") {
			return http.StatusBadRequest, "{}"
		}
		return 0, ""
	})
	s.RequirePatch(t, s.API[0], u, 0, 1000)
	s.RequireUploaded(t, u)

	failsWrites.Store(true)
	for _, method := range []string{http.MethodDelete, http.MethodGet, http.MethodPatch} {
		for _, target := range []string{u.ID, u.ID + "/", "/" + u.ID, "/prefix" + u.ID} {
			got := s.SendWith(t, method, s.API[0]+target, tus(), nil)
			require.GreaterOrEqual(t, got.Status, http.StatusBadRequest)
			require.NotContains(t, string(got.Body), token)
		}
	}

	AwaitLine(t, s.Cluster.API[0].LogFile(), "PATCH path=/prefix/uploads/"+token[:8])
	s.RequireNotShown(t, token)
}

// RequireNotShown checks that no program has one of the secrets in its log or its metrics.
func (s *Store) RequireNotShown(t *testing.T, secrets ...string) {
	t.Helper()
	for _, p := range s.Cluster.All() {
		log, err := os.ReadFile(p.LogFile())
		require.NoError(t, err)
		metrics := s.Send(t, http.MethodGet, "http://"+p.Debug+"/metrics", nil)

		for line := range strings.Lines(string(log) + string(metrics.Body)) {
			for _, secret := range secrets {
				require.NotContains(t, line, secret, "%s shows a secret", p.Name)
			}
		}
	}
}
