package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

const (
	machines        = 3
	disksPerMachine = 3 // a machine is home to two shards of a blob, so one of its disks is not
)

// onThreeMachines starts a store whose machines have three data services and an API service each.
func onThreeMachines(t *testing.T, s *suite.Store) *suite.Store {
	return s.Another(t, func(cfg *cluster.Config) {
		cfg.DataServices = s.NewAddresses(t, machines*disksPerMachine)
		cfg.APIServices = s.NewAddresses(t, machines)
		cfg.S3 = s.NewAddresses(t, machines)
		for i := range cfg.DataServices {
			cfg.DataEnv = append(cfg.DataEnv, []string{fmt.Sprint("FAILURE_DOMAIN=host", i/disksPerMachine)})
		}
	})
}

// writesGoHome stores objects of each size in each way, while maintenance is stopped. If that finds a shard to move or
// to add afterwards, a write has missed a home.
func writesGoHome(t *testing.T, s *suite.Store) {
	const twoPieces = 9 << 20

	s = onThreeMachines(t, s)
	await(t, s, yes(""), "status")
	require.NoError(t, s.Cluster.Maintenance.Stop())

	for _, way := range s3.AllWays(t, s) {
		for _, size := range []int{100, 100 << 10, 3 << 20, twoPieces} {
			_, err := way(t.Context(), suite.NewBody(size))
			require.NoError(t, err)
		}
	}
	written := s.ObjectFiles(t, s.Cluster.Data...)

	require.NoError(t, s.Cluster.Maintenance.Start())
	await(t, s, yes(`"atHome":true`), "status", "--json")
	require.ElementsMatch(t, written, s.ObjectFiles(t, s.Cluster.Data...))
}

// machinesRestartInTurn restarts all programs of three machines, one machine at a time, as the manual does for an
// upgrade. Meanwhile clients write and read through the other two. No request may fail.
func machinesRestartInTurn(t *testing.T, s *suite.Store) {
	s = onThreeMachines(t, s)
	disks := slices.Collect(slices.Chunk(s.Cluster.Data, disksPerMachine))
	maintenance := []*cluster.Process{s.Cluster.Maintenance, s.StartStandby(t), s.StartStandby(t)}

	written := &writtenObjects{bodies: map[string][]byte{}}
	for i := range machines {
		api := takeOutFirstAPI(s)
		machine := slices.Concat([]*cluster.Process{api, maintenance[i]}, disks[i])

		written.addDuring(t, s, func() {
			await(t, s, yes("(?m)^yes"), "ok-to-stop", fmt.Sprint("host", i))
			for _, p := range machine {
				require.NoError(t, p.Stop())
			}
			written.awaitMore(t)

			for _, p := range machine {
				require.NoError(t, p.Start())
			}
			suite.AwaitHealthy(t, machine...)
			await(t, s, yes(""), "status")
		})
	}
	require.NoError(t, s.GetAll(t, written.bodies))
}

// takeOutFirstAPI moves the first API service to the end, and returns it. Clients use only the first two.
func takeOutFirstAPI(s *suite.Store) *cluster.Process {
	first := s.Cluster.API[0]
	s.Cluster.API = append(s.Cluster.API[1:], first)
	s.API = append(s.API[1:], first.URL())
	return first
}

// writtenObjects are those that clients have stored and read back.
type writtenObjects struct {
	mu     sync.Mutex
	bodies map[string][]byte // by name
}

// addDuring runs a client for each way to store an object, until do returns.
func (w *writtenObjects) addDuring(t *testing.T, s *suite.Store, do func()) {
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()

	for _, way := range s3.AllWays(t, s) {
		clients.Go(func() {
			for ctx.Err() == nil && assert.NoError(t, w.add(t.Context(), s, way)) {
				suite.PauseUpTo(ctx, time.Second)
			}
		})
	}
	do()
}

func (w *writtenObjects) add(ctx context.Context, s *suite.Store, way suite.Way) error {
	body := suite.NewBody(suite.Wide)
	name, err := way(ctx, body)
	if err != nil {
		return err
	}
	if err := s.TryGet(ctx, s.API[0], name, body); err != nil {
		return err
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.bodies[name] = body
	return nil
}

func (w *writtenObjects) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.bodies)
}

// awaitMore waits for so many objects that most of them have begun after the call.
func (w *writtenObjects) awaitMore(t *testing.T) {
	want := w.count() + 30
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		if w.count() < want {
			return errors.New("the clients make no progress")
		}
		return nil
	})
}
