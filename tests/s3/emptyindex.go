package s3

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// s3RestartWithoutMetadata restarts an API service with an empty Elasticsearch. A client that got
// NoSuchBucket might create the bucket again, and take its backups for lost.
func s3RestartWithoutMetadata(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(*cluster.Config) {})
	owner, _ := storeObject(t, s)
	s.AwaitJournal(t)

	for _, p := range s.Cluster.All()[len(s.Cluster.Data):] {
		p.Kill()
	}
	s.DeleteIndices(t, s.Cluster.Index())
	require.NoError(t, s.Cluster.API[0].Start())

	suite.Eventually(t, time.Minute, func() error {
		got, err := owner.Do(t.Context(), http.MethodGet, "/key", "")
		if err != nil {
			return err
		}

		require.Equal(t, "503 ServiceUnavailable", outcome(got))
		if !strings.Contains(string(got.Body), s.LostSection()) {
			return fmt.Errorf("the response does not name the cause: %s", got.Body)
		}
		return nil
	})
}
