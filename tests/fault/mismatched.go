package fault

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"net/http"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
)

// Forge returns a shard file with different bytes but valid checksums (docs/format.md).
func Forge(file []byte) []byte {
	const blockSize = suite.Stripe / suite.DataShards
	table := crc32.MakeTable(crc32.Castagnoli)
	forged := bytes.Clone(file)

	// Each block is followed by its checksum, which starts from the header's checksum plus the
	// number of the stripe.
	headerSum := binary.BigEndian.Uint32(forged[headerSize-sumSize:])
	rest := blocksOf(forged)
	for stripe := uint32(0); len(rest) > 0; stripe++ {
		block := rest[:min(blockSize, len(rest)-sumSize)]
		block[0] ^= 1

		sum := crc32.Update(headerSum+stripe, table, block)
		binary.BigEndian.PutUint32(rest[len(block):], sum)
		rest = rest[len(block)+sumSize:]
	}
	return forged
}

// blocksOf returns a shard file without its header and without the table that follows the blocks
// from version 3 on.
func blocksOf(file []byte) []byte {
	var entrySize int // the table has an entry for each stripe
	switch versionOf(file) {
	case 3:
		entrySize = 8
	case 4:
		entrySize = 12
	default:
		return file[headerSize:]
	}

	const sizeOffset = 12 // in the header
	objectSize := int(binary.BigEndian.Uint64(file[sizeOffset:]))
	stripes := (objectSize + suite.Stripe - 1) / suite.Stripe
	tableSize := stripes*entrySize + sumSize
	return file[headerSize : len(file)-tableSize]
}

// versionOf returns the format version of a shard file: 2 in chapters 5 and 6, 3 in 7 and 8, 4 from
// chapter 9 on.
func versionOf(file []byte) byte { return file[4] }

// requireNoCleanEnd checks that a GET fails or that its response breaks off.
func requireNoCleanEnd(t *testing.T, s *suite.Store, name string) {
	t.Helper()
	got, err := s.Do(t.Context(), http.MethodGet, suite.ObjectURL(s.API[0], name), nil)
	failed := err != nil || got.Status == http.StatusServiceUnavailable
	require.True(t, failed, "a GET that reads a forged shard gets a complete response with %d", got.Status)
}

// mismatchedShard replaces a shard with a forged one. No GET may end cleanly with a wrong byte. If
// the object has one stripe, the first GET must succeed, otherwise a later one must. The forged
// shard must be quarantined and rebuilt.
func mismatchedShard(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	for _, size := range []int{20_000, 3*suite.Stripe + 5} {
		body := suite.NewBody(size)
		name, files, contents := s.PutShards(t, body)
		forged := Forge(contents[1])
		require.NoError(t, os.WriteFile(files[1], forged, 0o644))

		hasOneStripe := size <= suite.Stripe
		if !hasOneStripe {
			requireNoCleanEnd(t, s, name)
		}
		suite.Eventually(t, suite.RepairTimeout, func() error {
			if hasOneStripe {
				// Repeat the GET, because one that reads other shards misses the damage.
				got := s.Get(t, name)
				require.True(t, bytes.Equal(body, got.Body), "a GET does not return the bytes that were stored")
			}
			return s.CheckShards(t.Context(), body, contents)
		})
		s.RequireObject(t, name, body)

		quarantined, err := os.ReadFile(s.QuarantineOf(t, files[1]))
		require.NoError(t, err, "the forged shard is not in quarantine/")
		require.True(t, bytes.Equal(forged, quarantined), "the file in quarantine/ is not the forged shard")
	}
}

// twoMismatchedShards forges two shards, so that only one choice of four is valid. The object must
// stay readable, and both shards must be rebuilt.
func twoMismatchedShards(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	for _, pair := range [][2]int{{0, 1}, {3, 5}} {
		body := suite.NewBody(20_000)
		name, files, contents := s.PutShards(t, body)
		for _, shard := range pair {
			require.NoError(t, os.WriteFile(files[shard], Forge(contents[shard]), 0o644))
		}

		s.RequireRepaired(t, name, body, contents)
	}
}

// mismatchedShardIsNotMultiplied leaves three valid shards and a forged parity shard. No repair may
// use the forged one, the valid ones must stay, and a PUT must restore the object.
func mismatchedShardIsNotMultiplied(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	body := suite.NewBody(3*suite.Stripe + 5)
	name, files, contents := s.PutShards(t, body)

	require.NoError(t, os.WriteFile(files[4], Forge(contents[4]), 0o644))
	remove(t, files[0])
	remove(t, files[5])
	requireNoCleanEnd(t, s, name)
	requireNoCleanEnd(t, s, name)

	// Without a maintenance program, the API service repairs. Wait until it has tried.
	if s.Cluster.Maintenance == nil {
		suite.AwaitLine(t, s.Cluster.API[0].LogFile(), "repair failed.*hash="+hash.Of(body).Hex())
	}

	for _, shard := range []int{0, 5} {
		require.NoFileExists(t, files[shard], "shard %d was rebuilt from a forged shard", shard)
	}
	for _, shard := range []int{1, 2, 3} {
		content, err := os.ReadFile(files[shard])
		require.NoError(t, err, "the valid shard %d was removed", shard)
		require.True(t, bytes.Equal(contents[shard], content), "the valid shard %d was changed", shard)
	}
	requireNoCleanEnd(t, s, name)

	s.Put(t, suite.NewName(), body)
	s.RequireObject(t, name, body)
}

// mismatchedShardIsFoundByPut forges one of six shards and, in a second round, removes the others.
// A PUT of the same body must not count the forged shard, so that all later GETs succeed.
func mismatchedShardIsFoundByPut(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	for _, size := range []int{20_000, 3*suite.Stripe + 5} {
		for _, forgedShard := range []int{0, 4} { // a data shard and a parity shard
			for _, removeOthers := range []bool{false, true} {
				requirePutReplacesForged(t, s, size, forgedShard, removeOthers)
			}
		}
	}
}

// requirePutReplacesForged forges a shard of a new object, and puts the same body again. All shards
// must be repaired.
func requirePutReplacesForged(t *testing.T, s *suite.Store, size, forgedShard int, removeOthers bool) {
	body := suite.NewBody(size)
	_, files, contents := s.PutShards(t, body)

	require.NoError(t, os.WriteFile(files[forgedShard], Forge(contents[forgedShard]), 0o644))
	for shard, file := range files {
		if removeOthers && shard != forgedShard {
			remove(t, file)
		}
	}

	name := suite.NewName()
	s.Put(t, name, body)
	s.RequireRepaired(t, name, body, contents)
}
