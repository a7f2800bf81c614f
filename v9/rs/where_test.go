package rs

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"
)

// BenchmarkWhereToCompress stores 10 MiB of a log in six shards, and compresses it in different places. It reports how
// many bytes the shards take on disk, and how many an API service sends to data services. The time is the work of both
// services together, on one processor.
func BenchmarkWhereToCompress(b *testing.B) {
	content, packer := lines(10<<20), newPacker(b)
	for _, way := range []struct {
		name  string
		store func(content []byte) (disk, network [Shards][]byte)
	}{
		{"not", func(content []byte) (disk, network [Shards][]byte) {
			files := packer.code(content, packer.c.EncodeParity)
			return files, files
		}},
		{"after/shard/data-service/gzip", func(content []byte) (disk, network [Shards][]byte) {
			files := packer.code(content, packer.c.EncodeParity)
			return each(files, packer.gzip), files
		}},
		{"after/shard/data-service/zstd", func(content []byte) (disk, network [Shards][]byte) {
			files := packer.code(content, packer.c.EncodeParity)
			return each(files, packer.zstd), files
		}},
		{"after/block/API-service/zstd", func(content []byte) (disk, network [Shards][]byte) {
			files := packer.code(content, packer.c.EncodeParity)
			files = each(files, packer.blocks)
			return files, files
		}},
		{"before/object/API-service/gzip", func(content []byte) (disk, network [Shards][]byte) {
			files := packer.code(packer.gzip(content), packer.c.EncodeParity)
			return files, files
		}},
		{"before/object/API-service/zstd", func(content []byte) (disk, network [Shards][]byte) {
			files := packer.code(packer.zstd(content), packer.c.EncodeParity)
			return files, files
		}},
		{"before/stripe/API-service/zstd", func(content []byte) (disk, network [Shards][]byte) {
			files := packer.code(content, packer.c.Encode)
			return files, files
		}},
	} {
		b.Run(way.name, func(b *testing.B) {
			b.SetBytes(int64(len(content)))
			var disk, network [Shards][]byte
			for b.Loop() {
				disk, network = way.store(content)
			}
			b.ReportMetric(mebibytes(disk), "MiB-disk")
			b.ReportMetric(mebibytes(network), "MiB-network")
		})
	}
}

// lines returns a log like the one that tests/suite uploads.
func lines(size int) []byte {
	var b bytes.Buffer
	source := rand.New(rand.NewPCG(7, 7))
	for b.Len() < size {
		fmt.Fprintf(&b, `{"level":"info","request":"GET","path":"/objects/%08x","status":%d,"bytes":%d}`+"\n",
			source.Uint32(), 200+source.IntN(8), source.IntN(10_000))
	}
	return b.Bytes()[:size]
}

func mebibytes(files [Shards][]byte) (sum float64) {
	for _, file := range files {
		sum += float64(len(file)) / (1 << 20)
	}
	return sum
}

func each(files [Shards][]byte, pack func(file []byte) []byte) (packed [Shards][]byte) {
	for i, file := range files {
		packed[i] = pack(file)
	}
	return packed
}

// packer has one encoder of each kind: gzip at its default level, zstd at its fastest.
type packer struct {
	b       *testing.B
	c       *Coder
	deflate *gzip.Writer
	whole   *zstd.Encoder
}

func newPacker(b *testing.B) *packer {
	whole, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	require.NoError(b, err)
	return &packer{b, newCoder(b), gzip.NewWriter(nil), whole}
}

// code cuts a blob into shards without headers. encode encodes one stripe.
func (p *packer) code(content []byte, encode func(s *Stripe) error) (files [Shards][]byte) {
	b := blobOf(content)
	s := NewStripe(b)
	for n := range b.Stripes() {
		s.Reset(n)
		copy(s.Data(), content[n*StripeSize:])
		require.NoError(p.b, encode(s))
		appendStripe(&files, s)
	}
	return files
}

func (p *packer) gzip(file []byte) []byte {
	var packed bytes.Buffer
	p.deflate.Reset(&packed)
	_, err := p.deflate.Write(file)
	require.NoError(p.b, err)
	require.NoError(p.b, p.deflate.Close())
	return packed.Bytes()
}

func (p *packer) zstd(file []byte) []byte { return p.whole.EncodeAll(file, nil) }

// blocks compresses the blocks of a shard one by one, so that each can be read alone.
func (p *packer) blocks(file []byte) (packed []byte) {
	for block := range slices.Chunk(file, BlockSize+ChecksumSize) {
		packed = p.c.compressor.EncodeAll(block, packed)
	}
	return packed
}
