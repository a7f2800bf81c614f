package encoding

import (
	"encoding/binary"
	"hash/crc32"
	"os"
	"slices"
	"testing"

	"github.com/klauspost/reedsolomon"
	"github.com/stretchr/testify/require"
	"github.com/zeebo/xxh3"

	"gostore/common/hash"
	"gostore/tests/suite"
)

// Uncompressed returns shard files of an object in which no stripe is compressed, in the format of the chapter.
func Uncompressed(t *testing.T, s *suite.Store, object []byte) [suite.Shards][]byte {
	return handmade(t, s, object, func(stripe []byte) ([]byte, uint32) { return stripe, 1<<31 | uint32(len(stripe)) })
}

// withFrames returns shard files of an object in which every stripe is stored as a compressed one.
func withFrames(t *testing.T, s *suite.Store, object []byte, compress func([]byte) []byte) [suite.Shards][]byte {
	return handmade(t, s, object, func(stripe []byte) ([]byte, uint32) {
		frame := compress(stripe)
		return frame, uint32(len(frame))
	})
}

// tableSize returns how many bytes the table and its checksum take at the end of a shard file.
func tableSize(s *suite.Store, object []byte) int {
	entrySize := 8
	if s.Chapter() >= 9 {
		entrySize = 12
	}

	stripes := (len(object) + suite.Stripe - 1) / suite.Stripe
	return stripes*entrySize + crc32.Size
}

// handmade returns the shard files of an object in the format that package rs documents. The caller encodes the
// stripes. The highest bit of a length means that the stripe is not compressed.
func handmade(t *testing.T, s *suite.Store, object []byte,
	encode func(stripe []byte) (encoded []byte, length uint32)) (files [suite.Shards][]byte) {
	code, err := reedsolomon.New(suite.DataShards, suite.Shards-suite.DataShards)
	require.NoError(t, err)
	sum, version := hash.Of(object), byte(3)
	if s.Chapter() >= 9 {
		version = 4
	}
	var seeds [suite.Shards]uint32
	for i := range files {
		header := append([]byte{'g', 'o', 'r', 's', version, byte(i), 4, 2, 0, 2, 0, 0},
			binary.BigEndian.AppendUint64(nil, uint64(len(object)))...)
		header = append(header, sum[:]...)
		seeds[i] = checksum(0, header)
		files[i] = binary.BigEndian.AppendUint32(header, seeds[i])
	}
	var table []byte
	number := uint32(0)
	for stripe := range slices.Chunk(object, suite.Stripe) {
		encoded, length := encode(stripe)
		table = binary.BigEndian.AppendUint32(table, length)
		blockLen := (len(encoded) + 3) / 4
		if version == 3 {
			table = binary.BigEndian.AppendUint32(table, checksum(0, encoded))
		} else {
			seed := binary.BigEndian.Uint64(sum[:8]) ^ uint64(number)
			table = binary.BigEndian.AppendUint64(table, xxh3.HashSeed(encoded, seed))
			blockLen = max(blockLen, min(len(encoded), 4<<10))
		}
		padded := append(slices.Clone(encoded), make([]byte, suite.Shards*blockLen-len(encoded))...)
		blocks := slices.Collect(slices.Chunk(padded, blockLen))
		require.NoError(t, code.Encode(blocks))
		for i, block := range blocks {
			files[i] = binary.BigEndian.AppendUint32(append(files[i], block...), checksum(seeds[i]+number, block))
		}
		number++
	}
	for i := range files {
		files[i] = binary.BigEndian.AppendUint32(append(files[i], table...), checksum(seeds[i]+number, table))
	}
	return files
}

func checksum(before uint32, b []byte) uint32 {
	return crc32.Update(before, crc32.MakeTable(crc32.Castagnoli), b)
}

// Write replaces the files of some shards.
func Write(t *testing.T, files [suite.Shards]string, contents [suite.Shards][]byte, shards ...int) {
	t.Helper()
	for _, i := range shards {
		require.NoError(t, os.WriteFile(files[i], contents[i], 0o644))
	}
}
