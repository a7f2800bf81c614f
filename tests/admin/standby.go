package admin

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/certs"
	"gostore/tools/cluster"
)

// standbyTakesOver freezes the active maintenance program and two of six data services, as if their machine had gone
// silent. The standby must continue the journal, and admin must find it. When the first program returns, it must stand
// by, and be able to take over in its turn.
func standbyTakesOver(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	first := s.Cluster.Maintenance
	body := suite.NewBody(suite.Wide)
	_, files, contents := s.PutShards(t, body)
	await(t, s, yes("active +"+first.Address), "status")

	second := s.StartStandby(t)
	awaitStandby(t, s, second, first)

	machine := []*cluster.Process{first, s.Cluster.Data[0], s.Cluster.Data[1]}
	for _, p := range machine {
		require.NoError(t, p.Freeze())
	}
	frozen := time.Now()
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		return s.TryPut(t.Context(), s.API[0], "meanwhile", suite.NewBody(100))
	})
	awaitJournal(t, s, second)
	t.Logf("the journal has moved after %v", time.Since(frozen).Round(time.Second))
	await(t, s, no("active +"+second.Address), "status")

	for _, p := range machine {
		require.NoError(t, p.Thaw())
	}
	awaitStandby(t, s, first, second)

	run(t, s, yes(""), "pause")
	second.Kill()
	require.NoError(t, os.Remove(files[0]))
	await(t, s, no("(?s)active +"+first.Address+".*paused"), "status")
	awaitJournal(t, s, first)
	require.Contains(t, metricsOf(t, s, first), "gostore_maintenance_journal_age_seconds")

	run(t, s, yes(""), "resume")
	s.RequireShards(t, body, contents)
}

// cutOffHolderHandsOver gives the active program a certificate that the data services refuse. It
// still reaches both servers. It must answer admin until a standby continues the journal.
func cutOffHolderHandsOver(t *testing.T, s *suite.Store) {
	ca, err := certs.NewCA(t.TempDir(), "ca")
	require.NoError(t, err)
	valid, err := ca.Issue("valid", func(*x509.Certificate) {})
	require.NoError(t, err)
	refused, err := ca.Issue("refused", func(template *x509.Certificate) {
		template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	})
	require.NoError(t, err)

	s = s.Another(t, func(cfg *cluster.Config) { cfg.TLS = &valid })
	first := s.Cluster.Maintenance
	require.NoError(t, first.Stop())
	first.Env = append(first.Env, refused.Env()...)
	require.NoError(t, first.Start())

	s.Put(t, "meanwhile", suite.NewBody(100))
	await(t, s, no("active +"+first.Address), "status")

	second := s.StartStandby(t, valid.Env()...)
	awaitJournal(t, s, second)
	awaitStandby(t, s, first, second)
	await(t, s, yes("active +"+second.Address), "status")
}

// holderKeepsRenewing adds faults that another program could not cure, one after the other.
func holderKeepsRenewing(t *testing.T, s *suite.Store) {
	s = s.OnSmallDisks(t)
	s.Put(t, "photo", suite.NewBody(100))
	awaitJournal(t, s, s.Cluster.Maintenance)

	run(t, s, yes(""), "pause")
	for _, p := range s.Cluster.Data {
		suite.Fill(t, p)
	}
	awaitRenewals(t, s)

	require.NoError(t, s.Bulk(t.Context(), `{"index":{"_id":"counter"}}`+"\n"+`{"counter":0}`+"\n"))
	await(t, s, no("gostore-admin recover"), "status")
	awaitRenewals(t, s)
}

// awaitRenewals waits for two renewals of the lease. The first may have begun before the call.
func awaitRenewals(t *testing.T, s *suite.Store) {
	t.Helper()
	seen := map[string]bool{}
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		got := s.Send(t, http.MethodGet, s.IndexURL()+"-maintenance/_doc/active", nil)

		var lease struct {
			Source struct{ Renewal string } `json:"_source"`
		}
		require.NoError(t, json.Unmarshal(got.Body, &lease))

		seen[lease.Source.Renewal] = true
		if len(seen) <= 2 {
			return fmt.Errorf("the lease is not renewed: %s", got.Body)
		}
		return nil
	})
}

// awaitStandby waits until p stands by. It must then be healthy, and say nothing about the store.
func awaitStandby(t *testing.T, s *suite.Store, p, active *cluster.Process) {
	t.Helper()
	await(t, s, no("standby.*"+active.Address), "status", "--maintenance", p.Address)
	require.NoError(t, p.AwaitHealthy(t.Context()))
	require.NotContains(t, metricsOf(t, s, p), "gostore_maintenance_", "a standby would fire alerts")
}

func metricsOf(t *testing.T, s *suite.Store, p *cluster.Process) string {
	t.Helper()
	got := s.Send(t, http.MethodGet, p.URL()+"/metrics", nil)
	require.Equal(t, http.StatusOK, got.Status)
	return string(got.Body)
}

// awaitJournal waits until p reports that the journal has all changes from before the call.
func awaitJournal(t *testing.T, s *suite.Store, p *cluster.Process) {
	t.Helper()
	now := time.Now()
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		got := s.Send(t, http.MethodGet, p.URL()+"/report", nil)

		var report suite.Maintenance
		if err := json.Unmarshal(got.Body, &report); err != nil {
			return fmt.Errorf("no report: %s", got.Body)
		}
		if report.Journal.Complete.Before(now) {
			return fmt.Errorf("the journal is behind: %+v", report.Journal)
		}
		return nil
	})
}
