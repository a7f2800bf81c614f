package upgrade

import (
	"net/http"
	"time"

	"github.com/stretchr/testify/require"
)

// overwriteBackup hides the version that the old release has stored. It returns the command that
// brings it back.
func (s *store) overwriteBackup(m *machine) []string {
	good := time.Now().Add(-time.Millisecond).Format(time.RFC3339Nano)
	s.put(backupsURL(m)+"/key", "rubbish")
	return []string{"rewind", "backups", "--to", good}
}

// requireRewound fails if a command does not bring the backup back.
func (s *store) requireRewound(m *machine, command []string) {
	s.awaitAdmin(s.programs.current, command...)

	got, err := s.send(http.MethodGet, backupsURL(m)+"/key", nil, nil)
	require.NoError(s.t, err)
	require.Equal(s.t, "a backup", string(got.Body))
}

// requireRewindAsks fails if a rewind trusts an old maintenance program, which does not report
// KEEP_VERSIONS.
func (s *store) requireRewindAsks(m *machine) {
	command := s.overwriteBackup(m)

	_, err := s.admin(s.programs.current, command...)
	require.ErrorContains(s.t, err, "may have KEEP_VERSIONS")

	s.requireRewound(m, append(command, "--accept-removals"))
}
