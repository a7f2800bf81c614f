package docs

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/console"
)

// TestUnexpectedOrphans runs "Many unexpected orphans" on the orphan of a failed upload, and on that
// of a deleted document. The commands must tell them apart, or the operator deletes an object.
func TestUnexpectedOrphans(t *testing.T) {
	onRealServers(t, []string{"v12"}, func(t *testing.T, s *store) {
		header := http.Header{"Content-Type": {"application/json"}}
		setBlock := func(value string) {
			body := []byte(`{"index.blocks.write":` + value + `}`)
			got := s.SendWith(t, http.MethodPut, s.IndexURL()+"-uploads/_settings", header, body)
			suite.RequireStatus(t, http.StatusOK, got)
		}

		upload := s.BeginUpload(t, suite.NewBody(100_000))
		setBlock("true")
		suite.RequireStatus(t, http.StatusServiceUnavailable, s.Patch(t, s.API[0], upload, 0, len(upload.Body)))
		setBlock("null")

		s.put(t, "lost", "1")
		suite.RequireStatus(t, http.StatusOK, s.Send(t, http.MethodDelete, s.IndexURL()+"/_doc/lost_1", nil))

		lost := hash.Of(content("lost", "1")).Hex()[:16]
		s.awaitUnexpected(t, lost)
		s.awaitUnexpected(t, hash.Of(upload.Body).Hex()[:16])

		journalctl := "journalctl() { cat " + cluster.Quote(s.Cluster.API[0].LogFile()) + "; }"
		s.run(t, []console.Step{{Command: journalctl}})
		for _, block := range sessionOf(t, operating, "Many unexpected orphans") {
			s.run(t, block)
		}

		unexplained, err := s.terminal.Run(t.Context(), "cat unexplained.txt", func(string) {})
		require.NoError(t, err)
		require.Equal(t, lost, strings.TrimSpace(unexplained))
	})
}

// awaitUnexpected waits until the collector lists an unexpected orphan.
func (s *store) awaitUnexpected(t *testing.T, key string) {
	suite.Eventually(t, time.Minute, func() error {
		got := s.Send(t, http.MethodGet, s.IndexURL()+"-maintenance/_doc/unexpected", nil)
		if !strings.Contains(string(got.Body), key) {
			return fmt.Errorf("the collector does not list %s: %s", key, got.Body)
		}
		return nil
	})
}
