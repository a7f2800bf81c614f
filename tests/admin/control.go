package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// awaitRounds waits until maintenance has counted three times, and has brought the journal up to date each time.
func awaitRounds(t *testing.T, p *cluster.Process, s *suite.Store) suite.Maintenance {
	t.Helper()
	var r struct {
		suite.Maintenance
		Journal struct{ Complete time.Time }
	}
	for range 3 {
		now := time.Now()
		suite.Eventually(t, suite.MaintenanceTimeout, func() error {
			require.NoError(t, json.Unmarshal(s.Send(t, http.MethodGet, p.URL()+"/report", nil).Body, &r))
			if r.Counted.Before(now) || r.Journal.Complete.Before(now) {
				return fmt.Errorf("the count or the journal has stopped: %+v", r)
			}
			return nil
		})
	}
	return r.Maintenance
}

// adminPauses gives a paused maintenance program something to repair, to remove and to scan. It must do none of that,
// even after a restart, and all of it after resume. It must keep counting, and writing the journal.
func adminPauses(t *testing.T, s *suite.Store) {
	s = s.Collected(t, "KEEP_VERSIONS=1")
	await(t, s, yes("scan +ok .* ended"), "status")
	await(t, s, yes("paused for 1h"), "pause")
	before := awaitRounds(t, s.Cluster.Maintenance, s)
	old, body := suite.NewBody(suite.Wide), suite.NewBody(suite.Wide)
	name, files, contents := s.PutShards(t, body)
	s.PutSix(t, "replaced", old)
	s.PutSix(t, "replaced", suite.NewBody(suite.Wide))
	require.NoError(t, os.Remove(files[0]))
	require.NoError(t, suite.Flip(files[5], 100)) // a rebuild does not read this shard, so only a scan finds it
	run(t, s, yes(""), "scan")

	for range 2 {
		now := awaitRounds(t, s.Cluster.Maintenance, s)
		require.NoFileExists(t, files[0], "repaired during the pause")
		require.Zero(t, now.VersionsRemoved, "removed during the pause")
		require.Equal(t, before.Shards, now.Shards, "scanned during the pause")
		await(t, s, no("paused +for another 5"), "status")
		await(t, s, no(name), "at-risk")
		s.RestartMaintenance(t, "KEEP_VERSIONS=1")
	}

	run(t, s, yes(""), "resume")
	s.RequireGone(t, old)
	s.RequireShards(t, body, contents)
	require.Equal(t, before.Scans+1, awaitRounds(t, s.Cluster.Maintenance, s).Scans, "one order is one scan")
}

// adminPausesTwoPrograms checks that two maintenance programs both obey a pause, and that it ends by itself.
func adminPausesTwoPrograms(t *testing.T, s *suite.Store) {
	s = s.Collected(t)
	second := s.SecondMaintenance(t)
	await(t, s, yes("^healthy"), "status")
	await(t, s, yes("^healthy"), "status", "--maintenance", second.Address)

	body := suite.NewBody(suite.Wide)
	_, files, contents := s.PutShards(t, body)
	run(t, s, yes(""), "pause")
	await(t, s, yes("paused"), "status")
	await(t, s, yes("paused"), "status", "--maintenance", second.Address)
	require.NoError(t, os.Remove(files[0]))
	awaitRounds(t, second, s)
	require.NoFileExists(t, files[0])
	run(t, s, yes(""), "pause", "--for", "2s")
	s.RequireShards(t, body, contents)
}
