package shardfile

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFilesOfChapters in package watch verifies real files. The files here have right checksums and wrong numbers,
// which no damage to a real file produces.

// withChecksum appends the checksum to a part of a file.
func withChecksum(part []byte, seed uint32) []byte {
	return binary.BigEndian.AppendUint32(part, crc32.Update(seed, crc32.MakeTable(crc32.Castagnoli), part))
}

// headerOf returns the header of shard 0 of a blob whose hash is all zeros.
func headerOf(format Format, blobSize uint64) []byte {
	stored := []byte{'g', 'o', 'r', 's', byte(format), 0, dataShards, parityShards}
	stored = binary.BigEndian.AppendUint32(stored, blockSize)
	stored = binary.BigEndian.AppendUint64(stored, blobSize)
	return withChecksum(append(stored, make([]byte, 32)...), 0)
}

func verify(file []byte, format Format) error {
	return Verify(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))), strings.Repeat("0", 64)+".0", format)
}

func TestAnotherFormat(t *testing.T) {
	empty := headerOf(Plain, 0)
	require.NoError(t, verify(empty, Plain))
	require.ErrorIs(t, verify(empty, Compressed), ErrFormat)
}

// TestHugeBlobSize checks that a header cannot make Verify allocate a table that the file does not have.
func TestHugeBlobSize(t *testing.T) {
	for _, format := range []Format{Plain, Compressed, Strong} {
		for _, size := range []uint64{1 << 50, math.MaxInt64, math.MaxUint64} {
			require.ErrorIs(t, verify(headerOf(format, size), format), ErrCorrupt)
		}
	}
}

// TestImpossibleTable checks the length of a stripe of 16 bytes. The file has a block of 4 bytes.
func TestImpossibleTable(t *testing.T) {
	for entry, want := range map[uint32]error{
		16 | rawBit: nil,
		13:          nil,
		14:          ErrCorrupt, // it saves only an eighth
		15 | rawBit: ErrCorrupt,
		0:           ErrCorrupt,
		rawBit - 1:  ErrCorrupt,
	} {
		file := headerOf(Compressed, 16)
		seed := binary.BigEndian.Uint32(file[headerSize-checksumSize:])
		table := binary.BigEndian.AppendUint64(nil, uint64(entry)<<32)
		file = append(file, withChecksum(make([]byte, 4), seed)...)
		file = append(file, withChecksum(table, seed+1)...)

		require.ErrorIs(t, verify(file, Compressed), want, "entry %#x", entry)
	}
}
