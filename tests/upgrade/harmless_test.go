package upgrade

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// nativePath is the key of the backup in the native API.
const nativePath = "/objects/backups%2Fkey"

// watchTime is how long old programs get to do harm. A standby needs 20 s to take over.
const watchTime = 25 * time.Second

// startedLater starts each old program after the upgrade. None may change the index or a disk.
func startedLater(t *testing.T, s *store) {
	disk := s.Cluster.Data[0]
	api := s.Cluster.API[1]
	maintenance := s.Cluster.Maintenance

	s.upgradeAndLock(t)
	s.AwaitJournal(t)
	stop(t, api, maintenance, disk)
	before := s.state(t)

	makeEager(maintenance)
	start(t, s.old, disk, api, maintenance)
	for _, command := range []string{"pause", "scan", "account set alice backups", "recover --accept-rollback"} {
		s.mustFail(t, s.old, command)
	}
	out, err := maintenance.Cmd(t.Context(), "-once").CombinedOutput()
	require.Equal(t, 1, cluster.ExitCode(err), "%s", out)

	s.requireHarmless(t, before)
	s.requireWhole(t)
}

// makeEager gives maintenance settings with which it soon removes a version that has been replaced.
func makeEager(maintenance *cluster.Process) {
	maintenance.Env = append(maintenance.Env, "KEEP_VERSIONS=1", "ORPHAN_AGE=2s")
}

// neverStopped freezes an API service, the active maintenance program and a standby, so that the command cannot hear
// them. They continue after the upgrade, while the lease still names the old program.
func neverStopped(t *testing.T, s *store) {
	maintenance := s.Cluster.Maintenance
	stop(t, maintenance)
	makeEager(maintenance)
	start(t, s.old, maintenance)
	s.AwaitJournal(t) // so it is the active one
	standby := s.StartStandby(t)

	s.upgradeAndLock(t, s.Cluster.API[1], maintenance, standby)
	before := s.state(t)

	require.NoError(t, maintenance.Thaw())
	require.NoError(t, standby.Thaw())
	s.thawWithDelete(t)
	s.requireHarmless(t, before)
	s.requireWhole(t)
}

// indexIsLost checks that the disks keep old programs out when the index cannot, and that a recovered index does so
// again.
func indexIsLost(t *testing.T, s *store) {
	s.upgradeAndLock(t, s.Cluster.API[1])
	s.loseIndex(t)

	s.mustFail(t, s.old, "recover --accept-loss")
	require.Empty(t, s.definitions(t))

	s.mustRun(t, s.current, "recover")
	suite.AwaitHealthy(t, s.Cluster.API[0])
	s.thawWithDelete(t)
	s.requireWhole(t)
}

// upgradeAndLock freezes some old programs, and takes the step with all others. Then it locks the backup, and replaces
// it with a newer version.
func (s *store) upgradeAndLock(t *testing.T, frozen ...*cluster.Process) {
	for _, p := range frozen {
		require.NoError(t, p.Freeze())
	}

	others := s.stopAllBut(t, frozen...)
	s.mustRun(t, s.current, "upgrade")
	start(t, s.current, others...)
	suite.AwaitHealthy(t, others...)

	const enabled = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"
	until := time.Now().UTC().AddDate(0, 0, 1).Format(time.RFC3339)
	retention := "<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>" + until + "</RetainUntilDate></Retention>"

	bucket := s.backups(t, 0)
	bucket.Want(t, "200", "PUT ?object-lock", enabled)
	bucket.Want(t, "200", "PUT "+s.backup+"&retention", retention)
	bucket.Want(t, "200", "PUT /key", "a later backup")
}

// thawWithDelete lets the second API service continue with a DELETE of the locked version in its socket. So it gets
// that request before it can notice the upgrade.
func (s *store) thawWithDelete(t *testing.T) {
	api := s.Cluster.API[1]
	conn, err := net.Dial("tcp", api.Address)
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(timeout)))

	_, err = io.WriteString(conn, "DELETE "+nativePath+"?version=1 HTTP/1.0\r\n\r\n")
	require.NoError(t, err)
	require.NoError(t, api.Thaw())

	response, err := io.ReadAll(conn)
	require.NoError(t, err)
	require.Regexp(t, `^HTTP/1.0 (403|503) `, string(response)) // 403 from a release that knows locks
}

// requireHarmless keeps sending writes to the second API service, and fails if the store leaves a state.
func (s *store) requireHarmless(t *testing.T, before state) {
	watching, cancel := context.WithTimeout(t.Context(), watchTime)
	defer cancel()

	native := s.API[1] + nativePath
	bucket := s.backups(t, 1)
	for watching.Err() == nil {
		// The responses do not matter, and a service that has exited gives none.
		_, _ = s.Do(watching, http.MethodDelete, native+"?version=1", nil)
		_, _ = s.Do(watching, http.MethodDelete, native, nil)
		_, _ = s.Do(watching, http.MethodPut, native, []byte("rubbish"))
		_, _ = bucket.Do(watching, http.MethodDelete, s.backup, "")
		_, _ = bucket.Do(watching, http.MethodPost, "/key?uploads", "")
		_, _ = bucket.In("another").Do(watching, http.MethodPut, "", "")

		suite.PauseUpTo(watching, 2*time.Second)
		require.Empty(t, before.changedIn(s.state(t)))
	}
}

// requireWhole fails unless the new release returns all objects, and still protects the locked version.
func (s *store) requireWhole(t *testing.T) {
	require.NoError(t, s.GetAll(t, s.objects))

	bucket := s.backups(t, 0)
	bucket.Want(t, "403 AccessDenied", "DELETE "+s.backup, "")
	require.Equal(t, "a backup", string(bucket.Want(t, "200", "GET "+s.backup, "").Body))
}
