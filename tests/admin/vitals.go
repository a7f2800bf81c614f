package admin

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/ci"
)

// statusSeesAPIServices stops one API service, which may leave for good, and cuts the other off from Elasticsearch.
func statusSeesAPIServices(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	await(t, s, yes("running: 2,"), "status")
	require.NoError(t, s.Cluster.API[0].Stop())
	await(t, s, yes("running: 1,"), "status")

	api := s.Cluster.API[1]
	api.Kill()
	await(t, s, no("no API service"), "status")

	address, setFault := s.Gates.HTTP(t, s.Servers.URLs().Elasticsearch)
	api.Env = append(api.Env, "ES_SERVER="+address)
	require.NoError(t, api.Start())
	await(t, s, yes("running: 1,"), "status")

	setFault(func(*http.Request, string) (int, string) { return http.StatusServiceUnavailable, "{}" })
	await(t, s, no("API service "+api.Address+" is not ready"), "status")
	setFault(nil)
	await(t, s, yes("^healthy"), "status")
}

// statusSeesFailedWrites limits the size of files, like a quota. The disks refuse shards, but report free space.
func statusSeesFailedWrites(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	await(t, s, yes("^healthy"), "status")

	limitFiles := func(size string) {
		for _, p := range s.Cluster.Data {
			out, err := exec.Command("prlimit", "--fsize="+size+":", "--pid", fmt.Sprint(p.PID())).CombinedOutput()
			if err != nil {
				ci.Missing(t, "not tested: a limit on the size of files needs prlimit: %v: %s", err, out)
			}
		}
	}

	limitFiles("500000")
	body := suite.NewBody(3_000_000)
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		require.Error(t, s.TryPut(t.Context(), s.API[0], "name", body))
		return check(t, s, no("the latest write of API service"), "status")
	})

	limitFiles("unlimited")
	await(t, s, yes("^healthy"), "status") // even without another write
}

// statusSeesFailedReads breaks objects a month before the next scan. Once their GETs have failed, the store is not
// healthy until each is stored again or removed.
func statusSeesFailedReads(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	s.AwaitMaintenance(t, hasScanned)

	breakObject := func(size int, damage func(file string) error) (string, []byte) {
		body := suite.NewBody(size)
		name, files, _ := s.PutShards(t, body)
		for _, file := range files[:3] {
			require.NoError(t, damage(file))
		}
		require.Error(t, s.TryGet(t.Context(), s.API[0], name, body))
		return name, body
	}
	awaitLost := func(name string) { await(t, s, no(`lost +1 +"`+name), "at-risk") }

	await(t, s, yes("^healthy"), "status")
	removed, _ := breakObject(100_000, os.Remove)
	awaitLost(removed)

	// This GET fails in the middle of its body, and while no maintenance program listens.
	require.NoError(t, s.Cluster.Maintenance.Stop())
	large, largeBody := breakObject(3*suite.Stripe, func(file string) error { return suite.Flip(file, 300_000) })
	require.NoError(t, s.Cluster.Resume(t.Context()))
	awaitLost(large)

	small, smallBody := breakObject(100_000, func(file string) error { return suite.Flip(file, 1000) })
	suite.RequireStatus(t, http.StatusNotFound, s.Get(t, "no failed read"))
	awaitLost(small)
	await(t, s, no("failed reads: 3"), "status")

	// The damage outlasts its witness.
	s.Cluster.API[0].Kill()
	require.NoError(t, s.Cluster.Resume(t.Context()))
	await(t, s, no("failed reads: 0"), "status")

	s.Put(t, small, smallBody)
	s.Put(t, large, largeBody)
	s.Send(t, http.MethodDelete, suite.ObjectURL(s.API[0], removed)+"?version=1", nil)
	await(t, s, yes("^healthy"), "status")
}

func hasScanned(m suite.Maintenance) error {
	if m.Scans == 0 {
		return fmt.Errorf("the first scan is at %q", m.Cursor)
	}
	return nil
}

// statusSeesFailedRepair corrupts a shard on a read-only disk. The GET succeeds, but its repair does not. Maintenance
// must learn that even during a pause.
func statusSeesFailedRepair(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	s.AwaitMaintenance(t, hasScanned)
	run(t, s, yes(""), "pause")

	body := suite.NewBody(suite.Wide)
	name, files, _ := s.PutShards(t, body)
	require.NoError(t, suite.Flip(files[0], 1000))
	suite.RestartReadOnly(t, s.OwnerOf(t, files[0]))
	await(t, s, yes("no object"), "at-risk") // a count cannot see the damage

	suite.Eventually(t, suite.MaintenanceTimeout, func() error { // a GET skips a slow data service
		if err := s.TryGet(t.Context(), s.API[0], name, body); err != nil {
			return err
		}
		return check(t, s, no(`survives one failure +1 +"`+name), "at-risk")
	})
}

// statusSeesDegradedWrites fills two of a machine's three disks, so that another machine gets three shards of each
// blob. Every kind of write must be counted, and must prompt a count that would not be due for two minutes.
func statusSeesDegradedWrites(t *testing.T, s *suite.Store) {
	s = s.OnNineSmallDisks(t)
	s.PutSix(t, "safe", suite.NewBody(suite.Wide))
	await(t, s, yes("degraded writes: 0,"), "status")
	suite.Fill(t, s.Cluster.Data[0])
	suite.Fill(t, s.Cluster.Data[1])

	s.Put(t, "small", suite.NewBody(suite.Wide))
	await(t, s, no("degraded writes: 1,"), "status")
	await(t, s, no(`"small"`), "at-risk")

	s.Put(t, "large", suite.NewBody(3*suite.Stripe))
	await(t, s, no("degraded writes: 2,"), "status")

	upload := s.BeginUpload(t, suite.NewBody(suite.Wide))
	s.RequirePatch(t, s.API[1], upload, 0, suite.Wide)
	await(t, s, no("degraded writes: 3,"), "status")
}
