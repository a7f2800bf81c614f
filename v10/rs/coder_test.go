package rs

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// sizes returns blob sizes around the limits of blocks and stripes.
func sizes() []int {
	return []int{
		0, 1, 2, 3, 4, 5, 13,
		4095, 4096, 4097, 8192, 12_289, 16_384, 16_385, 100_000,
		StripeSize - 1, StripeSize, StripeSize + 1, 2*StripeSize + 77,
	}
}

// random returns random bytes. The same size always gives the same bytes.
func random(size int) []byte {
	seed := [32]byte{byte(size), byte(size >> 8), byte(size >> 16)}
	content := make([]byte, size)
	_, _ = rand.NewChaCha8(seed).Read(content) // never fails
	return content
}

// text returns bytes that compress to less than half.
func text(size int) []byte {
	words := strings.Fields("stripe block shard parity table header object zstd code frame hash range")
	source := rand.New(rand.NewPCG(uint64(size), 7))
	var b []byte
	for len(b) < size {
		b = append(append(b, words[source.IntN(len(words))]...), ' ')
	}
	return b[:size]
}

// mixed returns alternating stripes of text and random bytes.
func mixed(size int) (b []byte) {
	for n := 0; len(b) < size; n++ {
		length := min(size-len(b), StripeSize)
		b = append(b, [](func(int) []byte){text, random}[n%2](length)...)
	}
	return b
}

// blobs returns blobs of all sizes: compressible, incompressible, and mixed.
func blobs() (all [][]byte) {
	for _, size := range sizes() {
		all = append(all, random(size), text(size))
		if size > StripeSize { // the first stripe of mixed is text
			all = append(all, mixed(size))
		}
	}
	return all
}

func blobOf(content []byte) Blob { return NewBlob(int64(len(content)), sha256.Sum256(content)) }

func newCoder(t testing.TB) *Coder {
	coder, err := NewCoder()
	require.NoError(t, err)
	return coder
}

// dirtyStripe returns a stripe whose memory still has bytes of another blob.
func dirtyStripe(blob Blob) *Stripe {
	stripe := NewStripe(blob)
	copy(stripe.memory, bytes.Repeat([]byte{0xa5}, len(stripe.memory)))
	copy(stripe.compressedMemory(), bytes.Repeat([]byte{0x5a}, len(stripe.memory)))
	return stripe
}

// appendStripe appends the blocks and checksums of a stripe to the shard files.
func appendStripe(files *[Shards][]byte, stripe *Stripe) {
	for shard := range files {
		block, sum := stripe.Buffers(shard)
		files[shard] = append(files[shard], block...)
		files[shard] = append(files[shard], sum...)
	}
}

// encode returns the six shard files of content.
func encode(t testing.TB, content []byte) [Shards][]byte {
	return encodeWith(t, newCoder(t), content)
}

func encodeWith(t testing.TB, coder *Coder, content []byte) [Shards][]byte {
	blob := blobOf(content)

	var files [Shards][]byte
	for shard := range files {
		files[shard] = blob.Header(shard)
	}

	stripe := dirtyStripe(blob)
	table := NewTable(blob)
	for number := range blob.Stripes() {
		stripe.Reset(number)
		copy(stripe.Data(), content[number*StripeSize:])
		require.NoError(t, coder.Encode(stripe))
		table.Add(stripe)
		appendStripe(&files, stripe)
	}

	for shard := range files {
		files[shard] = append(files[shard], table.Trailer(shard)...)
	}
	return files
}

// tableOf returns the first valid table in the files.
func tableOf(b Blob, files [Shards][]byte) *Table {
	for i, file := range files {
		if t, err := ParseTable(b, i, file[max(int64(len(file))-b.TableSize(), 0):]); err == nil {
			return t
		}
	}
	return nil
}

// readBlock fills a shard's block and checksum from the start of stored, and verifies the block.
func readBlock(stripe *Stripe, shard int, stored []byte) error {
	block, sum := stripe.Buffers(shard)
	n := copy(block, stored)
	copy(sum, stored[n:])
	return stripe.Verify(shard)
}

// load reads the blocks of the stripe with this number from the files, and returns how many are
// intact. It skips files that are too short.
func load(stripe *Stripe, number int64, files [Shards][]byte) int {
	table := tableOf(stripe.blob, files)
	if table == nil {
		stripe.Reset(number)
		return 0
	}

	stripe.Expect(number, table)
	start := table.Offset(number)
	end := table.Offset(number + 1)

	numIntact := 0
	for shard, file := range files {
		if int64(len(file)) < end {
			continue
		}
		if err := readBlock(stripe, shard, file[start:end]); err == nil {
			numIntact++
		}
	}
	return numIntact
}

// decode returns the blob's bytes, up to the first stripe that cannot be read.
func decode(coder *Coder, stripe *Stripe, files [Shards][]byte) ([]byte, error) {
	var content []byte
	for number := range stripe.blob.Stripes() {
		load(stripe, number, files)
		if err := coder.ReconstructData(stripe); err != nil {
			return content, err
		}
		content = append(content, stripe.Data()...)
	}
	return content, nil
}

// without returns a copy of files in which the lost shards are nil.
func without(files [Shards][]byte, lost ...int) [Shards][]byte {
	for _, shard := range lost {
		files[shard] = nil
	}
	return files
}

// everySetOfShards returns all 64 sets of shards, from none to all six.
func everySetOfShards() [][]int {
	// Bit i of a set's index says whether the set has shard i.
	sets := make([][]int, 1<<Shards)
	for index := range sets {
		for shard := range Shards {
			if index&(1<<shard) != 0 {
				sets[index] = append(sets[index], shard)
			}
		}
	}
	return sets
}

// TestHalfReadBlockIsNotUsed checks that a block of padding no longer counts as intact once a read
// has overwritten part of it.
func TestHalfReadBlockIsNotUsed(t *testing.T) {
	c, content := newCoder(t), []byte("hello, world")
	s, files := dirtyStripe(blobOf(content)), encode(t, content)
	load(s, 0, without(files, 0, 1))
	block, _ := s.Buffers(1)
	block[0] ^= 1
	require.NoError(t, c.ReconstructData(s))
	require.Equal(t, content, s.Data())
}

// TestEverySetOfLostShards decodes blobs without every set of shards. Four shards must be enough,
// and three must not.
func TestEverySetOfLostShards(t *testing.T) {
	coder := newCoder(t)
	for _, content := range blobs() {
		size := len(content)
		files := encode(t, content)
		stripe := dirtyStripe(blobOf(content))

		for i, lost := range everySetOfShards() {
			// Large blobs are slow, so a quick test run gives them only every fifth set.
			isLarge := size >= StripeSize-1
			if isLarge && i%ci.Size(5, 1) != 0 {
				continue
			}

			missing := 0
			for _, shard := range lost {
				if !stripe.blob.IsPadding(shard) {
					missing++
				}
			}

			got, err := decode(coder, stripe, without(files, lost...))
			if missing > ParityShards && err != nil { // a compressed stripe may need fewer
				require.ErrorIs(t, err, ErrTooFewShards,
					"the error for fewer than four blocks does not wrap ErrTooFewShards")
				require.Empty(t, got)
				continue
			}

			require.NoError(t, err)
			require.True(t, bytes.Equal(content, got),
				"an object of %d bytes comes back wrong without the shards %v", size, lost)
		}
	}
}

// TestCorruptionInDifferentShards corrupts two blocks of every stripe, in different shards each
// time.
func TestCorruptionInDifferentShards(t *testing.T) {
	const pairsOfShards = 15
	content := mixed(pairsOfShards*StripeSize + 3)
	blob := blobOf(content)
	files := encode(t, content)
	stripe := dirtyStripe(blob)
	table := tableOf(blob, files)

	var number int64 // each pair gets the next stripe
	for first := range Shards {
		for second := range first {
			start := table.Offset(number)
			end := table.Offset(number + 1)
			for _, shard := range []int{first, second} {
				offset := start + rand.Int64N(end-start)
				files[shard][offset] ^= 1 << rand.IntN(8)
			}

			numIntact := load(stripe, number, files)
			require.Equal(t, DataShards, numIntact, "wrong number of intact blocks in stripe %d", number)
			number++
		}
	}

	got, err := decode(newCoder(t), stripe, files)
	require.NoError(t, err)
	require.True(t, bytes.Equal(content, got), "the bytes are wrong, although each stripe has four intact blocks")
}

// cloneFiles returns a copy of files that shares no memory with them.
func cloneFiles(files [Shards][]byte) [Shards][]byte {
	for shard := range files {
		files[shard] = bytes.Clone(files[shard])
	}
	return files
}

// TestEveryByteOfEveryTwoShards damages one byte in each of two shards of a small blob, in every
// combination. It skips the headers, which decode does not read.
func TestEveryByteOfEveryTwoShards(t *testing.T) {
	coder := newCoder(t)
	content := []byte("hello, world\n")
	files := encode(t, content)
	stripe := dirtyStripe(blobOf(content))

	size := len(files[0]) - HeaderSize
	for first := range Shards {
		for second := range first {
			for combination := range size * size {
				firstOffset := HeaderSize + combination/size
				secondOffset := HeaderSize + combination%size

				damaged := cloneFiles(files)
				damaged[first][firstOffset] ^= 1 << (combination % 8)
				damaged[second][secondOffset] ^= 0xff

				got, err := decode(coder, stripe, damaged)
				require.NoError(t, err)
				require.Equal(t, content, got)
			}
		}
	}
}

// TestThreeCorruptShards flips bits in three shards. The result must be ErrTooFewShards, never
// wrong bytes.
func TestThreeCorruptShards(t *testing.T) {
	coder := newCoder(t)
	content := []byte("hello, world\n")
	files := encode(t, content)
	stripe := dirtyStripe(blobOf(content))

	for _, corrupt := range everySetOfShards() {
		if len(corrupt) != 3 {
			continue
		}

		for range 100 {
			damaged := cloneFiles(files)
			for _, shard := range corrupt {
				offset := HeaderSize + rand.IntN(8) // in the block or its checksum
				flippedBits := byte(1 + rand.IntN(255))
				damaged[shard][offset] ^= flippedBits
			}

			got, err := decode(coder, stripe, damaged)
			require.ErrorIs(t, err, ErrTooFewShards, "corrupt blocks count as intact")
			require.Empty(t, got)
		}
	}
}

// TestBlockInTheWrongPlace checks that a block is valid only in its own place, even if all data
// blocks are equal.
func TestBlockInTheWrongPlace(t *testing.T) {
	content := make([]byte, 3*StripeSize)
	blob := blobOf(content)
	files := encode(t, content)
	stripe := dirtyStripe(blob)
	table := tableOf(blob, files)

	type position struct {
		shard  int
		stripe int64
	}
	var positions []position
	for shard := range Shards {
		for number := range blob.Stripes() {
			positions = append(positions, position{shard: shard, stripe: number})
		}
	}

	for _, from := range positions {
		stored := files[from.shard][table.Offset(from.stripe):]
		for _, to := range positions {
			stripe.Expect(to.stripe, table)
			err := readBlock(stripe, to.shard, stored)

			wantValid := from == to
			require.Equal(t, wantValid, err == nil,
				"Verify is wrong about block %d of stripe %d in the place of block %d of stripe %d",
				from.shard, from.stripe, to.shard, to.stripe)
		}
	}
}

// TestResetForgets checks that no block of the previous stripe counts as intact after Reset.
func TestResetForgets(t *testing.T) {
	content := random(StripeSize + 1)
	files := encode(t, content)
	stripe := dirtyStripe(blobOf(content))

	numIntact := load(stripe, 0, files)
	require.Equal(t, Shards, numIntact)

	var noFiles [Shards][]byte
	numIntact = load(stripe, 1, noFiles)
	require.Zero(t, numIntact)

	err := newCoder(t).ReconstructData(stripe)
	require.ErrorIs(t, err, ErrTooFewShards, "blocks of the previous stripe still count as intact")
	require.Len(t, stripe.Data(), 1)
}

// TestConcurrently uses one coder in several goroutines, so that the race detector can find races.
func TestConcurrently(t *testing.T) {
	coder := newCoder(t)
	content := random(StripeSize)
	files := encode(t, content)

	var readers sync.WaitGroup
	for range 8 {
		readers.Go(func() {
			stripe := dirtyStripe(blobOf(content))
			got, err := decode(coder, stripe, without(files, 0, 5))
			if err != nil || !bytes.Equal(content, got) {
				t.Error("the data is wrong if several goroutines use one coder:", err)
			}
		})
	}
	readers.Wait()
}

// FuzzDamage flips bytes of shards. damage is a list of records: a shard, 3 bytes of offset, and
// the bits to flip.
func FuzzDamage(f *testing.F) {
	const (
		recordSize = 5
		sizeLimit  = 2*StripeSize + 1000
	)

	f.Add(uint32(0), []byte{})
	f.Add(uint32(13), []byte{0, 0, 0, 57, 1, 5, 0, 0, 60, 255})
	f.Add(uint32(StripeSize+1), []byte{1, 1, 0, 60, 1, 2, 0, 0, 56, 9, 3, 0, 5, 0, 7})

	f.Fuzz(func(t *testing.T, size uint32, damage []byte) {
		content := random(int(size % sizeLimit))
		files := encode(t, content)

		damagedShards := map[byte]bool{}
		for len(damage) >= recordSize {
			shard := damage[0] % Shards
			offset := int(binary.BigEndian.Uint32(damage) & 0xffffff)
			flippedBits := damage[4]
			damage = damage[recordSize:]

			file := files[shard]
			file[offset%len(file)] ^= flippedBits
			damagedShards[shard] = true
		}

		got, err := decode(newCoder(t), dirtyStripe(blobOf(content)), files)
		require.True(t, bytes.HasPrefix(content, got), "damaged shards decode to wrong bytes")
		if err != nil {
			require.Greater(t, len(damagedShards), ParityShards, "decoding fails, although four shards are intact")
			require.ErrorIs(t, err, ErrTooFewShards)
			return
		}
		require.Len(t, got, len(content))
	})
}

// All benchmarks measure blob bytes per second, so their results can be compared.

func BenchmarkEncode(b *testing.B) {
	benchmark(b, func(coder *Coder, stripe *Stripe, _ [Shards][]byte) error {
		return coder.Encode(stripe)
	})
}

// BenchmarkDecode measures a GET that finds all data blocks.
func BenchmarkDecode(b *testing.B) {
	benchmark(b, func(coder *Coder, stripe *Stripe, files [Shards][]byte) error {
		load(stripe, 0, without(files, 4, 5))
		return coder.ReconstructData(stripe)
	})
}

// BenchmarkDecodeDegraded measures a GET with two data shards missing.
func BenchmarkDecodeDegraded(b *testing.B) {
	benchmark(b, func(coder *Coder, stripe *Stripe, files [Shards][]byte) error {
		load(stripe, 0, without(files, 0, 1))
		return coder.ReconstructData(stripe)
	})
}

// benchmark measures run with one full stripe and its shard files.
func benchmark(b *testing.B, run func(*Coder, *Stripe, [Shards][]byte) error) {
	coder := newCoder(b)
	content := random(StripeSize)
	files := encode(b, content)
	stripe := NewStripe(blobOf(content))
	load(stripe, 0, files)

	b.SetBytes(StripeSize)
	b.ReportAllocs()
	for b.Loop() {
		require.NoError(b, run(coder, stripe, files))
	}
}
