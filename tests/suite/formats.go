package suite

import (
	"encoding/binary"
	"hash/crc32"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
)

// filesOfOtherChapters sends a data service what the API services of other chapters would send. It must refuse all of
// it and keep its own file. Otherwise its chapter could no longer read the object.
func filesOfOtherChapters(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	body := NewBody(Wide)
	blob, p := hash.Of(body), s.Cluster.Data[0]
	refuse := func(got Answer) {
		t.Helper()
		require.Equal(t, 4, got.Status/100, "%d %s", got.Status, got.Body)
	}
	if !redundancy().has(s.chapter) {
		header, shard := http.Header{}, forgedShard(4, blob, len(body))
		if s.chapter == 2 { // any name is valid there, but only later chapters send this header
			header.Set("Gostore-Store", "metadata/other")
		}
		refuse(s.SendWith(t, http.MethodPut, p.URL()+"/objects/"+blob.Hex()+".0", header, shard))
		refuse(s.deliver(t, p, delivery{route: "temp"}, blob.Hex()+".0", shard))
		require.Empty(t, s.contentFiles(t, body))
		return
	}
	_, files, contents := s.PutShards(t, body)
	p, name := s.OwnerOf(t, files[0]), filepath.Base(files[0])
	for _, by := range s.deliveries() {
		for _, version := range []byte{2, 3, 4, 5} {
			if version != contents[0][4] {
				refuse(s.deliver(t, p, by, name, forgedShard(version, blob, len(body))))
			}
		}
		refuse(s.deliver(t, p, by, blob.Hex(), body))
		refuse(s.deliver(t, p, by, name, body))
		refuse(s.deliver(t, p, by, name, contents[1]))
		refuse(s.deliver(t, p, by, name, nil))
	}
	requireFile(t, files[0], contents[0])
}

// shardOfAnotherSize sends valid shards that give a stored hash another size, as an API service would if it did not
// verify a body. They must not replace an intact shard, but they may replace a corrupt one.
func shardOfAnotherSize(t *testing.T, s *Store) {
	s = s.Quiet(t)
	body := NewBody(Wide)
	_, files, contents := s.PutShards(t, body)
	p, name, version := s.OwnerOf(t, files[0]), filepath.Base(files[0]), contents[0][4]
	empty, other := forgedShard(version, hash.Of(body), 0), forgedShard(version, hash.Of(body), Wide+4)
	for _, by := range s.deliveries() {
		require.NoError(t, os.WriteFile(files[0], contents[0], 0o644))
		RequireError(t, http.StatusBadRequest, s.deliver(t, p, by, name, empty), by.route)
		got := s.deliver(t, p, by, name, other)
		requireFile(t, files[0], contents[0])
		if !by.replaces {
			continue
		}
		RequireError(t, http.StatusConflict, got, by.route)
		for _, corrupt := range [][]byte{empty, slices.Concat(other[:100], []byte{1}, other[101:])} {
			require.NoError(t, os.WriteFile(files[0], corrupt, 0o644))
			require.Equal(t, http.StatusOK, s.deliver(t, p, by, name, contents[0]).Status, by.route)
			requireFile(t, files[0], contents[0])
		}
	}
	s.RequireNoTemp(t)
}

// forgedShard returns shard 0 with valid checksums and blocks of zeros (docs/format.md). size is 0, or a multiple
// of four from Wide to Stripe.
func forgedShard(version byte, blob hash.Hash, size int) []byte {
	order, table := binary.BigEndian, crc32.MakeTable(crc32.Castagnoli)
	file := order.AppendUint32([]byte{'g', 'o', 'r', 's', version, 0, DataShards, Shards - DataShards}, Stripe/DataShards)
	file = append(order.AppendUint64(file, uint64(size)), blob[:]...)
	seed := crc32.Checksum(file, table)
	file = order.AppendUint32(file, seed)
	add := func(part []byte) {
		file = order.AppendUint32(append(file, part...), crc32.Update(seed, table, part))
		seed++
	}
	var entry []byte
	if size > 0 {
		add(make([]byte, size/DataShards))
		entry = append(order.AppendUint32(nil, uint32(size)|1<<31), make([]byte, 4*(version-2))...)
	}
	if version > 2 {
		add(entry)
	}
	return file
}
