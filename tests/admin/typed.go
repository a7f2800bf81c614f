package admin

import (
	"bytes"
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/certs"
)

// settingsTakeUnits starts a store with units in every size and duration.
func settingsTakeUnits(t *testing.T, s *suite.Store) {
	s = s.Maintained(t,
		"DISK_RESERVE=1MiB", "SPOOL_SIZE=1.5 GiB", "SCAN_RATE=8MB", "REPAIR_RATE=32MiB/s", "MOVE_RATE=1Gi",
		"UPLOAD_AGE=1w", "ORPHAN_AGE=1d", "DEAD_AGE=1d12h", "LIFECYCLE_DAY=1d", "SCAN_INTERVAL=30d")
	await(t, s, yes("paused for 24h"), "pause", "--for", "1d")

	help, err := s.Cluster.Maintenance.Cmd(t.Context(), "-help").Output()
	require.NoError(t, err)
	require.Contains(t, string(help), "SCAN_INTERVAL (default 30d)")
	require.Contains(t, string(help), "SCAN_RATE (default 8MiB)")
}

// daysAreDecimal checks that a leading zero does not shorten a lock: 031 is 25 in octal.
func daysAreDecimal(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := newVersionedBucket(t, s)
	b.setDefault(compliance, 1)
	b.put("key", "body")

	run(t, s, yes(""), "lock", "extend", b.name, "--compliance-days", "031")
	require.Equal(t, "COMPLIANCE 31", b.lockOf("/key"))
}

// rewindTakesPrintedTimes writes a moment between two versions in several ways. Each must select
// the first version.
func rewindTakesPrintedTimes(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := newVersionedBucket(t, s)
	b.put("key", "old")
	good, err := time.Parse(time.RFC3339, moment(t))
	require.NoError(t, err)
	b.put("key", "rubbish")

	inChina := good.In(time.FixedZone("CST", 8*60*60))
	for _, text := range []string{
		inChina.Format("2006-01-02 15:04:05.000-07:00"),
		inChina.Format("2006-01-02T15:04:05.000-0700"),
		good.UTC().Format("Mon 2006-01-02 15:04:05.000 MST"),
		good.UTC().Format("Mon Jan _2 15:04:05.000 MST 2006"),
	} {
		require.Equal(t, tally{Count: 1, Bytes: 3}, b.rewind(text, "--dry-run").Restored, text)
	}

	run(t, s, result{2, "CST is ambiguous"}, b.rewindArgs(inChina.Format(time.UnixDate))...)
}

// secretsComeFromFiles checks that an account gets the secret that an editor shows in its file.
func secretsComeFromFiles(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	await(t, s, yes("^healthy"), "status")
	b := s3.NewBucket(t, s)
	user := b.Owner(t, 0)
	user.Key = "alice"

	setSecret := func(file []byte) (string, error) {
		cmd := s.Cluster.AccountCommand(t.Context(), "set", "--secret-stdin", user.Key, b.Name)
		cmd.Stdin = bytes.NewReader(file)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}

	for secret, file := range map[string][]byte{
		"from-notepad":    []byte("\ufefffrom-notepad\r\n"),
		"from-powershell": suite.UTF16("from-powershell\r\n"),
		"from-cmd-echo":   []byte("from-cmd-echo \r\n"),
	} {
		out, err := setSecret(file)
		require.NoError(t, err, out)

		user.Secret = secret
		user.AwaitOutcome(t, "200")
	}

	out, err := setSecret([]byte(`"from-terraform"` + "\n"))
	require.Error(t, err)
	require.Contains(t, out, "in quotes")
	require.NotContains(t, out, "from-terraform")
	user.Want(t, "200", "HEAD ", "")
}

// certificatesAreCopiedAsText checks that the servers get files that they can read, even if the
// operator's own are in UTF-16.
func certificatesAreCopiedAsText(t *testing.T, s *suite.Store) {
	ca, err := certs.NewCA(t.TempDir(), "ca")
	require.NoError(t, err)
	files, err := ca.Issue("service", func(*x509.Certificate) {})
	require.NoError(t, err)

	want := map[string][]byte{}
	for name, path := range map[string]string{"ca.pem": files.CA, "cert.pem": files.Cert, "key.pem": files.Key} {
		want[name], err = os.ReadFile(path)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, suite.UTF16(string(want[name])), 0o600))
	}

	// The operator's own file is left alone, and is no obstacle.
	ownDir := filepath.Dir(files.CA)
	require.FileExists(t, filepath.Join(ownDir, "ca.pem"))

	dir := t.TempDir()
	cmd := s.Cluster.Admin(t.Context(), "certificate", dir, ownDir)
	cmd.Env = append(cmd.Env, files.Env()...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)

	for name, text := range want {
		got, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		require.Contains(t, string(got), string(text), name)
	}
}
