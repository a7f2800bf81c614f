package rs

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/klauspost/reedsolomon"
)

// ErrTooFewShards means that a stripe has fewer than DataShards intact blocks.
var ErrTooFewShards = errors.New("too few shards")

// ErrUndecodable means that the blocks of a stripe are intact but cannot be decoded: they have
// different encodings, or no encoder wrote them.
var ErrUndecodable = errors.New("blocks of different stripes")

// Coder encodes and decodes stripes. It is safe for concurrent use, if every goroutine has its own
// stripe.
//
// A stripe is up to 512 KiB of a blob. It is stored as four data blocks and two parity blocks, from
// which missing data blocks can be computed.
type Coder struct {
	reedSolomon  reedsolomon.Encoder
	compressor   *zstd.Encoder
	decompressor *zstd.Decoder
}

// NewCoder returns a coder. A process needs only one.
func NewCoder() (*Coder, error) {
	// One goroutine is enough for a stripe, because requests already run concurrently.
	reedSolomon, err := reedsolomon.New(DataShards, ParityShards, reedsolomon.WithMaxGoroutines(1))
	if err != nil {
		return nil, fmt.Errorf("reed-solomon %d+%d: %w", DataShards, ParityShards, err)
	}

	// Use the fastest level, so that a PUT waits for the disks and the network, not for the
	// compressor. zstd need not add a checksum, because the shard file has one for each stripe.
	compressor, err := zstd.NewWriter(nil,
		zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithEncoderCRC(false),
		zstd.WithWindowSize(StripeSize),
	)
	if err != nil {
		return nil, fmt.Errorf("zstd: %w", err)
	}

	decompressor, err := zstd.NewReader(nil,
		zstd.WithDecodeAllCapLimit(true), // never grow the output buffer
		zstd.WithDecoderConcurrency(0),   // one decoder for each CPU
		zstd.WithDecoderMaxWindow(StripeSize),
	)
	if err != nil {
		return nil, fmt.Errorf("zstd: %w", err)
	}

	return &Coder{reedSolomon: reedSolomon, compressor: compressor, decompressor: decompressor}, nil
}

// Encode compresses the stripe in Data if that saves enough, and computes the parity and all
// checksums.
func (c *Coder) Encode(stripe *Stripe) error {
	if c.looksCompressible(stripe) {
		buffer := stripe.compressedMemory()
		compressed := c.compressor.EncodeAll(stripe.Data(), buffer[:0])
		if savesEnough(len(compressed), len(stripe.Data())) {
			stripe.divideIntoBlocks(entry{length: len(compressed)})
		}
	}

	stripe.fillDataBlocks()
	return c.EncodeParity(stripe)
}

// looksCompressible reports whether a stripe looks worth compressing. It compresses 16 KiB from
// four places, because a failed attempt on a whole stripe would take a tenth of the CPU time of a
// PUT. (Btrfs samples too.)
func (c *Coder) looksCompressible(stripe *Stripe) bool {
	const (
		chunks     = 4
		chunkSize  = 4 << 10
		sampleSize = chunks * chunkSize
		minSampled = 4 * sampleSize // a shorter stripe is cheap to try as a whole
	)

	data := stripe.Data()
	if len(data) < minSampled {
		return true
	}

	// To avoid an allocation, collect the sample at the end of the buffer, and compress it to the
	// buffer's start.
	buffer := stripe.compressedMemory()
	sample := buffer[len(buffer)-sampleSize:]
	for i := range chunks {
		start := i * len(data) / chunks
		copy(sample[i*chunkSize:], data[start:start+chunkSize])
	}

	compressed := c.compressor.EncodeAll(sample, buffer[:0])
	return savesEnough(len(compressed), len(sample))
}

// EncodeParity computes the parity and all checksums of a stripe from its data blocks, for example
// after ReconstructData.
func (c *Coder) EncodeParity(stripe *Stripe) error {
	stripe.entry.sum = stripe.blob.strongChecksum(stripe.number, stripe.encoded())

	if err := c.reedSolomon.Encode(stripe.blocks[:]); err != nil {
		return fmt.Errorf("encode stripe %d: %w", stripe.number, err)
	}

	for shard, block := range stripe.blocks {
		sum := stripe.blob.blockChecksum(shard, stripe.number, block)
		binary.BigEndian.PutUint32(stripe.sums[shard][:], sum)
	}
	return nil
}

// ReconstructData computes the missing data blocks from any four intact blocks, and decodes Data
// from them. The error wraps ErrTooFewShards or ErrUndecodable. After an error, Data is undefined.
func (c *Coder) ReconstructData(stripe *Stripe) error {
	// The library takes a block of length 0 as missing, and rebuilds it in that block's memory.
	// Work on a copy of the array, so that the stripe's blocks keep their lengths.
	blocks := stripe.blocks
	numIntact := 0
	for shard := range blocks {
		if stripe.intact[shard] {
			numIntact++
		} else {
			blocks[shard] = blocks[shard][:0]
		}
	}
	if numIntact < DataShards {
		return fmt.Errorf("%w: %d intact blocks in stripe %d", ErrTooFewShards, numIntact, stripe.number)
	}

	if err := c.reedSolomon.ReconstructData(blocks[:]); err != nil {
		return fmt.Errorf("decode stripe %d: %w", stripe.number, err)
	}
	return c.unpack(stripe)
}

// unpack verifies the checksum of the encoded stripe and decompresses it into Data. It never writes
// more bytes than the stripe should have, whatever size the compressed bytes announce.
func (c *Coder) unpack(stripe *Stripe) error {
	encoded := stripe.encoded()
	if stripe.blob.strongChecksum(stripe.number, encoded) != stripe.entry.sum {
		return fmt.Errorf("%w: stripe %d has the wrong checksum", ErrUndecodable, stripe.number)
	}
	if stripe.entry.raw {
		return nil
	}

	// DecodeAll appends to the buffer, and fails rather than exceed its capacity.
	wantLen := len(stripe.Data())
	buffer := stripe.memory[:0:wantLen]
	data, err := c.decompressor.DecodeAll(encoded, buffer)
	if err != nil {
		return fmt.Errorf("%w: stripe %d: %w", ErrUndecodable, stripe.number, err)
	}
	if len(data) < wantLen {
		return fmt.Errorf("%w: stripe %d: %w", ErrUndecodable, stripe.number, io.ErrUnexpectedEOF)
	}
	return nil
}
