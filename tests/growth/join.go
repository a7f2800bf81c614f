package growth

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// requireUntouched checks that a data service has no shard, and is not bound to a store.
func requireUntouched(t *testing.T, p *cluster.Process) {
	t.Helper()
	require.NoFileExists(t, filepath.Join(p.Root, "store"))
	files, err := suite.StoredFiles(p.Root)
	require.NoError(t, err)
	require.Empty(t, files)
}

// emptyDisksWait starts an empty disk without STORE_ID. The store must not use it, even if it needs a disk. It must not
// wait for it either. With the ID from the report, the disk joins.
func emptyDisksWait(t *testing.T, s *suite.Store) {
	s, objects := withObjects(t, s, 3, "DEAD_AGE=1ms")
	empty := add(t, s, "STORE_ID=", heavy)
	r := await(t, s, "a waiting disk", func(r report) bool { return slices.Equal(r.Waiting, []string{empty.Address}) })
	require.True(t, r.AtHome && r.Redundant)
	require.NotContains(t, r.DataServices, empty.Address)
	for _, api := range s.Cluster.API {
		suite.AwaitLine(t, api.LogFile(), "empty disks are waiting.* store="+r.StoreID)
	}

	require.NoError(t, s.Cluster.Data[0].Stop())
	for _, size := range []int{100, suite.Wide, 2 << 20} {
		name, body := suite.NewName(), suite.NewBody(size)
		s.Put(t, name, body)
		objects[name] = body
	}
	require.NoError(t, s.GetAll(t, objects))
	await(t, s, "a repair pass", func(r report) bool { return r.OnFive >= 3 })
	requireUntouched(t, empty)

	restartWith(t, empty, "STORE_ID="+r.StoreID)
	r = await(t, s, "shards on the new disk", func(r report) bool { return r.DataServices[empty.Address].Shards >= 3 })
	require.Empty(t, r.Waiting)
}

// diskOfAnotherStore starts an empty disk whose STORE_ID names another store, at the address of a member. It must
// refuse this store. Without the setting it replaces the member, and from then on the setting is an error.
func diskOfAnotherStore(t *testing.T, s *suite.Store) {
	s, _ = withObjects(t, s, 1)
	p, ours := s.Cluster.Data[0], http.Header{"Gostore-Store": {s.Cluster.StoreID()}, "Gostore-Format": {"3"}}
	require.NoError(t, p.Stop())
	require.NoError(t, os.RemoveAll(p.Root))
	restartWith(t, p, "STORE_ID=other/store")
	suite.RequireError(t, http.StatusConflict, s.SendWith(t, http.MethodPost, p.URL()+"/join/", ours, nil))
	for _, size := range []int{suite.Wide, 2 << 20} {
		s.Put(t, suite.NewName(), suite.NewBody(size))
	}
	suite.AwaitLine(t, s.Cluster.Maintenance.LogFile(), `another store" address=`+p.Address)
	requireUntouched(t, p)

	restartWith(t, p, "STORE_ID=")
	await(t, s, "the replacement", func(r report) bool { return r.Redundant && r.holds(t, s, p, 3) })
	require.NoError(t, p.Stop())
	p.Env = append(p.Env, "STORE_ID=other/store")
	require.NoError(t, p.Start())
	require.ErrorContains(t, p.AwaitHealthy(t.Context()), `STORE_ID="other/store", but STORE_ROOT belongs to`)
}
