package gc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// TestBusyStoreDropsLists has more leased orphans than a search could exclude by name. The other
// tombstones must still lose their lists, and old uploads their records.
func TestBusyStoreDropsLists(t *testing.T) {
	s := newOneDiskStore()
	s.add(10, expected)
	s.removed[hash.Hash{1}] = es.Reference{ByVersion: true} // its shards are gone
	s.set(doubt{inUse: true})
	c := s.collector()
	require.NoError(t, c.pass(t.Context()))

	for i := range 100_000 { // a pass with so many would take a second
		c.leftovers.add(hash.Hash{2, byte(i >> 16), byte(i >> 8), byte(i)})
	}

	require.NoError(t, c.cleanMetadata(t.Context()))
	require.Len(t, s.kept, 10)
	require.True(t, c.mayRemoveRecord(es.Record{}, es.Record{Ended: true}))
}

// TestLeftoversKeepTheirLists checks each reason for which the blob of a removed version stays on
// disk. Without its list it could become an unexpected orphan.
func TestLeftoversKeepTheirLists(t *testing.T) {
	blob := hash.Hash{7: 1}
	for name, prepare := range map[string]func(*store){
		"a removal fails":    func(s *store) { s.set(doubt{readOnly: "2"}) },
		"a clock is missing": func(s *store) { s.set(doubt{clocks: true}) },
		"an upload needs it": func(s *store) { s.referenced[blob] = es.Reference{} },
		"a later upload needs it": func(s *store) {
			s.afterTable = func() { s.referenced[blob] = es.Reference{} }
		},
	} {
		s := newStore(0)
		s.add(1, expected)
		prepare(s)

		require.False(t, mustStop(s.collector().RunOnce(t.Context())), name)
		require.Equal(t, []hash.Hash{blob}, s.kept, name)
	}
}

// TestUnreadablePartitionKeepsLists checks that a directory that cannot be listed is not taken for
// an empty one. If it came back, its shards would be orphans that no deletion explains.
func TestUnreadablePartitionKeepsLists(t *testing.T) {
	s := newStore(0)
	s.add(1, expected)
	s.shards["2"] = []string{"unreadable 00"}
	c := s.collector()

	require.NoError(t, c.RunOnce(t.Context()))
	require.Empty(t, s.shards["0"], "the orphan stays on the other disks")
	require.Zero(t, s.droppedBefore, "tombstones lose their lists")
	require.False(t, c.mayRemoveRecord(es.Record{}, es.Record{Ended: true}))
}

// TestNoteOutlivesItsBlob has an old note that a blob was given up, as after a store was off for a
// day. Data services protect all shards when they start. Without the note, the blob would become an
// unexpected orphan.
func TestNoteOutlivesItsBlob(t *testing.T) {
	s := newStore(0)
	s.add(1, expected)
	s.records = []es.Record{{Upload: "note", Ended: true, RemovedBlob: es.Blob{Hash: hash.Hash{7: 1}, Size: 1}}}
	c := s.collector()

	s.set(doubt{inUse: true})
	require.NoError(t, c.RunOnce(t.Context()))
	require.Empty(t, s.removedRecords)

	s.set(doubt{})
	require.NoError(t, c.RunOnce(t.Context()))
	require.Equal(t, s.records, s.removedRecords)
}

// TestTooManyLeftovers checks that the limit on memory loses no leftover.
func TestTooManyLeftovers(t *testing.T) {
	l := newLeftovers(time.Now())
	l.prefixes = make([]uint64, maxLeftovers)
	for _, first := range []byte{3, 2, 4} {
		l.add(hash.Hash{first})
	}

	require.Equal(t, maxLeftovers, len(l.prefixes))
	require.False(t, l.mayHave(hash.Hash{1}))
	require.True(t, l.mayHave(hash.Hash{2}))
	require.True(t, l.mayHave(hash.Hash{4}))
}
