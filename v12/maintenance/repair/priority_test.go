package repair

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs/plan"
)

// slowMove is how long startSlowly lets the work on one file take.
const slowMove = minCost / 128 * time.Second

// startSlowly runs the repairer with a low MOVE_RATE, and returns in the middle of the first move.
func (s *fakeStore) startSlowly(t *testing.T) {
	moves := &throttle{rate: 128}
	for _, address := range []string{"2", "6"} {
		file := plan.File{On: &plan.Service{Address: address}}
		moves.reserve([]plan.File{file}, minCost) // the first block is free
		moves.reserve([]plan.File{file}, minCost)
	}
	s.repairer.executor.moveThrottle = moves

	go s.repairer.Run(t.Context())
	time.Sleep(2 * removalDelay)
}

// numRequests returns how many requests have begun with verb. The repairer may be running.
func (s *fakeStore) numRequests(verb string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.requestsTo(verb))
}

func (s *fakeStore) setFault(request string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults[request] = err
}

// TestRepairInterruptsMove damages a shard in each way, during each half of a move.
func TestRepairInterruptsMove(t *testing.T) {
	halves := map[string]func(*fakeStore){
		"copy":    func(s *fakeStore) { s.misplace(2) },
		"removal": func(s *fakeStore) { s.setContent(at(2, 6), intact) },
	}
	faults := map[string]func(*fakeStore){
		"missing": func(s *fakeStore) { s.deleteFile(at(4, 4)) },
		"corrupt": func(s *fakeStore) { s.state.SetCorrupt(s.hash.Hex(), at(4, 4), true) },
		"dead":    func(s *fakeStore) { s.setFault("clock 4", errFault) },
	}

	for half, prepare := range halves {
		for fault, inject := range faults {
			withStore(t, func(t *testing.T, s *fakeStore) {
				s.repairer.cfg.DeadAge = retryPause
				s.repairer.observer.deadAge = retryPause
				prepare(s)
				s.startSlowly(t)

				inject(s)
				time.Sleep(3 * retryPause)
				require.EqualValues(t, 1, s.state.Get().Repaired, "%s during a %s", fault, half)
				require.Equal(t, intact, s.content(at(2, 6)), "%s during a %s", fault, half)
			})
		}
	}
}

// TestSpreadingIsRepair has two shards on one data service. Their copy must not wait for MOVE_RATE.
func TestSpreadingIsRepair(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.deleteFile(at(2, 2))
		s.setContent(at(2, 3), intact)

		s.startSlowly(t)
		require.Equal(t, intact, s.content(at(2, 2)))
	})
}

// TestMoveEndsDespiteRepairs loses a shard again and again. Only the first repair may interrupt.
func TestMoveEndsDespiteRepairs(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.misplace(2)
		s.startSlowly(t)

		for range slowMove / retryPause {
			s.deleteFile(at(4, 4))
			time.Sleep(2 * retryPause)
			require.Equal(t, intact, s.content(at(4, 4)))
		}
		require.Equal(t, intact, s.content(at(2, 2)))
		require.Equal(t, 2, s.numRequests("copy"))
	})
}

// TestRebootsInterruptNoMove lets a data service come and go. There is nothing to rebuild.
func TestRebootsInterruptNoMove(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.misplace(2)
		s.startSlowly(t)

		for range slowMove / retryPause {
			s.setFault("clock 4", errFault)
			time.Sleep(retryPause)
			s.setFault("clock 4", nil)
			time.Sleep(retryPause)
		}
		require.Equal(t, intact, s.content(at(2, 2)))
		require.Equal(t, 1, s.numRequests("copy"))
	})
}

func TestFailedCountDuringMoveIsReported(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.misplace(2)
		s.startSlowly(t)

		s.setFault("search", errFault)
		time.Sleep(2 * retryPause)
		require.False(t, s.repairer.Report(t.Context()).Redundant)
	})
}

func TestInterruptedMoveLeavesNoDebt(t *testing.T) {
	moves := &throttle{rate: minCost}
	file := plan.File{On: &plan.Service{}}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	moves.newPacer(file).pace(ctx, 1000*minCost)
	require.Zero(t, moves.reserve([]plan.File{file}, minCost))
}
