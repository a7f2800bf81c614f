package admin

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/certs"
	"gostore/tools/cluster"
)

// statusWarnsOfCertificates gives all programs a certificate that expires soon, and a standby
// others, in its chain and among its CAs. Status must name them all, and still say healthy.
func statusWarnsOfCertificates(t *testing.T, s *suite.Store) {
	ca, err := certs.NewCA(t.TempDir(), "ca")
	require.NoError(t, err)

	now := time.Now()
	issue := func(name string, days int) certs.Files {
		files, err := ca.Issue(name, func(cert *x509.Certificate) { cert.NotAfter = now.AddDate(0, 0, days) })
		require.NoError(t, err)
		return files
	}

	old := issue("old", 29)
	s = s.Another(t, func(cfg *cluster.Config) { cfg.TLS = &old })

	metric := fmt.Sprintf(`certificate_expiry_timestamp_seconds{setting="TLS_CERT"} %d`, now.AddDate(0, 0, 29).Unix())
	for _, p := range s.Cluster.All() {
		await(t, s, yes(`^healthy\nwarning: .*"CN=old" in TLS_CERT.*`+p.Address+`.*\n`+spaceWarnings+`\n`), "status")

		got := s.Send(t, http.MethodGet, "http://"+p.Debug+"/metrics", nil)
		require.Contains(t, string(got.Body), metric, p.Name)
	}
	await(t, s, yes(`"warnings":\["the certificate.*"ok":true`), "status", "--json")

	renewed := issue("renewed", 365)
	renewed.Cert = concatenate(t, renewed.Cert, issue("chain", 20).Cert)
	renewed.CA = concatenate(t, renewed.CA, issue("second-ca", 10).Cert)

	standby := s.StartStandby(t, renewed.Env()...)
	await(t, s, yes(`"CN=chain" in TLS_CERT.*restart `+standby.Address), "status")
	await(t, s, yes(`"CN=second-ca" in TLS_CA.*restart `+standby.Address), "status")
}

// concatenate returns a new file with the contents of two others.
func concatenate(t *testing.T, first, second string) string {
	head, err := os.ReadFile(first)
	require.NoError(t, err)
	tail, err := os.ReadFile(second)
	require.NoError(t, err)

	both := filepath.Join(t.TempDir(), "both.pem")
	require.NoError(t, os.WriteFile(both, slices.Concat(head, tail), 0o600))
	return both
}
