package repair

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/health/status"
)

func TestRebuildMissingShard(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.deleteFile(at(2, 2))

		require.NoError(t, s.countJob(t).do(t.Context()))
		require.Equal(t, []string{"read", "read", "read", "write 2"}, s.requests)
		require.Equal(t, intact, s.files[at(2, 2)])

		require.EqualValues(t, 1, s.state.Get().Missing)
		require.EqualValues(t, 1, s.state.Get().Repaired)
		require.EqualValues(t, 1, s.repairer.parts.Repaired.Get())
	})
}

func TestRebuildCorruptShard(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.files[at(2, 2)] = mismatched
		s.state.SetCorrupt(s.hash.Hex(), at(2, 2), true)

		require.NoError(t, s.countJob(t).do(t.Context()), "a file that is known to be corrupt is read")
		require.Equal(t, intact, s.files[at(2, 2)])
		require.Empty(t, s.state.Get().Damaged, "the new file still counts as corrupt")
		require.Zero(t, s.state.Get().Missing)
	})
}

// TestRefusedShardGoesElsewhere has two missing shards, and a data service that refuses one.
func TestRefusedShardGoesElsewhere(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.deleteFile(at(2, 2))
		s.deleteFile(at(3, 3))
		s.faults["write 2"] = errFault

		require.NoError(t, s.countJob(t).do(t.Context()))
		require.Equal(t, []string{"write 2", "write 3", "write 6"}, s.requestsTo("write"))
		require.EqualValues(t, 2, s.state.Get().Repaired)
	})
}

// TestAllRefuse checks that a rebuild that writes nothing still notes the damage that it has seen.
func TestAllRefuse(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		s.deleteFile(at(2, 2))
		s.files[at(0, 0)] = corrupt
		for dataService := range 7 {
			s.faults["write "+strconv.Itoa(dataService)] = errFault
		}

		err := s.countJob(t).do(t.Context())
		require.ErrorIs(t, err, errFault)
		require.ErrorContains(t, err, "has refused a shard")
		require.Zero(t, s.state.Get().Repaired)
		require.Equal(t, []status.File{at(0, 0)}, s.state.Get().Damaged[s.hash.Hex()])
	})
}

// TestRebuildFindsMoreDamage has one bad file among those that a rebuild reads.
func TestRebuildFindsMoreDamage(t *testing.T) {
	for _, content := range []string{corrupt, mismatched} {
		withStore(t, func(t *testing.T, s *fakeStore) {
			s.deleteFile(at(2, 2))
			s.files[at(0, 0)] = content

			require.NoError(t, s.countJob(t).do(t.Context()), content)
			require.Equal(t, newFakeStore().files, s.files, content)
			require.EqualValues(t, 1, s.state.Get().Corrupt, content)
		})
	}
}

// TestUndecodableBlobIsLeftAlone has only three good files.
func TestUndecodableBlobIsLeftAlone(t *testing.T) {
	for _, content := range []string{corrupt, mismatched} {
		withStore(t, func(t *testing.T, s *fakeStore) {
			s.deleteFile(at(2, 2))
			s.files[at(0, 0)] = content
			s.files[at(1, 1)] = content
			job := s.countJob(t)

			require.Error(t, job.do(t.Context()), content)
			require.True(t, job.Undecodable, content)
			require.Empty(t, s.requestsTo("write", "remove"), content)
		})
	}
}

// TestFailedScrubBlamesNoFile has a bad file on a data service that does not answer when it is
// asked to check it: after a rebuild that has succeeded, and after one that has failed.
func TestFailedScrubBlamesNoFile(t *testing.T) {
	for _, content := range []string{corrupt, mismatched} {
		withStore(t, func(t *testing.T, s *fakeStore) {
			s.deleteFile(at(2, 2))
			s.files[at(0, 0)] = content
			s.faults["scrub 0"] = errFault
			job := s.countJob(t)

			require.ErrorIs(t, job.do(t.Context()), errFault, content)
			require.False(t, job.Undecodable, content)
			require.Empty(t, s.state.Get().Damaged, content)
		})
	}
}
