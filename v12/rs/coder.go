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

// ErrUndecodable means that the blocks of a stripe are intact but cannot be decoded: they have different encodings, or
// no encoder wrote them.
var ErrUndecodable = errors.New("blocks of different stripes")

// Coder encodes and decodes stripes. It is safe for concurrent use, if every goroutine has its own stripe.
type Coder struct {
	code       reedsolomon.Encoder
	compress   *zstd.Encoder
	decompress *zstd.Decoder
}

// NewCoder returns a coder. A process needs only one.
func NewCoder() (*Coder, error) {
	// One goroutine is enough for a stripe, because requests already run concurrently.
	code, err := reedsolomon.New(DataShards, ParityShards, reedsolomon.WithMaxGoroutines(1))
	if err != nil {
		return nil, fmt.Errorf("reed-solomon %d+%d: %w", DataShards, ParityShards, err)
	}
	// Use the fastest level, so that a PUT waits for the disks and the network, not for the compressor. Frames need
	// no checksum, because the table has one.
	compress, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderCRC(false),
		zstd.WithWindowSize(StripeSize))
	if err != nil {
		return nil, fmt.Errorf("zstd: %w", err)
	}
	decompress, err := zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderConcurrency(0),
		zstd.WithDecoderMaxWindow(StripeSize))
	if err != nil {
		return nil, fmt.Errorf("zstd: %w", err)
	}
	return &Coder{code, compress, decompress}, nil
}

// Encode compresses the stripe in Data if that saves enough, and computes the parity and all checksums.
func (c *Coder) Encode(s *Stripe) error {
	if c.sample(s) {
		packed := c.compress.EncodeAll(s.Data(), s.pack()[:0])
		if worthwhile(len(packed), len(s.Data())) {
			s.divide(entry{length: len(packed)})
		}
	}
	clear(s.blocks[0][s.entry.length : DataShards*len(s.blocks[0])]) // the padding
	return c.EncodeParity(s)
}

// sample reports whether a stripe looks worth compressing. It compresses 16 KiB from four places, because a failed
// attempt on a whole stripe would take a tenth of the CPU time of a PUT. (Btrfs samples too.)
func (c *Coder) sample(s *Stripe) bool {
	const pieces, size = 4, 4 << 10
	data := s.Data()
	if len(data) < 4*pieces*size {
		return true
	}
	memory := s.pack()
	sample := memory[len(memory)-pieces*size:]
	for i := range pieces {
		copy(sample[i*size:][:size], data[i*len(data)/pieces:])
	}
	return worthwhile(len(c.compress.EncodeAll(sample, memory[:0])), len(sample))
}

// EncodeParity computes the parity and all checksums of a stripe from its data blocks, for example after
// ReconstructData.
func (c *Coder) EncodeParity(s *Stripe) error {
	s.entry.sum = s.blob.strong(s.number, s.encoded())
	if err := c.code.Encode(s.blocks[:]); err != nil {
		return fmt.Errorf("encode stripe %d: %w", s.number, err)
	}
	for i, block := range s.blocks {
		binary.BigEndian.PutUint32(s.sums[i][:], s.blob.sum(i, s.number, block))
	}
	return nil
}

// ReconstructData computes the missing data blocks from any four intact blocks, and decodes Data from them. The error
// wraps ErrTooFewShards or ErrUndecodable. After an error, Data is undefined.
func (c *Coder) ReconstructData(s *Stripe) error {
	blocks, intact := s.blocks, 0
	for i := range blocks {
		if s.intact[i] {
			intact++
		} else {
			blocks[i] = blocks[i][:0] // tells the library that it is missing
		}
	}
	if intact < DataShards {
		return fmt.Errorf("%w: %d intact blocks in stripe %d", ErrTooFewShards, intact, s.number)
	}
	if err := c.code.ReconstructData(blocks[:]); err != nil {
		return fmt.Errorf("decode stripe %d: %w", s.number, err)
	}
	return c.unpack(s)
}

// unpack verifies the checksum of the encoded stripe and decompresses it. It never writes more bytes than the stripe
// should have, whatever the frame says.
func (c *Coder) unpack(s *Stripe) error {
	if s.blob.strong(s.number, s.encoded()) != s.entry.sum {
		return fmt.Errorf("%w: stripe %d has the wrong checksum", ErrUndecodable, s.number)
	}
	if s.entry.raw {
		return nil
	}
	want := len(s.Data())
	plain, err := c.decompress.DecodeAll(s.encoded(), s.memory[:0:want])
	if err == nil && len(plain) < want {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return fmt.Errorf("%w: stripe %d: %w", ErrUndecodable, s.number, err)
	}
	return nil
}
