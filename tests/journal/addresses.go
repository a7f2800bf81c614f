package journal

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// disksHaveNewAddresses moves two disks, and then all of them while the index is lost. No old
// address may count as a data service that is down, or that has a later end of the journal.
func disksHaveNewAddresses(t *testing.T, s *suite.Store) {
	s.NeedPrograms(t, "it gives the data services other addresses")
	j, body := withObject(t, s.Maintained(t, "DEAD_AGE=1h"))
	j.awaitHealthyStore()

	j.moveDisks(j.Cluster.Data[:2])
	j.awaitHealthyStore()
	j.sync()

	require.NoError(t, j.Cluster.Maintenance.Stop())
	j.loseMetadata()
	j.moveDisks(j.Cluster.Data)
	require.Empty(t, j.recover().Silent)

	require.NoError(t, j.Cluster.Maintenance.Start())
	j.awaitHealthyStore()
	j.RequireObject(t, "name", body)
}

func (j journaled) moveDisks(disks []*cluster.Process) {
	for _, p := range disks {
		require.NoError(j.t, p.Stop())
		j.ChangeAddress(j.t, p)
		require.NoError(j.t, p.Start())
	}
	suite.AwaitHealthy(j.t, disks...)
}

// awaitHealthyStore waits until status is healthy, and lists the current address of every disk.
func (j journaled) awaitHealthyStore() {
	j.t.Helper()
	suite.Eventually(j.t, suite.MaintenanceTimeout, func() error {
		out, err := j.Cluster.Admin(j.t.Context(), "status").CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}

		for _, p := range j.Cluster.Data {
			if !bytes.Contains(out, []byte(p.Address)) {
				return fmt.Errorf("%s is not listed: %s", p.Address, out)
			}
		}
		return nil
	})
}
