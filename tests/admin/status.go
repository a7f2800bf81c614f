package admin

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// statusListsChecks checks that status shows the age of all its evidence, and knows nothing while maintenance hangs.
func statusListsChecks(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	await(t, s, yes(`^healthy\n`+spaceWarnings+`\nCHECK.*\n(\w+ +ok +\w+s .*\n){10}\n`), "status")
	s.RequireGauges(t, `check{check="disks"} 1`, `check{check="writes"} 1`)

	require.NoError(t, s.Cluster.Maintenance.Freeze())
	run(t, s, no(`no report.*\n\nCHECK.*\n(\w+ +unknown .*\n){10}$`), "status")

	require.NoError(t, s.Cluster.Maintenance.Thaw())
	await(t, s, yes("^healthy"), "status")
}

// statusSeesRefusedWrites leaves a little space on every disk, as PUTs do when they fill a store.
func statusSeesRefusedWrites(t *testing.T, s *suite.Store) {
	s = s.OnSmallDisks(t)
	await(t, s, yes("^healthy"), "status")

	var undo []func()
	for _, p := range s.Cluster.Data {
		const left = 1<<20 + 128<<10 // the first MiB is the reserve
		spacer := filepath.Join(p.Root, "spacer")
		require.NoError(t, os.WriteFile(spacer, make([]byte, left), 0o644))
		undo = append(undo, suite.Fill(t, p))
		require.NoError(t, os.Remove(spacer))
	}

	body := suite.NewBody(1 << 20)
	require.Error(t, s.TryPut(t.Context(), s.API[0], "photo", body))
	await(t, s, no(`(?s)a PUT needs 4.*writes +failed.*( up [^\n]* KiB\n.*){6}`), "status")
	s.RequireGauges(t, `check{check="writes"} 0`)

	for _, free := range undo {
		free()
	}
	await(t, s, yes("^healthy"), "status")
	s.Put(t, "photo", body)
}

// statusSeesOverdueScan makes the scan too slow for its interval. It reports no error, and never ends.
func statusSeesOverdueScan(t *testing.T, s *suite.Store) {
	s = s.Maintained(t, "SCAN_INTERVAL=1s", "SCAN_RATE=1")
	s.PutSix(t, "photo", suite.NewBody(suite.Wide))
	await(t, s, no("the scan is overdue"), "status")
	s.RequireGauges(t, `check{check="scan"} 0`)

	s.RestartMaintenance(t, "SCAN_RATE=100000000")
	await(t, s, yes("^healthy"), "status")
}

// statusSeesCrashes kills a data service again and again, and starts it before it counts as down.
func statusSeesCrashes(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	p := s.Cluster.Data[0]
	crash := func() {
		p.Kill()
		require.NoError(t, p.Start())
		require.NoError(t, p.AwaitHealthy(t.Context()))
	}

	crash()
	await(t, s, yes("^healthy"), "status")

	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		crash()
		return check(t, s, no(p.Address+" keeps restarting"), "status")
	})
	await(t, s, yes("^healthy"), "status")
}

// statusAfterPowerFailure starts maintenance before most data services, so its first passes fail. That must not keep
// the store unhealthy until the next regular pass.
func statusAfterPowerFailure(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	await(t, s, yes("^healthy"), "status")

	s.Cluster.Maintenance.Kill()
	for _, p := range s.Cluster.Data[2:] {
		p.Kill()
	}
	require.NoError(t, s.Cluster.Maintenance.Start())
	await(t, s, no("collector +failed"), "status")

	require.NoError(t, s.Cluster.Resume(t.Context()))
	await(t, s, yes("^healthy"), "status")
}
