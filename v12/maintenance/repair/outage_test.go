package repair

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/es"
	"gostore/common/hash"
)

func (s *fakeStore) ReadTable(_ context.Context, scope es.Scope) (*es.ReferenceTable, error) {
	if scope.Fresh {
		if err := s.request("markers"); err != nil {
			return nil, err
		}
	}
	if err := s.request("search"); err != nil {
		return nil, err
	}

	table := es.NewReferenceTable(scope, 1)
	if !s.isOrphan {
		table.Add(es.InVersion, es.Blob{Hash: s.hash, Size: blobSize})
	}
	return table, nil
}

func (s *fakeStore) ReferencedNow(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error) {
	return s.Referenced(ctx, sorted)
}

// countWithout returns why name must not stop, or nil. It calls meanwhile during the count.
func (s *fakeStore) countWithout(t *testing.T, name string, meanwhile func()) error {
	outage, err := s.repairer.NewOutage(t.Context(), name)
	require.NoError(t, err)

	if err := outage.Count(t.Context(), func(hash.Hash) { meanwhile() }); err != nil {
		return err
	}
	return outage.CheckUnchanged(t.Context())
}

// TestOutageCountsAgain loses shards after a pass has found the store redundant.
func TestOutageCountsAgain(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		require.NoError(t, s.repairer.RunOnce(t.Context()))
		s.deleteFile(at(2, 2))
		s.state.SetCorrupt(s.hash.Hex(), at(3, 3), true)

		require.ErrorContains(t, s.countWithout(t, "0", func() {}), `cannot be read without 0, such as "photo"`)
		require.NoError(t, s.countWithout(t, "3", func() {}))
		require.Empty(t, s.requestsTo("write", "copy", "remove"))

		// Clients may still reach a data service that maintenance cannot.
		s.faults["clock 0"] = errFault
		require.ErrorContains(t, s.countWithout(t, "0", func() {}), "cannot be read even now")
		require.ErrorContains(t, s.countWithout(t, "1", func() {}), "start the data services")

		// No wait ends this no, so it must say what does.
		delete(s.faults, "clock 0")
		s.deleteFile(at(0, 0))
		require.ErrorContains(t, s.countWithout(t, "1", func() {}), "When objects are lost")
	})
}

// TestOutageNeedsAllEvidence checks that an incomplete count allows no stop, although the blob is safe.
func TestOutageNeedsAllEvidence(t *testing.T) {
	for _, request := range []string{"refresh", "markers", "search", "list 6"} {
		withStore(t, func(t *testing.T, s *fakeStore) {
			s.faults[request] = errFault
			require.Error(t, s.countWithout(t, "0", func() {}), request)
		})
	}
}

// TestOutageNoticesChanges changes the store after the blob was counted.
func TestOutageNoticesChanges(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		for i, change := range []func(){
			func() { s.faults["clock 1"] = errFault },
			func() { delete(s.faults, "clock 1") },
			func() { s.memberMap = mapWithHomesInOrder(s.hash) },
			func() { s.state.SetCorrupt(s.hash.Hex(), at(1, 1), true) },
		} {
			require.ErrorIs(t, s.countWithout(t, "0", change), errChanged, "change %d", i)
		}
	})
}

// TestOutageForeseesMoves has a blob that survives the stop of a domain only until its shards are at home.
func TestOutageForeseesMoves(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		changes := slices.Clone(s.memberMap.Changes)
		for i := range changes {
			changes[i].Domain = "old"
			if changes[i].Address < "3" || changes[i].Address == "6" {
				changes[i].Domain = "new"
			}
		}
		s.memberMap = placement.NewMap(changes)

		outage, err := s.repairer.NewOutage(t.Context(), "new")
		require.NoError(t, err)
		clear(s.files)
		for shard := range 6 {
			s.files[at(shard, 3+shard/2)] = intact
		}
		require.ErrorContains(t, outage.Count(t.Context(), func(hash.Hash) {}), "are moving, and will need new")

		require.NoError(t, s.repairer.RunOnce(t.Context()))
		require.ErrorContains(t, s.countWithout(t, "new", func() {}), "cannot be read without new")
	})
}

// TestOutageAfterManyRemovals has a table with blobs that the collector has removed since.
// They must neither cause a no, nor hide a lost blob, nor each cost new markers.
func TestOutageAfterManyRemovals(t *testing.T) {
	withStore(t, func(t *testing.T, s *fakeStore) {
		clear(s.files)
		aged := &agedReferences{references: s, then: oneInEachPartition()}
		s.repairer.parts.References = aged

		require.NoError(t, s.countWithout(t, "0", func() {}))
		require.Equal(t, 3, aged.numMarked)

		aged.now = es.BlobSet{hash.Hash{255}: {}}
		require.ErrorContains(t, s.countWithout(t, "0", func() {}), "cannot be read even now")
		require.Equal(t, 2, aged.numTables, "each question needs its own table")
	})
}
