package rs

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// referenceFiles writes the shard files as the package documentation specifies them. It is slow,
// and shares no code or constants with the package.
func referenceFiles(content []byte) [6][]byte {
	const stripeSize = 524288
	blobHash := sha256.Sum256(content)

	var files [6][]byte
	var headerChecksums [6]uint32
	for shard := range files {
		header := []byte("gors")
		header = append(header, 2, byte(shard), 4, 2) // version, shard, data and parity shards
		header = binary.BigEndian.AppendUint32(header, stripeSize/4)
		header = binary.BigEndian.AppendUint64(header, uint64(len(content)))
		header = append(header, blobHash[:]...)

		headerChecksums[shard] = slowCRC(0, header)
		files[shard] = binary.BigEndian.AppendUint32(header, headerChecksums[shard])
	}

	var number uint32
	for data := range slices.Chunk(content, stripeSize) {
		for shard, block := range referenceBlocks(data) {
			sum := slowCRC(headerChecksums[shard]+number, block)
			files[shard] = append(files[shard], block...)
			files[shard] = binary.BigEndian.AppendUint32(files[shard], sum)
		}
		number++
	}
	return files
}

// referenceBlocks returns the six blocks of a stripe. Each is a weighted sum of the four quarters
// of the padded data.
func referenceBlocks(data []byte) [6][]byte {
	weights := [6][4]byte{
		{1, 0, 0, 0},
		{0, 1, 0, 0},
		{0, 0, 1, 0},
		{0, 0, 0, 1},
		{0x1b, 0x1c, 0x12, 0x14},
		{0x1c, 0x1b, 0x14, 0x12},
	}

	length := (len(data) + 3) / 4
	padded := make([]byte, 4*length)
	copy(padded, data)

	var blocks [6][]byte
	for shard := range blocks {
		blocks[shard] = make([]byte, length)
		for quarter, weight := range weights[shard] {
			addMultiple(blocks[shard], weight, padded[quarter*length:])
		}
	}
	return blocks
}

// addMultiple adds weight times data to block, byte by byte. In GF(2^8), addition is XOR.
func addMultiple(block []byte, weight byte, data []byte) {
	if weight == 0 {
		return
	}

	var products [256]byte
	for factor := range products {
		products[factor] = slowMultiply(weight, byte(factor))
	}

	for i := range block {
		block[i] ^= products[data[i]]
	}
}

// slowMultiply multiplies in GF(2^8), one bit of b at a time.
func slowMultiply(a, b byte) byte {
	const polynomial = 0x11d

	var product byte
	shifted := uint(a)
	for ; b > 0; b >>= 1 {
		if b&1 == 1 {
			product ^= byte(shifted)
		}

		shifted <<= 1
		if shifted > 255 {
			shifted ^= polynomial
		}
	}
	return product
}

// slowCRC computes a CRC-32C with the start value seed, one bit at a time.
func slowCRC(seed uint32, data []byte) uint32 {
	const polynomial = 0x82f63b78

	crc := ^seed
	for _, b := range data {
		crc ^= uint32(b)
		for range 8 {
			lowestBit := crc & 1
			crc >>= 1
			if lowestBit == 1 {
				crc ^= polynomial
			}
		}
	}
	return ^crc
}

// TestFilesAreAsTheDocSays compares the shard files with those of a second encoder, written from
// doc.go.
func TestFilesAreAsTheDocSays(t *testing.T) {
	for _, size := range sizes() {
		content := random(size)
		blob := blobOf(content)
		want := referenceFiles(content)

		for shard, file := range encode(t, content) {
			require.True(t, bytes.Equal(want[shard], file),
				"shard %d of an object of %d bytes differs from the format in doc.go, first at byte %d of %d",
				shard, len(content), firstDifference(want[shard], file), len(file))
			require.EqualValues(t, len(file), blob.ShardSize())
		}
	}
}

// TestParseHeader checks that ParseHeader returns the blob and the shard that a header was made of.
func TestParseHeader(t *testing.T) {
	for _, size := range []int64{0, 1, StripeSize, math.MaxInt64} {
		blob := NewBlob(size, sha256.Sum256(random(9)))
		for shard := range Shards {
			gotBlob, gotShard, err := ParseHeader(blob.Header(shard))
			require.NoError(t, err)
			require.Equal(t, shard, gotShard)
			require.Equal(t, blob, gotBlob)
			require.Equal(t, blob.Hash(), gotBlob.Hash())
		}
	}
}

// TestParseHeaderRefusesEveryOtherByte checks that a header is rejected if any byte has changed, or
// if its length is wrong.
func TestParseHeaderRefusesEveryOtherByte(t *testing.T) {
	header := blobOf([]byte("hello, world\n")).Header(3)

	for offset := range header {
		for flippedBits := 1; flippedBits < 256; flippedBits++ {
			damaged := bytes.Clone(header)
			damaged[offset] ^= byte(flippedBits)

			_, _, err := ParseHeader(damaged)
			require.ErrorIs(t, err, ErrHeader, "a change of byte %d is not rejected", offset)
		}
	}

	for length := range len(header) {
		_, _, err := ParseHeader(header[:length])
		require.ErrorIs(t, err, ErrHeader, "a header of only %d bytes is not rejected", length)
	}

	_, _, err := ParseHeader(append(header, 0))
	require.ErrorIs(t, err, ErrHeader, "a header with an extra byte is not rejected")
}

// TestParseHeaderRefusesImpossibleFields checks that a header with an impossible value is rejected
// although its checksum is valid.
func TestParseHeaderRefusesImpossibleFields(t *testing.T) {
	tests := []struct {
		field  string
		offset int
		value  byte
	}{
		{field: "file type", offset: 0, value: 'G'},
		{field: "version", offset: 4, value: 1},
		{field: "shard", offset: 5, value: 6},
		{field: "number of data shards", offset: 6, value: 5},
		{field: "number of parity shards", offset: 7, value: 3},
		{field: "block size", offset: 9, value: 1},
		{field: "blob size", offset: 12, value: 0x80},
	}
	for _, test := range tests {
		header := NewBlob(13, sha256.Sum256(nil)).Header(0)
		header[test.offset] = test.value
		fixChecksum(header)

		_, _, err := ParseHeader(header)
		require.ErrorIs(t, err, ErrHeader, "an impossible %s is not rejected", test.field)
		if test.field == "version" {
			require.ErrorIs(t, err, ErrVersion)
			require.ErrorContains(t, err, "version 2: another version, 1")
		}
	}
}

// fixChecksum makes the checksum of a header match its other bytes.
func fixChecksum(header []byte) {
	sum := slowCRC(0, header[:checksumOffset])
	binary.BigEndian.PutUint32(header[checksumOffset:], sum)
}

// FuzzParseHeader checks that ParseHeader accepts only what Header can return.
func FuzzParseHeader(f *testing.F) {
	f.Add(NewBlob(13, sha256.Sum256(nil)).Header(5), true)
	f.Add([]byte("gors"), false)

	f.Fuzz(func(t *testing.T, header []byte, validChecksum bool) {
		if validChecksum && len(header) == HeaderSize {
			fixChecksum(header)
		}

		blob, shard, err := ParseHeader(header)
		if err != nil {
			require.ErrorIs(t, err, ErrHeader)
			return
		}

		require.Equal(t, header, blob.Header(shard))
		require.GreaterOrEqual(t, blob.Size(), int64(0))
		require.GreaterOrEqual(t, blob.ShardSize(), int64(HeaderSize))
	})
}

// firstDifference returns the first offset at which a and b differ, or at which one of them ends.
func firstDifference(a, b []byte) int {
	length := min(len(a), len(b))
	for i := range length {
		if a[i] != b[i] {
			return i
		}
	}
	return length
}
