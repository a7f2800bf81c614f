package fault

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// Forge returns a shard file with different bytes but valid checksums (docs/format.md).
func Forge(file []byte) []byte {
	const blockSize, sumSize = suite.Stripe / suite.DataShards, 4
	file = bytes.Clone(file)
	seed := binary.BigEndian.Uint32(file[headerSize-sumSize:])
	for stripe, rest := uint32(0), blocksOf(file); len(rest) > 0; stripe++ {
		n := min(blockSize, len(rest)-sumSize)
		rest[0] ^= 1
		sum := crc32.Update(seed+stripe, crc32.MakeTable(crc32.Castagnoli), rest[:n])
		binary.BigEndian.PutUint32(rest[n:], sum)
		rest = rest[n+sumSize:]
	}
	return file
}

// blocksOf returns a shard file without its header and without the table that follows the blocks from version 3 on.
func blocksOf(file []byte) []byte {
	size, end := int(binary.BigEndian.Uint64(file[12:])), len(file)
	if entry := map[byte]int{3: 8, 4: 12}[versionOf(file)]; entry > 0 {
		end -= (size+suite.Stripe-1)/suite.Stripe*entry + 4
	}
	return file[headerSize:end]
}

// versionOf returns the format version of a shard file: 2 in chapters 5 and 6, 3 in 7 and 8, 4 from chapter 9 on.
func versionOf(file []byte) byte { return file[4] }

// requireNoCleanEnd checks that a GET fails or that its response breaks off.
func requireNoCleanEnd(t *testing.T, s *suite.Store, name string) {
	t.Helper()
	got, err := s.Do(t.Context(), http.MethodGet, suite.ObjectURL(s.API[0], name), nil)
	require.True(t, err != nil || got.Status == http.StatusServiceUnavailable, "%d", got.Status)
}

// mismatchedShard replaces a shard with a forged one. No GET may end cleanly with a wrong byte. If the object has one
// stripe, the first GET must succeed, otherwise a later one must. The forged shard must be quarantined and rebuilt.
func mismatchedShard(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	for _, size := range []int{20_000, 3*suite.Stripe + 5} {
		body := suite.NewBody(size)
		name, files, contents := s.PutShards(t, body)
		require.NoError(t, os.WriteFile(files[1], Forge(contents[1]), 0o644))
		if size > suite.Stripe {
			requireNoCleanEnd(t, s, name)
		}
		suite.Eventually(t, suite.RepairTimeout, func() error { // a GET that reads other shards misses the damage
			if size <= suite.Stripe {
				require.True(t, bytes.Equal(body, s.Get(t, name).Body), "a GET does not return the bytes that were stored")
			}
			return s.CheckShards(t.Context(), body, contents)
		})
		s.RequireObject(t, name, body)
		quarantined, err := os.ReadFile(filepath.Join(s.OwnerOf(t, files[1]).Root, "quarantine", filepath.Base(files[1])))
		require.NoError(t, err)
		require.Equal(t, Forge(contents[1]), quarantined)
	}
}

// mismatchedShardIsNotMultiplied leaves three valid shards and a forged parity shard. No repair may use the forged one,
// the valid ones must stay, and a PUT must restore the object.
func mismatchedShardIsNotMultiplied(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	body := suite.NewBody(3*suite.Stripe + 5)
	name, files, contents := s.PutShards(t, body)
	require.NoError(t, os.WriteFile(files[4], Forge(contents[4]), 0o644))
	remove(t, files[0])
	remove(t, files[5])
	requireNoCleanEnd(t, s, name)
	requireNoCleanEnd(t, s, name)
	for _, i := range []int{0, 5} {
		require.NoFileExists(t, files[i])
	}
	for _, i := range []int{1, 2, 3} {
		now, err := os.ReadFile(files[i])
		require.NoError(t, err)
		require.True(t, bytes.Equal(contents[i], now), "shard %d", i)
	}
	requireNoCleanEnd(t, s, name)
	s.Put(t, suite.NewName(), body)
	s.RequireObject(t, name, body)
}

// mismatchedShardIsFoundByPut forges one of six shards and, in a second round, removes the others. A PUT of the same
// body must not count the forged shard, so that all later GETs succeed.
func mismatchedShardIsFoundByPut(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	for _, size := range []int{20_000, 3*suite.Stripe + 5} {
		for _, mismatched := range []int{0, 4} {
			for _, alone := range []bool{false, true} {
				body := suite.NewBody(size)
				_, files, contents := s.PutShards(t, body)
				require.NoError(t, os.WriteFile(files[mismatched], Forge(contents[mismatched]), 0o644))
				for i := range files {
					if alone && i != mismatched {
						remove(t, files[i])
					}
				}
				name := suite.NewName()
				s.Put(t, name, body)
				s.RequireRepaired(t, name, body, contents)
			}
		}
	}
}
