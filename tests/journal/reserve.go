package journal

import (
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
)

// Free bytes on a disk with suite.Reserve.
const (
	onlyForRepairs = suite.Reserve - 1<<20 // clients have no space
	onlyForChanges = suite.Reserve / 4     // nor have repairs and checkpoints
)

// clientsLeaveReserve checks that no write of a client takes the reserve, not even one that has begun earlier.
func clientsLeaveReserve(t *testing.T, s *suite.Store) {
	s = s.WithReserve(t)
	s.AwaitSix(t)

	// Straight to a data service, because API services know from the heartbeats that it is full.
	p := s.Cluster.Data[0]
	shard := strings.Repeat("0", 64) + ".0"
	header := http.Header{"Size": {"8000000"}, "Gostore-Store": {s.Cluster.StoreID()}, "Gostore-Format": {"3"}}
	begun := s.SendWith(t, http.MethodPost, p.URL()+"/temp/"+shard, header, nil)
	suite.RequireStatus(t, http.StatusOK, begun)

	suite.LeaveFree(t, onlyForRepairs, s.Cluster.Data...)
	got := s.SendWith(t, http.MethodPost, p.URL()+"/temp/"+shard, header, nil)
	suite.RequireError(t, http.StatusInsufficientStorage, got)

	upload := p.URL() + "/temp/" + strings.TrimSpace(string(begun.Body))
	got = s.SendWith(t, http.MethodPatch, upload, header, suite.NewBody(1<<20+200<<10))
	suite.RequireError(t, http.StatusInsufficientStorage, got)

	for _, size := range []int{10, 100 << 10, 3 << 20, 10 << 20} {
		body := suite.NewBody(size)
		suite.RequireError(t, http.StatusInsufficientStorage, s.PutRefused(t, suite.NewName(), body))
		require.NoError(t, s.CheckGone(t, body))
	}
	s.RequireNoTemp(t)
}

// repairsUseHalfOfReserve removes shards from disks that are full for clients. Both a read and maintenance must restore
// them, but not in the second half of the reserve.
func repairsUseHalfOfReserve(t *testing.T, s *suite.Store) {
	s = s.WithReserve(t)
	s.AwaitSix(t)
	body := suite.NewBody(1 << 20)
	name, files, contents := s.PutShards(t, body)
	holder := s.OwnerOf(t, files[0])
	require.NoError(t, s.Cluster.Maintenance.Stop())

	t.Log("a read repairs, while only the other disks have space for clients")
	suite.LeaveFree(t, onlyForRepairs, holder)
	require.NoError(t, os.Remove(files[0]))
	s.RequireRepaired(t, name, body, contents)

	t.Log("maintenance waits for space")
	require.NoError(t, os.Remove(files[0]))
	suite.LeaveFree(t, onlyForChanges, s.Cluster.Data...)
	require.NoError(t, s.Cluster.Maintenance.Start())
	s.AwaitMaintenance(t, func(m suite.Maintenance) error {
		if m.OnFive == 0 {
			return errors.New("no blob waits for a repair")
		}
		return nil
	})
	s.AwaitJournal(t)
	require.Empty(t, s.ShardFiles(body)[0])

	t.Log("maintenance repairs")
	suite.LeaveFree(t, onlyForRepairs, s.Cluster.Data...)
	s.RequireShards(t, body, contents)
}

// checkpointsUseHalfOfReserve deletes an object while a checkpoint waits for space. The journal must record that, and
// the collector must remove the shards. The checkpoint must end while the disks are still full for clients.
func checkpointsUseHalfOfReserve(t *testing.T, s *suite.Store) {
	j := often(t, s.WithReserve(t, "ORPHAN_AGE=6s"))
	u := s3.NewBucket(t, j.Store).Owner(t, 0)
	body := suite.NewBody(10_000)
	u.Want(t, "200", "PUT /key", string(body))
	j.sync()

	require.NoError(t, j.Cluster.Maintenance.Stop()) // so that it hears no older heartbeat
	suite.LeaveFree(t, onlyForChanges, j.Cluster.Data...)
	require.NoError(t, j.Cluster.Maintenance.Start())
	j.addBallast(1000) // enough for a checkpoint
	j.sync()

	u.Want(t, "204", "DELETE /key", "")
	j.RequireGone(t, body)
	require.True(t, j.sync().Checkpointing)

	suite.LeaveFree(t, onlyForRepairs, j.Cluster.Data...)
	j.await(func(r journalReport) bool { return !r.Checkpointing })
}

// firstCheckpointWaitsForSpace recovers a full store, which then needs a checkpoint. That must neither take the second
// half of the reserve, nor hold up the changes or the collector.
func firstCheckpointWaitsForSpace(t *testing.T, s *suite.Store) {
	j := often(t, s.WithReserve(t, "ORPHAN_AGE=6s"))
	u := s3.NewBucket(t, j.Store).Owner(t, 0)
	body := suite.NewBody(10_000)
	u.Want(t, "200", "PUT /key", string(body))
	j.sync()

	require.NoError(t, j.Cluster.Maintenance.Stop())
	suite.LeaveFree(t, onlyForChanges, j.Cluster.Data...)
	j.loseMetadata()
	_, err := j.tryRecover()
	require.NoError(t, err)
	require.NoError(t, j.Cluster.Maintenance.Start())
	suite.AwaitHealthy(t, j.Cluster.API...)
	waits := func(r journalReport) bool { return strings.Contains(r.Stopped, "a checkpoint needs space") }
	before := j.await(waits)

	u.Want(t, "204", "DELETE /key", "")
	j.RequireGone(t, body)
	require.Greater(t, j.await(waits).Segment, before.Segment)

	suite.LeaveFree(t, onlyForRepairs, j.Cluster.Data...)
	j.sync()
}
