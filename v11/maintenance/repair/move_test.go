package repair

import (
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// misplace moves a shard from its home to the data service "6".
func (s *fakeStore) misplace(shard int) {
	s.deleteFile(at(shard, shard))
	s.setContent(at(shard, 6), intact)
}

func TestCopyHome(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.misplace(2)

		require.NoError(t, s.countJob(t).do(t.Context()))
		require.Equal(t, []string{"get 6", "copy 2"}, s.requests, "a move neither decodes nor removes")
		require.Equal(t, intact, s.files[at(2, 2)])

		require.EqualValues(t, 1, s.state.Get().Moved)
		require.EqualValues(t, fileSize, s.state.Get().BytesMoved)
	})
}

// TestFailureKeepsOriginal lets each request of a copy fail.
func TestFailureKeepsOriginal(t *testing.T) {
	for _, test := range []struct {
		failing    []string
		numRefused int
	}{
		{failing: []string{"get 6"}, numRefused: 1},
		{failing: []string{"copy 2"}, numRefused: 1},
		{failing: []string{"get 6", "scrub 6"}, numRefused: 0},
	} {
		withStore(t, func(t *testing.T, s *fakeStore) {
			s.misplace(2)
			for _, request := range test.failing {
				s.faults[request] = errFault
			}
			job := s.countJob(t)

			require.ErrorIs(t, job.do(t.Context()), errFault, test.failing)
			require.Len(t, job.Refused, test.numRefused, test.failing)
			require.Contains(t, s.files, at(2, 6), test.failing)
			require.Zero(t, s.state.Get().Moved, test.failing)
		})
	}
}

// TestBadOriginalIsRebuilt damages or deletes the file to copy, after the count.
func TestBadOriginalIsRebuilt(t *testing.T) {
	for _, content := range []string{corrupt, ""} {
		withStore(t, func(t *testing.T, s *fakeStore) {
			s.misplace(2)
			job := s.countJob(t)
			s.files[at(2, 6)] = content

			require.NoError(t, job.do(t.Context()), content)
			require.Equal(t, []string{"write 2"}, s.requestsTo("write"), content)
		})
	}
}

func TestFailedCopyStopsNoOther(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.misplace(2)
		s.misplace(3)
		s.faults["copy 2"] = errFault

		require.ErrorIs(t, s.countJob(t).do(t.Context()), errFault)
		require.Equal(t, intact, s.files[at(3, 3)])
	})
}

// TestPacerIsSafeForConcurrentUse reads a body while the copy ends, as net/http may do after an
// early response. It needs the race detector.
func TestPacerIsSafeForConcurrentUse(t *testing.T) {
	moves := &throttle{rate: testRate}
	pacer := moves.newPacer()
	body := pacedReader{ctx: t.Context(), reader: strings.NewReader("shard"), pacer: pacer}

	var callers sync.WaitGroup
	callers.Go(func() { _, _ = io.ReadAll(body) })
	callers.Go(func() { pacer.pace(t.Context(), minCost) })
	callers.Wait()
}

// TestPacerLocksWhileItPauses notices a missing lock even without the race detector.
func TestPacerLocksWhileItPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moves := &throttle{rate: testRate}
		pacer := moves.newPacer()
		time.Sleep(time.Second)

		go pacer.pace(t.Context(), 0)
		synctest.Wait()
		require.False(t, pacer.mu.TryLock())
	})
}
