package docs

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/console"
	"gostore/tools/stack"
)

// restoreByMistake restores a snapshot. A recovery must bring back the versions of the journal.
func (s *store) restoreByMistake(t *testing.T, backup, restore []console.Step) {
	name := s.rollBack(t, backup, restore)
	require.NoError(t, s.Cluster.Maintenance.Start())
	s.recoverIndex(t)
	s.put(t, name, "after")
	s.AwaitPasses(t, 2)
	s.requireVersions(t, name, "saved", "2", "3", "after")
}

// restoreOnPurpose accepts a snapshot. A later recovery must not bring back the versions that were given up.
func (s *store) restoreOnPurpose(t *testing.T, backup, restore []console.Step) {
	name := s.rollBack(t, backup, restore)
	require.NoError(t, s.Cluster.Maintenance.Start())
	s.awaitStatus(t, name, http.StatusServiceUnavailable)
	s.run(t, []console.Step{{
		Command: "gostore-admin recover --accept-rollback",
		Want:    []string{"the store now uses index <name>"},
	}})
	require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
	s.put(t, name, "after")
	s.loseAndRecover(t)
	s.requireVersions(t, name, "saved", "after")
}

// rollBack returns a name that has three versions in the journal, but one in the index. It leaves maintenance stopped.
func (s *store) rollBack(t *testing.T, backup, restore []console.Step) (name string) {
	name, s.snapshot = suite.NewName(), strings.ToLower(suite.NewName())
	s.put(t, name, "saved")
	s.run(t, backup)
	s.put(t, name, "2", "3")
	s.awaitJournal(t)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	s.run(t, restore)
	suite.Eventually(t, time.Minute, func() error {
		got := s.Send(t, http.MethodGet, suite.ObjectURL(s.API[0], name), nil)
		if !strings.Contains(string(got.Body), "gone back in time") {
			return fmt.Errorf("the API service has not noticed the restore: %d %s", got.Status, got.Body)
		}
		return nil
	})
	return name
}

// loseAndRecover deletes all indices and templates of the running store, and recovers it.
func (s *store) loseAndRecover(t *testing.T) {
	s.awaitJournal(t)
	require.NoError(t, stack.DeleteIndices(s.Servers.URLs().Elasticsearch, s.Cluster.Index()))
	s.recoverIndex(t)
}

// recoverIndex waits until the store refuses requests, and then follows the manual.
func (s *store) recoverIndex(t *testing.T) {
	s.awaitStatus(t, suite.NewName(), http.StatusServiceUnavailable)
	s.run(t, sessionOf(t, operating, "The metadata is lost")[0])
	require.NoError(t, s.Cluster.AwaitHealthy(t.Context()))
}

func (s *store) awaitStatus(t *testing.T, name string, want int) {
	t.Helper()
	suite.Eventually(t, time.Minute, func() error { return s.getStatus(t, name, want) })
}

// awaitJournal waits until the journal has all changes so far.
func (s *store) awaitJournal(t *testing.T) {
	t.Helper()
	now := time.Now()
	suite.Eventually(t, time.Minute, func() error {
		var report struct{ Journal struct{ Complete time.Time } }
		got := s.Send(t, http.MethodGet, "http://"+s.Cluster.Maintenance.Address+"/report", nil)
		if json.Unmarshal(got.Body, &report) != nil || report.Journal.Complete.Before(now) {
			return fmt.Errorf("the journal is behind: %s", got.Body)
		}
		return nil
	})
}
