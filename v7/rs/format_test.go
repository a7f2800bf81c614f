package rs

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"math"
	"reflect"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// reference writes the shard files as the package documentation specifies them. It is slow, and shares no code with
// the package except compress, which makes a zstd frame.
func reference(content []byte, compress func(b []byte) []byte) (files [Shards][]byte) {
	hash, size := sha256.Sum256(content), len(content)
	weights := [6][4]byte{{1, 0, 0, 0}, {0, 1, 0, 0}, {0, 0, 1, 0}, {0, 0, 0, 1}, {0x1b, 0x1c, 0x12, 0x14},
		{0x1c, 0x1b, 0x14, 0x12}}
	var seeds [6]uint32
	for i := range files {
		head := append([]byte{'g', 'o', 'r', 's', 3, byte(i), 4, 2, 0, 2, 0, 0},
			binary.BigEndian.AppendUint64(nil, uint64(size))...)
		head = append(head, hash[:]...)
		seeds[i] = slowCRC(0, head)
		files[i] = binary.BigEndian.AppendUint32(head, seeds[i])
	}
	var table []byte
	stripe := uint32(0)
	for ; len(content) > 0; stripe++ {
		n := min(len(content), 524288)
		data, flag := compress(content[:n]), uint32(0)
		if len(data)*8 >= n*7 {
			data, flag = bytes.Clone(content[:n]), 0x80000000
		}
		content = content[n:]
		table = binary.BigEndian.AppendUint32(table, uint32(len(data))|flag)
		table = binary.BigEndian.AppendUint32(table, slowCRC(0, data))
		length := (len(data) + 3) / 4
		data = append(data, make([]byte, 4*length-len(data))...)
		for i := range files {
			block := make([]byte, length)
			for d, weight := range weights[i] {
				addMultiple(block, weight, data[d*length:])
			}
			files[i] = append(files[i], block...)
			files[i] = binary.BigEndian.AppendUint32(files[i], slowCRC(seeds[i]+stripe, block))
		}
	}
	for i := range files {
		files[i] = append(files[i], table...)
		files[i] = binary.BigEndian.AppendUint32(files[i], slowCRC(seeds[i]+stripe, table))
	}
	return files
}

// addMultiple adds weight times data to block, byte by byte.
func addMultiple(block []byte, weight byte, data []byte) {
	if weight == 0 {
		return
	}
	var products [256]byte
	for x := range products {
		products[x] = slowMultiply(weight, byte(x))
	}
	for k := range block {
		block[k] ^= products[data[k]]
	}
}

func slowMultiply(a, b byte) (product byte) {
	for x := uint(a); b > 0; b >>= 1 {
		if b&1 == 1 {
			product ^= byte(x)
		}
		if x <<= 1; x > 255 {
			x ^= 0x11d
		}
	}
	return product
}

func slowCRC(crc uint32, b []byte) uint32 {
	crc = ^crc
	for _, x := range b {
		crc ^= uint32(x)
		for range 8 {
			crc = crc>>1 ^ crc&1*0x82f63b78
		}
	}
	return ^crc
}

// TestFilesAreAsTheDocSays compares the shard files with those of a second encoder, written from doc.go.
func TestFilesAreAsTheDocSays(t *testing.T) {
	c := newCoder(t)
	compress := func(b []byte) []byte { return c.compress.EncodeAll(b, nil) }
	for _, content := range blobs() {
		want := reference(content, compress)
		for i, file := range encodeWith(t, c, content) {
			require.True(t, bytes.Equal(want[i], file),
				"shard %d of an object of %d bytes differs from the format in doc.go, first at byte %d of %d",
				i, len(content), firstDifference(want[i], file), len(file))
			require.LessOrEqual(t, int64(len(file)), NewLayout(int64(len(content))).MaxShardSize())
			table := tableOf(blobOf(content), want)
			require.EqualValues(t, len(file), table.ShardSize())
			require.True(t, table.Complete())
		}
	}
}

// TestEncoderIsTheSame checks that the encoder still produces the same bytes as when this chapter was written. A new
// version of the library or another level may change them. Stored blobs stay readable. But if a blob is PUT
// again while fewer than four of its shards can be found, it gets shards in a second encoding, and no reader can
// combine the two.
func TestEncoderIsTheSame(t *testing.T) {
	sum := sha256.New()
	for _, file := range encode(t, mixed(3*StripeSize+1000)) {
		sum.Write(file)
	}
	require.Equal(t, "d09224d8f018cc3c686c066c26586357d09a2ae1a9ef3b49b8fbad0f065164b0", hex.EncodeToString(sum.Sum(nil)),
		"the shards of a known object are not the same bytes as before")
}

// TestEncoderForgets checks that the output does not depend on what else the encoder compresses, before or at the
// same time.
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

func TestParseHeader(t *testing.T) {
	for _, size := range []int64{0, 1, StripeSize, math.MaxInt64} {
		b := NewBlob(size, sha256.Sum256(random(9)))
		for i := range Shards {
			back, shard, err := ParseHeader(b.Header(i))
			require.NoError(t, err)
			require.Equal(t, i, shard)
			require.Equal(t, b, back)
			require.Equal(t, b.Hash(), back.Hash())
		}
	}
}

func TestParseHeaderRefusesEveryOtherByte(t *testing.T) {
	header := NewBlob(13, sha256.Sum256([]byte("hello, world\n"))).Header(3)
	for at := range header {
		for flip := 1; flip < 256; flip++ {
			b := bytes.Clone(header)
			b[at] ^= byte(flip)
			_, _, err := ParseHeader(b)
			require.ErrorIs(t, err, ErrHeader, "byte %d", at)
		}
	}
	for n := range header {
		_, _, err := ParseHeader(header[:n])
		require.ErrorIs(t, err, ErrHeader, "%d bytes", n)
	}
	_, _, err := ParseHeader(append(header, 0))
	require.ErrorIs(t, err, ErrHeader)
}

// TestParseHeaderRefusesImpossibleFields checks that a header with an impossible value is rejected although its
// checksum is valid.
func TestParseHeaderRefusesImpossibleFields(t *testing.T) {
	for at, value := range map[int]byte{0: 'G', 4: 2, 5: 6, 6: 5, 7: 3, 9: 1, 12: 0x80} {
		b := NewBlob(13, sha256.Sum256(nil)).Header(0)
		b[at] = value
		binary.BigEndian.PutUint32(b[52:], slowCRC(0, b[:52]))
		_, _, err := ParseHeader(b)
		require.ErrorIs(t, err, ErrHeader, "byte %d", at)
		if at == 4 {
			require.ErrorIs(t, err, ErrVersion)
			require.ErrorContains(t, err, "version 3: another version, 2")
		}
	}
}

// TestParseTableRefusesEveryOtherByte checks that a table is rejected if any byte has changed, or if it belongs to
// another shard.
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

// TestParseEntriesRefusesImpossibleLengths parses lengths that no encoder writes. Some of them would need more
// memory than a stripe has.
func TestParseEntriesRefusesImpossibleLengths(t *testing.T) {
	blob := NewBlob(StripeSize+100, [32]byte{})
	entries := func(first, second uint32) (b []byte) {
		for _, length := range []uint32{first, second} {
			b = binary.BigEndian.AppendUint32(b, length)
			b = binary.BigEndian.AppendUint32(b, 0)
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
	_, err = ParseEntries(blob, entries(1, 1)[:9])
	require.ErrorIs(t, err, ErrCorrupt)
}

// TestBomb checks that a frame is rejected if it decompresses to more or fewer bytes than its stripe has, although
// all checksums are valid.
func TestBomb(t *testing.T) {
	c := newCoder(t)
	for _, size := range []int{StripeSize + 1, 64 << 20, StripeSize - 1} {
		content := text(StripeSize)
		b := blobOf(content)
		s, packed := dirty(b), c.compress.EncodeAll(make([]byte, size), nil)
		s.Reset(0)
		s.divide(entry{length: len(packed), sum: checksum(0, packed)})
		copy(s.encoded(), packed)
		require.NoError(t, c.EncodeParity(s))
		for i := range Shards {
			require.NoError(t, s.Verify(i))
		}
		require.ErrorIs(t, c.ReconstructData(s), ErrUndecodable,
			"a frame of %d bytes is not refused with ErrUndecodable for a stripe of %d", size, StripeSize)
	}
}

func FuzzParseHeader(f *testing.F) {
	f.Add(NewBlob(13, sha256.Sum256(nil)).Header(5), true)
	f.Add([]byte("gors"), false)
	f.Fuzz(func(t *testing.T, b []byte, seal bool) {
		if seal && len(b) == HeaderSize {
			binary.BigEndian.PutUint32(b[52:], slowCRC(0, b[:52]))
		}
		blob, shard, err := ParseHeader(b)
		if err != nil {
			require.ErrorIs(t, err, ErrHeader)
			return
		}
		require.Equal(t, b, blob.Header(shard))
		require.GreaterOrEqual(t, blob.Size(), int64(0))
		require.GreaterOrEqual(t, blob.MaxShardSize(), int64(HeaderSize))
	})
}

// TestStripeHasItsChecksum decodes intact blocks that are not those of the table, as after two encodings were mixed.
func TestStripeHasItsChecksum(t *testing.T) {
	c, content := newCoder(t), random(1000)
	s := dirty(blobOf(content))
	s.Reset(0)
	copy(s.Data(), content)
	require.NoError(t, c.Encode(s))
	require.NoError(t, c.unpack(s))
	s.entry.sum++
	require.ErrorIs(t, c.unpack(s), ErrUndecodable, "a stripe with the wrong checksum is not refused with ErrUndecodable")
}

// TestSmallGainIsIgnored encodes a stripe that shrinks by less than an eighth. ParseTable would refuse its entry.
func TestSmallGainIsIgnored(t *testing.T) {
	content := append(random(9000), make([]byte, 1000)...)
	s := dirty(blobOf(content))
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
	s := dirty(blobOf(content))
	s.Reset(0)
	copy(s.Data(), content)
	require.NoError(t, newCoder(t).Encode(s))
	require.True(t, s.entry.raw, "a stripe is compressed, although its sample does not shrink")
}

func firstDifference(a, b []byte) (at int) {
	for at < min(len(a), len(b)) && a[at] == b[at] {
		at++
	}
	return at
}
