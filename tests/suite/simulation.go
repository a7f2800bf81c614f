package suite

import (
	"context"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/bubble"
	"gostore/tools/cluster"
	"gostore/tools/gate"
	"gostore/tools/stack/embedded"
)

// A Simulated test runs in a bubble of testing/synctest, together with its store and both embedded
// servers. The clock jumps whenever all of them wait, so the test takes only the time of its work,
// and its result does not depend on the speed of the machine. tests/README.md has the rules.

// isSimulated reports whether a test runs in simulated time. Those that a reader runs without flags
// never do, because they show that the real programs keep the chapter's promises.
func (b *build) isSimulated(test Test) bool {
	if b.mains == nil || b.onReal || isFlagSet("processes") || isFlagSet("tls") {
		return false
	}
	return test.Needs.has(Simulated) && !test.runsByDefault(b.chapter)
}

// runSimulated runs each test in a simulation of its own. They never wait, so more tests at a time
// than processors would gain nothing, and tests with processes would starve beside them.
func (b *build) runSimulated(parent *testing.T, tests []Test) {
	// The programs set the memory limit of their process, which here is ours.
	limit := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(limit)

	pending := queue(tests)
	runLanes(runtime.GOMAXPROCS(0), func() {
		for test := range pending {
			parent.Run(test.Name, func(t *testing.T) {
				b.report.begin(t, test.Name)
				bubble.Run(t, func(t *testing.T) { b.simulate(t, test) })
			})
		}
	})
}

// simulate runs a test inside its bubble.
func (b *build) simulate(t *testing.T, test Test) {
	began := time.Now()
	defer func() { printf(t, "simulated %v\n", time.Since(began).Round(time.Second)) }()

	s := b.newSimulation(t)
	if !test.Needs.has(OwnStore) {
		s = s.startGiven(t)
	}
	test.Run(t, s)
}

// newSimulation starts a network and both servers, which last until the end of the test.
func (b *build) newSimulation(t *testing.T) *Store {
	simulation := cluster.NewSimulation(b.mains)
	t.Cleanup(simulation.Outside.Close)
	network := simulation.Outside.Network()

	servers, err := embedded.Start(t.Context(), embedded.Options{Dir: t.TempDir(), Network: network})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, servers.Close(context.Background())) })
	b.report.addServers(servers.Versions())

	s := &Store{
		build:      b,
		Network:    network,
		Gates:      gate.Factory{Network: network},
		Servers:    servers,
		simulation: simulation,
	}
	s.HTTP = s.newHTTP(t)
	return s
}

// IsSimulated reports whether the test runs in simulated time, where it may be stricter about time and retries.
func (s *Store) IsSimulated() bool { return s.simulation != nil }
