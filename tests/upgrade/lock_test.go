package upgrade

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

const (
	enableCommand = "gostore-admin enable object-lock"
	tooNew        = "upgrade this machine"

	lockConfig = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"
)

func backupsURL(m *machine) string { return s3URL(m) + "/backups" }

// version is the ID of a version of the only key in the bucket backups.
type version string

func (v version) url(m *machine) string { return backupsURL(m) + "/key?versionId=" + string(v) }

// addBackup creates a bucket with versioning, and stores a version in it.
func (s *store) addBackup(m *machine) version {
	const enabled = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	s.put(backupsURL(m), "")
	s.put(backupsURL(m)+"?versioning", enabled)

	got := s.put(backupsURL(m)+"/key", "a backup")
	return version(got.Header.Get("X-Amz-Version-Id"))
}

func (s *store) put(url, body string) suite.Answer {
	got, err := s.send(http.MethodPut, url, nil, []byte(body))
	require.NoError(s.t, err)
	return got
}

// requireEnableRefused fails if the operator can enable locks beside an old program, which would
// remove locked versions. The refusal must name that program, and no upgraded machine.
func (s *store) requireEnableRefused(old *cluster.Process, upgraded *machine) {
	suite.Eventually(s.t, timeout, func() error {
		out, err := s.admin(s.programs.current, "enable", "object-lock")
		require.Error(s.t, err, "%s of the old release is running: %s", old.Name, out)

		if !strings.Contains(out, old.Address) || strings.Contains(out, upgraded.api.Address) {
			return fmt.Errorf("the refusal should name only %s: %s", old.Address, out)
		}
		return nil
	})
}

// requireLockRefused fails if a client gets a lock before the operator's command, or is not told of it.
func (s *store) requireLockRefused(m *machine, backup version) {
	got, _ := s.send(http.MethodPut, backupsURL(m)+"?object-lock", nil, []byte(lockConfig))
	suite.RequireStatus(s.t, http.StatusNotImplemented, got)
	require.Contains(s.t, string(got.Body), enableCommand)

	got, _ = s.send(http.MethodPut, backup.url(m)+"&retention", nil, []byte(retention()))
	suite.RequireStatus(s.t, http.StatusBadRequest, got)
	require.Contains(s.t, string(got.Body), enableCommand)
}

func retention() string {
	until := time.Now().UTC().AddDate(0, 0, 1).Format(time.RFC3339)
	return "<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>" + until + "</RetainUntilDate></Retention>"
}

// lock enables object lock for the store and the bucket, and locks the version.
func (s *store) lock(m *machine, backup version) {
	s.awaitAdmin(s.programs.current, "enable", "object-lock")
	s.put(backupsURL(m)+"?object-lock", lockConfig)
	s.put(backup.url(m)+"&retention", retention())
}

func (s *store) requireLocked(backup version) {
	for _, m := range s.machines {
		suite.Eventually(s.t, timeout, func() error { // it may not have noticed a recovery yet
			got, err := s.send(http.MethodDelete, backup.url(m), nil, nil)
			if errors.Is(err, errUnavailable) {
				return err
			}

			suite.RequireStatus(s.t, http.StatusForbidden, got)
			require.Contains(s.t, string(got.Body), "COMPLIANCE")
			return nil
		})
	}
}

// requireOldRefused fails if a machine that has missed the upgrade can still work on a store with locks.
func (s *store) requireOldRefused(m *machine) {
	for _, p := range []*cluster.Process{m.api, m.maintenance} {
		require.NoError(s.t, p.Stop())
		p.UsePrograms(s.programs.old)
		require.NoError(s.t, p.Start())

		select {
		case <-p.Exited():
		case <-time.After(timeout):
			require.Fail(s.t, "the old release keeps running", p.Name)
		}
		require.Contains(s.t, p.LogTail(), tooNew)

		p.UsePrograms(s.programs.current)
		s.start(p)
	}
}

// requireOldRecoveryRefused fails if the old release rebuilds a lost index, and thus drops its format.
func (s *store) requireOldRecoveryRefused() {
	_, err := s.admin(s.programs.old, "recover")
	require.ErrorContains(s.t, err, tooNew)
}

// oldBesideLocks starts programs that ignore the format, in a store with locks. status must name
// each, and the manual's advice must repair the bucket.
func oldBesideLocks(t *testing.T, programs releases) {
	s := startStore(t, programs, nil)
	upgraded := s.machines[0]
	missed := s.machines[1]
	for _, m := range s.machines {
		s.restartAs(programs.current, m.api, m.maintenance)
	}
	backup := s.addBackup(upgraded)
	s.lock(upgraded, backup)

	s.restartAs(programs.old, missed.api)
	s.awaitNamed("API service " + missed.api.Address)
	s.put(s3URL(missed)+"/another", "")
	s.restartAs(programs.current, missed.api)

	got, _ := s.send(http.MethodGet, backupsURL(missed)+"?object-lock", nil, nil)
	suite.RequireStatus(t, http.StatusNotFound, got)
	s.put(backupsURL(missed)+"?object-lock", lockConfig)
	s.requireLocked(backup)
	s.awaitAdmin(programs.current, "status")

	s.restartAs(programs.old, missed.maintenance)
	s.handOverTo(missed)
	s.awaitNamed("maintenance " + missed.maintenance.Address)
}

// restartAs restarts processes with the programs of a release.
func (s *store) restartAs(programs string, processes ...*cluster.Process) {
	for _, p := range processes {
		require.NoError(s.t, p.Stop())
		p.UsePrograms(programs)
	}
	s.start(processes...)
}

// awaitNamed waits until status fails because of an older program.
func (s *store) awaitNamed(program string) {
	suite.Eventually(s.t, timeout, func() error {
		out, err := s.admin(s.programs.current, "status")
		if err == nil || !strings.Contains(out, program+" is of a release before 1.2") {
			return fmt.Errorf("status should name %s: %s", program, out)
		}
		return nil
	})
}
