package growth

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// twoMachinesTakeEveryObject has machines with six and three disks. Nearly all shards of a small object may then have
// their homes on the first, which is no reason to refuse it.
func twoMachinesTakeEveryObject(t *testing.T, s *suite.Store) {
	s = onMachines(t, s, "AAAAAABBB")
	requireTakesEveryObject(t, s)
}

// deadMachineStopsNoObject has three machines with four disks each. One stays down until it has left the map.
func deadMachineStopsNoObject(t *testing.T, s *suite.Store) {
	s = onMachines(t, s, "ABCABCABCABC", "DEAD_AGE=2s")
	for i := 2; i < len(s.Cluster.Data); i += 3 {
		s.Cluster.Data[i].Kill()
	}
	awaitRedundant(t, s, 8)

	requireTakesEveryObject(t, s)
}

// onMachines starts a store with a data service for each letter, which names its machine.
func onMachines(t *testing.T, s *suite.Store, machines string, env ...string) *suite.Store {
	domain := func(i int) string { return fmt.Sprintf("FAILURE_DOMAIN=machine%c", machines[i]) }

	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.Env = append(cfg.Env, "WEIGHT=1")
		cfg.Env = append(cfg.Env, env...)
		for i := range cfg.DataServices {
			cfg.DataEnv = append(cfg.DataEnv, []string{domain(i)})
		}
	})
	for i := len(s.Cluster.Data); i < len(machines); i++ {
		add(t, s, domain(i))
	}

	awaitRedundant(t, s, len(machines))
	return s
}

// awaitRedundant waits until the store has n data services, and nothing to repair.
func awaitRedundant(t *testing.T, s *suite.Store, n int) {
	await(t, s, "redundancy", func(r report) bool { return r.Redundant && len(r.DataServices) == n })
}

// requireTakesEveryObject stores objects of three to six shards, and reads them without two disks.
func requireTakesEveryObject(t *testing.T, s *suite.Store) {
	for _, api := range s.Cluster.API {
		restartWith(t, api) // so that it has the newest map
	}

	objects := map[string][]byte{}
	for _, size := range []int{100, 6_000, 10_000, suite.Wide} {
		for i := range 60 {
			name := suite.NewName()
			objects[name] = suite.NewBody(size)

			err := s.TryPut(t.Context(), s.API[i%len(s.API)], name, objects[name])
			require.NoError(t, err, "an object of %d bytes is refused", size)
		}
	}

	s.Cluster.Data[0].Kill()
	s.Cluster.Data[1].Kill()
	require.NoError(t, s.GetAll(t, objects))
}
