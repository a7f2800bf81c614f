package repair

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs/plan"
	"gostore/common/hash"
)

// countedJob is a job that a pass has found. The store may change before the executor does it.
type countedJob struct {
	*job
	store    *fakeStore
	services []*plan.Service // sorted by address, so the plan prefers the lowest
}

// countJob returns the job for the blob as it is now, and forgets the requests so far.
func (s *fakeStore) countJob(t *testing.T) countedJob {
	cluster, err := s.repairer.observer.observe(t.Context())
	require.NoError(t, err)

	held := s.repairer.observer.locate(t.Context(), cluster, s.hash)
	s.requests = nil
	return countedJob{job: cluster.newJob(held, blobSize), store: s, services: cluster.services}
}

func (j countedJob) do(ctx context.Context) error {
	beforeRemoval := func(hash.Hash) error { return j.store.request("checkRollback") }
	return j.store.repairer.executor.doSteps(ctx, j.job, j.services, beforeRemoval)
}

func TestHealthyBlobNeedsNoRequest(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		require.NoError(t, s.countJob(t).do(t.Context()))
		require.Empty(t, s.requests)
	})
}

func TestCanceledJobStops(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.deleteFile(at(2, 2))
		ctx, cancel := context.WithCancel(t.Context())
		cancel()

		require.NoError(t, s.countJob(t).do(ctx))
		require.Empty(t, s.requests)
	})
}

// TestJobThatGetsNowhereEnds has reads that fail although all files are intact.
func TestJobThatGetsNowhereEnds(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.deleteFile(at(2, 2))
		s.faults["read"] = errFault
		job := s.countJob(t)

		require.ErrorIs(t, job.do(t.Context()), errFault)
		require.Len(t, s.requestsTo("read"), maxSteps)
		require.Empty(t, job.Refused, "a failed read is blamed on the receiver")
		require.False(t, job.Undecodable, "a blob with five intact shards is given up")
	})
}

// TestNoRemovalAfterWrite checks that readers get time to notice a new file before any is removed.
func TestNoRemovalAfterWrite(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.deleteFile(at(2, 2))
		s.files[at(3, 6)] = intact

		require.NoError(t, s.countJob(t).do(t.Context()))
		require.Equal(t, []string{"write 2"}, s.requestsTo("write", "remove"))

		require.NoError(t, s.countJob(t).do(t.Context()))
		require.Equal(t, []string{"remove 6"}, s.requestsTo("write", "remove"))
	})
}
