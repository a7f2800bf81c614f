package upgrade

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/certs"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// unlistable is the prefix whose listings fail on the upgraded machine.
const unlistable = "unlistable"

// eitherMaintenance upgrades one machine of a store with TLS. The maintenance lease goes to the old
// release and back, and each must do its work. The new programs send what 1.0 does not know:
// warnings about their certificate, "failingWith" in heartbeats, "alive" in the lease, and
// "progress" in requests for lists.
func eitherMaintenance(t *testing.T, programs releases) {
	expiring, refused := issueCertificates(t)
	s := startStore(t, programs, &expiring)
	upgraded := s.machines[0]
	old := s.machines[1]
	require.NoError(t, s.machines[2].maintenance.Stop())
	require.NoError(t, old.maintenance.Stop()) // or it might take the lease during the upgrade

	upgraded.api.Env = append(upgraded.api.Env, "ES_SERVER="+s.startFaultyProxy())
	s.upgrade(upgraded)
	s.requireWritesGoHome(route{upgraded, old}, route{old, upgraded})

	t.Log("the new maintenance is cut off, and hands over to the old one")
	s.restartWith(upgraded.maintenance, refused)
	s.awaitAliveInLease()
	s.start(old.maintenance)
	s.awaitReport("the old release", func(r report) bool { return r.active == old })
	s.restartWith(upgraded.maintenance, expiring)
	s.requireMaintenance(programs.current)
	s.requireFailuresIgnored(upgraded)

	t.Log("the old maintenance stops, and the new one takes over")
	require.NoError(t, old.maintenance.Stop())
	s.awaitReport("a warning", func(r report) bool {
		return r.active == upgraded && strings.Contains(strings.Join(r.Warnings, "\n"), "certificate")
	})
	s.requireMaintenance(programs.old)
	s.requireFailuresReported(upgraded)

	s.requireObjects(old)
	s.requireObjects(upgraded)
}

// issueCertificates returns one that expires soon, and one that data services refuse from a client.
func issueCertificates(t *testing.T) (expiring, refused certs.Files) {
	ca, err := certs.NewCA(t.TempDir(), "ca")
	require.NoError(t, err)

	expiring, err = ca.Issue("expiring", func(cert *x509.Certificate) { cert.NotAfter = time.Now().AddDate(0, 0, 7) })
	require.NoError(t, err)

	refused, err = ca.Issue("refused", func(cert *x509.Certificate) {
		cert.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	})
	require.NoError(t, err)
	return expiring, refused
}

func (s *store) restartWith(p *cluster.Process, cert certs.Files) {
	require.NoError(s.t, p.Stop())
	p.Env = append(p.Env, cert.Env()...)
	require.NoError(s.t, p.Start())
}

func (s *store) awaitAliveInLease() {
	suite.Eventually(s.t, timeout, func() error {
		got := s.Send(s.t, http.MethodGet, s.IndexURL()+"-maintenance/_doc/active", nil)
		if !strings.Contains(string(got.Body), `"alive"`) {
			return fmt.Errorf("the holder does not say that it is cut off: %s", got.Body)
		}
		return nil
	})
}

// requireMaintenance gives maintenance garbage to remove, and a missing and a corrupt shard on each
// machine. It uses the admin among programs.
func (s *store) requireMaintenance(programs string) {
	garbage := suite.NewBody(suite.Wide)
	name, _, _ := s.PutShards(s.t, garbage)
	_, err := s.send(http.MethodDelete, suite.ObjectURL(s.API[0], name)+"?version=1", nil, nil)
	require.NoError(s.t, err)

	for i := range s.machines {
		body := suite.NewBody(suite.Wide)
		_, _, contents := s.PutShards(s.t, body)

		files := s.filesOfBlob(body) // two of each machine, in their order
		require.NoError(s.t, suite.Flip(files[2*i], 100))
		require.NoError(s.t, os.Remove(files[2*i+1]))

		// A scan skips a blob until searches find its version, which takes up to a second.
		suite.RequireStatus(s.t, http.StatusOK, s.Send(s.t, http.MethodPost, s.IndexURL()+"/_refresh", nil))

		s.awaitAdmin(programs, "scan")
		suite.Eventually(s.t, timeout, func() error { return s.CheckShards(s.t.Context(), body, contents) })
	}
	suite.Eventually(s.t, timeout, func() error { return s.CheckGone(s.t, garbage) })

	for _, command := range []string{"status", "status --json", "at-risk", "usage", "ok-to-stop host3"} {
		s.awaitAdmin(programs, strings.Fields(command)...)
	}
}

// startFaultyProxy returns the address of an Elasticsearch that refuses searches for unlistable.
func (s *store) startFaultyProxy() string {
	address, setFault := gate.HTTP(s.t, s.Servers.URLs().Elasticsearch)
	setFault(func(_ *http.Request, body string) (int, string) {
		if strings.Contains(body, unlistable) {
			return http.StatusTooManyRequests, "{}"
		}
		return 0, ""
	})
	return address
}

func (s *store) failListing(m *machine) {
	_, err := s.send(http.MethodGet, bucketURL(m)+"?prefix="+unlistable, nil, nil)
	require.ErrorIs(s.t, err, errUnavailable)
}

// requireFailuresIgnored checks that the old maintenance keeps accepting the heartbeats of an API
// service that fails. Three seconds of failures put "failingWith" into them.
func (s *store) requireFailuresIgnored(m *machine) {
	failing := time.Now().Add(10 * time.Second)

	s.awaitReport("a heartbeat of "+m.api.Address, func(r report) bool {
		s.failListing(m)
		for _, service := range r.API.Services {
			if service.Address == m.api.Address && service.Heard.After(failing) {
				return true
			}
		}
		return false
	})
}

// requireFailuresReported checks that the old admin prints the finding of the new maintenance.
func (s *store) requireFailuresReported(m *machine) {
	suite.Eventually(s.t, timeout, func() error {
		s.failListing(m)

		out, err := s.admin(s.programs.old, "status")
		if err == nil || !strings.Contains(out, m.api.Address+" keeps answering requests with 503") {
			return fmt.Errorf("status does not report the failures: %s", out)
		}
		return nil
	})
}
