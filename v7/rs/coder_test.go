package rs

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"math/bits"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

func sizes() []int {
	return []int{0, 1, 2, 3, 4, 5, 13, 4095, 4096, 4097, 8192, 12_289, 16_384, 16_385, 100_000, StripeSize - 1, StripeSize,
		StripeSize + 1, 2*StripeSize + 77}
}

func random(size int) []byte {
	b := make([]byte, size)
	source := rand.NewChaCha8([32]byte{byte(size), byte(size >> 8), byte(size >> 16)})
	_, _ = source.Read(b) // never fails
	return b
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
	c, err := NewCoder()
	require.NoError(t, err)
	return c
}

// dirty returns a stripe whose memory still has bytes of another blob.
func dirty(b Blob) *Stripe {
	s := NewStripe(b)
	copy(s.memory, bytes.Repeat([]byte{0xa5}, len(s.memory)))
	copy(s.pack(), bytes.Repeat([]byte{0x5a}, len(s.memory)))
	return s
}

// appendStripe appends the blocks and checksums of a stripe to the shard files.
func appendStripe(files *[Shards][]byte, s *Stripe) {
	for i := range files {
		block, sum := s.Buffers(i)
		files[i] = append(append(files[i], block...), sum...)
	}
}

func encode(t testing.TB, content []byte) (files [Shards][]byte) {
	return encodeWith(t, newCoder(t), content)
}

func encodeWith(t testing.TB, c *Coder, content []byte) (files [Shards][]byte) {
	b := blobOf(content)
	s, table := dirty(b), NewTable(b)
	for i := range files {
		files[i] = b.Header(i)
	}
	for n := range b.Stripes() {
		s.Reset(n)
		copy(s.Data(), content[n*StripeSize:])
		require.NoError(t, c.Encode(s))
		table.Add(s)
		appendStripe(&files, s)
	}
	for i := range files {
		files[i] = append(files[i], table.Trailer(i)...)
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

// readBlock reads a block of the stripe from a shard file.
func readBlock(s *Stripe, table *Table, shard int, file []byte) error {
	block, sum := s.Buffers(shard)
	stored := file[table.Offset(s.number):]
	copy(sum, stored[copy(block, stored):])
	return s.Verify(shard)
}

// load reads the blocks of stripe n from the files into s, and returns how many are intact. It skips files that are
// too short.
func load(s *Stripe, n int64, files [Shards][]byte) (intact int) {
	table := tableOf(s.blob, files)
	if table == nil {
		s.Reset(n)
		return 0
	}
	s.Expect(n, table)
	for i, file := range files {
		if int64(len(file)) >= table.Offset(n+1) && readBlock(s, table, i, file) == nil {
			intact++
		}
	}
	return intact
}

// decode returns the blob's bytes, up to the first stripe that cannot be read.
func decode(c *Coder, s *Stripe, files [Shards][]byte) (content []byte, err error) {
	for n := range s.blob.Stripes() {
		load(s, n, files)
		if err := c.ReconstructData(s); err != nil {
			return content, err
		}
		content = append(content, s.Data()...)
	}
	return content, nil
}

func without(files [Shards][]byte, lost uint) [Shards][]byte {
	for i := range files {
		if lost>>i&1 == 1 {
			files[i] = nil
		}
	}
	return files
}

// TestEverySetOfLostShards decodes blobs without every set of shards. Four shards must be enough, and three must not.
func TestEverySetOfLostShards(t *testing.T) {
	c := newCoder(t)
	for _, content := range blobs() {
		size := len(content)
		files, s := encode(t, content), dirty(blobOf(content))
		for lost := range uint(1 << Shards) {
			if size >= StripeSize-1 && lost%uint(ci.Size(5, 1)) != 0 {
				continue // large blobs are slow, so they get every set only in the full form
			}
			got, err := decode(c, s, without(files, lost))
			if bits.OnesCount(lost) > ParityShards && size > 0 {
				require.ErrorIs(t, err, ErrTooFewShards, "the error for fewer than four blocks does not wrap ErrTooFewShards")
				require.Empty(t, got)
				continue
			}
			require.NoError(t, err)
			require.True(t, bytes.Equal(content, got),
				"an object of %d bytes comes back wrong without the shards %v", size, numbers(lost))
		}
	}
}

// TestCorruptionInDifferentShards corrupts two blocks of every stripe, in different shards each time.
func TestCorruptionInDifferentShards(t *testing.T) {
	c, content := newCoder(t), mixed(15*StripeSize+3)
	blob, files := blobOf(content), encode(t, content)
	s, n, table := dirty(blob), int64(0), tableOf(blob, files)
	for a := range Shards {
		for b := range a {
			for _, i := range []int{a, b} {
				files[i][table.Offset(n)+rand.Int64N(table.Offset(n+1)-table.Offset(n))] ^= 1 << rand.IntN(8)
			}
			require.Equal(t, DataShards, load(s, n, files))
			n++
		}
	}
	got, err := decode(c, s, files)
	require.NoError(t, err)
	require.True(t, bytes.Equal(content, got))
}

func clone(files [Shards][]byte) [Shards][]byte {
	for i := range files {
		files[i] = bytes.Clone(files[i])
	}
	return files
}

// TestEveryByteOfEveryTwoShards damages one byte in each of two shards of a small blob, in every combination. It
// skips the headers, which decode does not read.
func TestEveryByteOfEveryTwoShards(t *testing.T) {
	c, content := newCoder(t), []byte("hello, world\n")
	files, s := encode(t, content), dirty(blobOf(content))
	size := len(files[0]) - HeaderSize
	for a := range Shards {
		for b := range a {
			for at := range size * size {
				damaged := clone(files)
				damaged[a][HeaderSize+at/size] ^= 1 << (at % 8)
				damaged[b][HeaderSize+at%size] ^= 0xff
				got, err := decode(c, s, damaged)
				require.NoError(t, err)
				require.Equal(t, content, got)
			}
		}
	}
}

// TestThreeCorruptShards flips bits in three shards. The result must be ErrTooFewShards, never wrong bytes.
func TestThreeCorruptShards(t *testing.T) {
	c, content := newCoder(t), []byte("hello, world\n")
	files, s := encode(t, content), dirty(blobOf(content))
	for three := range uint(1 << Shards) {
		if bits.OnesCount(three) != 3 {
			continue
		}
		for range 100 {
			damaged := clone(files)
			for i := range Shards {
				damaged[i][HeaderSize+rand.IntN(8)] ^= byte(three >> i & 1 * uint(1+rand.IntN(255)))
			}
			got, err := decode(c, s, damaged)
			require.ErrorIs(t, err, ErrTooFewShards, "corrupt blocks count as intact")
			require.Empty(t, got)
		}
	}
}

// TestBlockInTheWrongPlace checks that a block is valid only in its own place, even if all data blocks are equal.
func TestBlockInTheWrongPlace(t *testing.T) {
	content := make([]byte, 3*StripeSize)
	b, files := blobOf(content), encode(t, content)
	s, table := dirty(b), tableOf(b, files)
	for i := range Shards {
		for n := range b.Stripes() {
			for j := range Shards {
				for m := range b.Stripes() {
					s.Expect(m, table)
					block, sum := s.Buffers(j)
					copy(sum, files[i][int(table.Offset(n))+copy(block, files[i][table.Offset(n):]):])
					require.Equal(t, i == j && n == m, s.Verify(j) == nil,
						"Verify is wrong about block %d of stripe %d in the place of block %d of stripe %d", i, n, j, m)
				}
			}
		}
	}
}

// TestResetForgets checks that no block of the previous stripe counts as intact after Reset.
func TestResetForgets(t *testing.T) {
	c, content := newCoder(t), random(StripeSize+1)
	files, s := encode(t, content), dirty(blobOf(content))
	require.Equal(t, Shards, load(s, 0, files))
	require.Zero(t, load(s, 1, [Shards][]byte{}))
	require.ErrorIs(t, c.ReconstructData(s), ErrTooFewShards)
	require.Len(t, s.Data(), 1)
}

// TestConcurrently uses one coder in several goroutines, so that the race detector can find races.
func TestConcurrently(t *testing.T) {
	c, content := newCoder(t), random(StripeSize)
	files := encode(t, content)
	var readers sync.WaitGroup
	for range 8 {
		readers.Go(func() {
			got, err := decode(c, dirty(blobOf(content)), without(files, 0b100001))
			if err != nil || !bytes.Equal(content, got) {
				t.Error("the data is wrong if several goroutines use one coder:", err)
			}
		})
	}
	readers.Wait()
}

// FuzzDamage flips bytes of shards. damage is a list of (shard, 3 bytes of offset, flipped bits).
func FuzzDamage(f *testing.F) {
	f.Add(uint32(0), []byte{})
	f.Add(uint32(13), []byte{0, 0, 0, 57, 1, 5, 0, 0, 60, 255})
	f.Add(uint32(StripeSize+1), []byte{1, 1, 0, 60, 1, 2, 0, 0, 56, 9, 3, 0, 5, 0, 7})
	f.Fuzz(func(t *testing.T, size uint32, damage []byte) {
		content := random(int(size % (2*StripeSize + 1000)))
		files := encode(t, content)
		var hit uint
		for ; len(damage) >= 5; damage = damage[5:] {
			i := damage[0] % Shards
			place := binary.BigEndian.Uint32(damage) & 0xffffff
			files[i][int(place)%len(files[i])] ^= damage[4]
			hit |= 1 << i
		}
		got, err := decode(newCoder(t), dirty(blobOf(content)), files)
		require.True(t, bytes.HasPrefix(content, got))
		if err != nil {
			require.Greater(t, bits.OnesCount(hit), ParityShards)
			require.True(t, errors.Is(err, ErrTooFewShards))
			return
		}
		require.Len(t, got, len(content))
	})
}

// All benchmarks measure blob bytes per second, so their results can be compared.

func BenchmarkEncode(b *testing.B) {
	benchmark(b, func(c *Coder, s *Stripe, _ [Shards][]byte) error { return c.Encode(s) })
}

// BenchmarkDecode measures a GET that finds all data blocks.
func BenchmarkDecode(b *testing.B) {
	benchmark(b, func(c *Coder, s *Stripe, files [Shards][]byte) error {
		load(s, 0, without(files, 0b110000))
		return c.ReconstructData(s)
	})
}

// BenchmarkDecodeDegraded measures a GET with two data shards missing.
func BenchmarkDecodeDegraded(b *testing.B) {
	benchmark(b, func(c *Coder, s *Stripe, files [Shards][]byte) error {
		load(s, 0, without(files, 0b000011))
		return c.ReconstructData(s)
	})
}

func benchmark(b *testing.B, run func(*Coder, *Stripe, [Shards][]byte) error) {
	content := random(StripeSize)
	c, s, files := newCoder(b), NewStripe(blobOf(content)), encode(b, content)
	load(s, 0, files)
	b.SetBytes(StripeSize)
	b.ReportAllocs()
	for b.Loop() {
		require.NoError(b, run(c, s, files))
	}
}

// numbers returns the shards in a set that has one bit for each.
func numbers(set uint) (shards []int) {
	for shard := range Shards {
		if set>>shard&1 == 1 {
			shards = append(shards, shard)
		}
	}
	return shards
}
