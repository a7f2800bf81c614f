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

// filesOfOtherChapters sends a data service what the API services of other chapters would send. It
// must refuse all of it and keep its own file. Otherwise its chapter could no longer read the
// object.
func filesOfOtherChapters(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	if redundancy().has(s.chapter) {
		s.requireOtherFormatsRefused(t)
	} else {
		s.requireShardsRefused(t)
	}
}

// requireShardsRefused sends a shard to a data service that stores whole objects.
func (s *Store) requireShardsRefused(t *testing.T) {
	body := NewBody(Wide)
	blobHash := hash.Of(body)
	fileName := blobHash.Hex() + ".0"
	content := forgedShard(4, blobHash, len(body))
	service := s.Cluster.Data[0]

	header := http.Header{}
	if s.chapter == 2 { // any name is valid there, but only later chapters send this header
		header.Set("Gostore-Store", "metadata/other")
		header.Set("Gostore-Format", "3")
	}
	got := s.SendWith(t, http.MethodPut, service.URL()+"/objects/"+fileName, header, content)
	requireClientError(t, got, "the PUT of a later chapter's shard")

	got = s.deliver(t, service, delivery{route: "temp"}, fileName, content)
	requireClientError(t, got, "the upload of a later chapter's shard")

	require.Zero(t, len(s.contentFiles(t, body)), "a data service has stored a later chapter's shard")
}

// requireOtherFormatsRefused sends the data service that holds shard 0 of an object files that are
// not that shard.
func (s *Store) requireOtherFormatsRefused(t *testing.T) {
	body := NewBody(Wide)
	blobHash := hash.Of(body)
	_, files, contents := s.PutShards(t, body)
	owner := s.OwnerOf(t, files[0])
	fileName := filepath.Base(files[0])
	ownFormat := contents[0][4] // the format's version follows the four bytes "gors"

	for _, by := range s.deliveries() {
		for _, format := range []byte{2, 3, 4, 5} {
			if format == ownFormat {
				continue
			}
			got := s.deliver(t, owner, by, fileName, forgedShard(format, blobHash, len(body)))
			requireClientError(t, got, "a shard in another chapter's format")
		}

		got := s.deliver(t, owner, by, blobHash.Hex(), body)
		requireClientError(t, got, "a whole object")
		got = s.deliver(t, owner, by, fileName, body)
		requireClientError(t, got, "a whole object under the name of a shard")
		got = s.deliver(t, owner, by, fileName, contents[1])
		requireClientError(t, got, "shard 1 under the name of shard 0")
		got = s.deliver(t, owner, by, fileName, nil)
		requireClientError(t, got, "an empty shard file")
	}

	requireFile(t, files[0], contents[0])
}

// requireClientError checks that the status is 4xx. sent begins the message of a failure.
func requireClientError(t *testing.T, got Answer, sent string) {
	t.Helper()
	isClientError := 400 <= got.Status && got.Status < 500
	require.True(t, isClientError, "%s gets %d instead of 4xx: %s", sent, got.Status, got.Excerpt())
}

// shardOfAnotherSize sends valid shards that give a stored hash another size, as an API service
// would if it did not verify a body. They must not replace an intact shard, but they may replace a
// corrupt one.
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

// forgedShard returns shard 0 with valid checksums and blocks of zeros (docs/format.md). size is 0,
// or a multiple of four from Wide to Stripe.
func forgedShard(version byte, blobHash hash.Hash, size int) []byte {
	crcTable := crc32.MakeTable(crc32.Castagnoli)

	file := []byte{'g', 'o', 'r', 's', version, 0, DataShards, Shards - DataShards}
	file = binary.BigEndian.AppendUint32(file, Stripe/DataShards)
	file = binary.BigEndian.AppendUint64(file, uint64(size))
	file = append(file, blobHash[:]...)
	seed := crc32.Checksum(file, crcTable)
	file = binary.BigEndian.AppendUint32(file, seed)

	var stripeTable []byte
	if size > 0 {
		block := make([]byte, size/DataShards)
		file = append(file, block...)
		file = binary.BigEndian.AppendUint32(file, crc32.Update(seed, crcTable, block))
		seed++

		const uncompressed = 1 << 31
		otherFields := make([]byte, 4*(version-2))
		stripeTable = binary.BigEndian.AppendUint32(nil, uint32(size)|uncompressed)
		stripeTable = append(stripeTable, otherFields...)
	}

	if version > 2 {
		file = append(file, stripeTable...)
		file = binary.BigEndian.AppendUint32(file, crc32.Update(seed, crcTable, stripeTable))
	}
	return file
}
