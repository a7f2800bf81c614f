package rs

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"math"
	"reflect"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/zeebo/xxh3"
)

// referenceFiles writes the shard files as the package documentation specifies them. It is slow,
// and shares no code or constants with the package, except XXH3 and compress, which makes a zstd
// frame.
func referenceFiles(content []byte, compress func([]byte) []byte) [6][]byte {
	const stripeSize = 524288
	blobHash := sha256.Sum256(content)

	var files [6][]byte
	var headerChecksums [6]uint32
	for shard := range files {
		header := []byte("gors")
		header = append(header, 4, byte(shard), 4, 2) // version, shard, data and parity shards
		header = binary.BigEndian.AppendUint32(header, stripeSize/4)
		header = binary.BigEndian.AppendUint64(header, uint64(len(content)))
		header = append(header, blobHash[:]...)

		headerChecksums[shard] = slowCRC(0, header)
		files[shard] = binary.BigEndian.AppendUint32(header, headerChecksums[shard])
	}

	var table []byte
	var number uint32
	for data := range slices.Chunk(content, stripeSize) {
		rawFlag := uint32(0x80000000)
		if frame := compress(data); len(frame)*8 < len(data)*7 {
			data = frame
			rawFlag = 0
		}
		table = binary.BigEndian.AppendUint32(table, uint32(len(data))|rawFlag)
		seed := binary.BigEndian.Uint64(blobHash[:8]) ^ uint64(number)
		table = binary.BigEndian.AppendUint64(table, xxh3.HashSeed(data, seed))

		for shard, block := range referenceBlocks(data) {
			sum := slowCRC(headerChecksums[shard]+number, block)
			files[shard] = append(files[shard], block...)
			files[shard] = binary.BigEndian.AppendUint32(files[shard], sum)
		}
		number++
	}

	for shard := range files {
		sum := slowCRC(headerChecksums[shard]+number, table)
		files[shard] = append(files[shard], table...)
		files[shard] = binary.BigEndian.AppendUint32(files[shard], sum)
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
	length = max(length, min(len(data), 4096))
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
	coder := newCoder(t)
	compress := func(data []byte) []byte { return coder.compressor.EncodeAll(data, nil) }

	for _, content := range blobs() {
		blob := blobOf(content)
		want := referenceFiles(content, compress)

		for shard, file := range encodeWith(t, coder, content) {
			require.True(t, bytes.Equal(want[shard], file),
				"shard %d of an object of %d bytes differs from the format in doc.go, first at byte %d of %d",
				shard, len(content), firstDifference(want[shard], file), len(file))
			require.LessOrEqual(t, int64(len(file)), blob.MaxShardSize())

			table := tableOf(blob, want)
			require.EqualValues(t, len(file), table.ShardSize())
			require.True(t, table.Complete())
		}
	}
}

// TestEncoderIsTheSame checks that the encoder still produces the same bytes as in release 1.0.
// A new version of the library or another level may change them. Stored blobs stay
// readable. But if a blob is PUT again while fewer than four of its shards can be found, it gets
// shards in a second encoding, and no reader can combine the two.
func TestEncoderIsTheSame(t *testing.T) {
	sum := sha256.New()
	for _, file := range encode(t, mixed(3*StripeSize+1000)) {
		sum.Write(file)
	}
	require.Equal(t, "1d5fe8f5dfa2b5f36298fdb9ccb29b6d078adcb7a4bb73c6b454f95560e5a7d6", hex.EncodeToString(sum.Sum(nil)),
		"the shards of a known object are not the same bytes as before")
}

// TestEncoderForgets checks that the output does not depend on what else the encoder compresses,
// before or at the same time.
func TestEncoderForgets(t *testing.T) {
	c, content := newCoder(t), mixed(2*StripeSize+100)
	want := encodeWith(t, c, content)
	var encoding sync.WaitGroup
	for n := range 8 {
		encoding.Go(func() {
			encodeWith(t, c, text(StripeSize+n))
			if got := encodeWith(t, c, content); !reflect.DeepEqual(want, got) {
				t.Error("the shards differ if several goroutines use one coder")
			}
		})
	}
	encoding.Wait()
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
		{field: "version", offset: 4, value: 2},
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
			require.ErrorContains(t, err, "version 4: another version, 2")
		}
	}
}

// fixChecksum makes the checksum of a header match its other bytes.
func fixChecksum(header []byte) {
	sum := slowCRC(0, header[:checksumOffset])
	binary.BigEndian.PutUint32(header[checksumOffset:], sum)
}

// TestParseTableRefusesEveryOtherByte checks that a table is rejected if any byte has changed, or
// if it belongs to another shard.
func TestParseTableRefusesEveryOtherByte(t *testing.T) {
	content := mixed(2*StripeSize + 5)
	blob := blobOf(content)
	stored := tableOf(blob, encode(t, content)).Trailer(3)
	for at := range stored {
		for flip := 1; flip < 256; flip++ {
			b := bytes.Clone(stored)
			b[at] ^= byte(flip)
			_, err := ParseTable(blob, 3, b)
			require.ErrorIs(t, err, ErrCorrupt, "byte %d", at)
		}
	}
	for n := range stored {
		_, err := ParseTable(blob, 3, stored[:n])
		require.ErrorIs(t, err, ErrCorrupt, "%d bytes", n)
	}
	for _, other := range []int{0, 1, 2, 4, 5} {
		_, err := ParseTable(blob, other, stored)
		require.ErrorIs(t, err, ErrCorrupt, "shard %d", other)
	}
}

// TestParseEntriesRefusesImpossibleLengths parses lengths that no encoder writes. Some of them
// would need more memory than a stripe has.
func TestParseEntriesRefusesImpossibleLengths(t *testing.T) {
	blob := NewBlob(StripeSize+100, [32]byte{})
	entries := func(first, second uint32) (b []byte) {
		for _, length := range []uint32{first, second} {
			b = binary.BigEndian.AppendUint32(b, length)
			b = binary.BigEndian.AppendUint64(b, 0)
		}
		return b
	}
	const raw = 1 << 31
	for _, right := range [][2]uint32{{raw | StripeSize, raw | 100}, {1, 87}, {StripeSize*7/8 - 1, 1}} {
		table, err := ParseEntries(blob, entries(right[0], right[1]))
		require.NoError(t, err)
		require.Equal(t, entries(right[0], right[1]), table.Bytes())
	}
	for _, wrong := range [][2]uint32{{0, 1}, {raw, 1}, {StripeSize * 7 / 8, 1}, {raw | 100, raw | 100}, {1, 88},
		{1, raw | 99}, {1<<31 - 1, 1}} {
		_, err := ParseEntries(blob, entries(wrong[0], wrong[1]))
		require.ErrorIs(t, err, ErrCorrupt, wrong)
	}
	_, err := ParseEntries(blob, append(entries(1, 1), entries(1, 1)...))
	require.ErrorIs(t, err, ErrCorrupt)
	_, err = ParseEntries(blob, entries(1, 1)[:13])
	require.ErrorIs(t, err, ErrCorrupt)
}

// TestBomb checks that a frame is rejected if it decompresses to more or fewer bytes than its
// stripe has, although all checksums are valid.
func TestBomb(t *testing.T) {
	c := newCoder(t)
	for _, size := range []int{StripeSize + 1, 64 << 20, StripeSize - 1} {
		content := text(StripeSize)
		b := blobOf(content)
		s, packed := dirtyStripe(b), c.compressor.EncodeAll(make([]byte, size), nil)
		s.Reset(0)
		s.divideIntoBlocks(entry{length: len(packed)})
		copy(s.encoded(), packed)
		require.NoError(t, c.EncodeParity(s))
		for i := range Shards {
			require.NoError(t, s.Verify(i))
		}
		require.ErrorIs(t, c.ReconstructData(s), ErrUndecodable,
			"a frame of %d bytes is not refused with ErrUndecodable for a stripe of %d", size, StripeSize)
	}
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
		require.GreaterOrEqual(t, blob.MaxShardSize(), int64(HeaderSize))
	})
}

// TestStripeHasItsChecksum decodes intact blocks that are not those of the table, as after two
// encodings were mixed.
func TestStripeHasItsChecksum(t *testing.T) {
	c, content := newCoder(t), random(1000)
	s := dirtyStripe(blobOf(content))
	s.Reset(0)
	copy(s.Data(), content)
	require.NoError(t, c.Encode(s))
	require.NoError(t, c.unpack(s))
	s.entry.sum++
	require.ErrorIs(t, c.unpack(s), ErrUndecodable, "a stripe with the wrong checksum is not refused with ErrUndecodable")
}

// TestSmallGainIsIgnored encodes a stripe that shrinks by less than an eighth. ParseTable would
// refuse its entry.
func TestSmallGainIsIgnored(t *testing.T) {
	content := append(random(9000), make([]byte, 1000)...)
	s := dirtyStripe(blobOf(content))
	s.Reset(0)
	copy(s.Data(), content)
	require.NoError(t, newCoder(t).Encode(s))
	require.True(t, s.entry.raw, "a stripe is compressed, although that saves less than an eighth")
}

// TestSampleDecides has a stripe of zeros, except for the four places that the coder looks at.
func TestSampleDecides(t *testing.T) {
	content, noise := make([]byte, StripeSize), random(16<<10)
	for i := range 4 {
		copy(content[i*StripeSize/4:], noise[i*4<<10:][:4<<10])
	}
	s := dirtyStripe(blobOf(content))
	s.Reset(0)
	copy(s.Data(), content)
	require.NoError(t, newCoder(t).Encode(s))
	require.True(t, s.entry.raw, "a stripe is compressed, although its sample does not shrink")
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
