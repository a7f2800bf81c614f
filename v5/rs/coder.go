package rs

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/klauspost/reedsolomon"
)

// ErrTooFewShards means that a stripe has fewer than DataShards intact blocks.
var ErrTooFewShards = errors.New("too few shards")

// Coder encodes and decodes stripes. It is safe for concurrent use, if every goroutine has its own
// stripe.
//
// A stripe is up to 512 KiB of a blob. It is stored as four data blocks and two parity blocks, from
// which missing data blocks can be computed.
type Coder struct {
	reedSolomon reedsolomon.Encoder
}

// NewCoder returns a coder. A process needs only one.
func NewCoder() (*Coder, error) {
	// One goroutine is enough for a stripe, because requests already run concurrently.
	reedSolomon, err := reedsolomon.New(DataShards, ParityShards, reedsolomon.WithMaxGoroutines(1))
	if err != nil {
		return nil, fmt.Errorf("reed-solomon %d+%d: %w", DataShards, ParityShards, err)
	}

	return &Coder{reedSolomon: reedSolomon}, nil
}

// Encode computes the parity and all checksums of a stripe. Fill Data first.
func (c *Coder) Encode(stripe *Stripe) error {
	// The data may not fill the four data blocks. The rest must be zeros, but the memory may still
	// have bytes of an earlier stripe.
	paddedLen := DataShards * len(stripe.blocks[0])
	padding := stripe.memory[len(stripe.Data()):paddedLen]
	clear(padding)

	if err := c.reedSolomon.Encode(stripe.blocks[:]); err != nil {
		return fmt.Errorf("encode stripe %d: %w", stripe.number, err)
	}

	for shard, block := range stripe.blocks {
		sum := stripe.blob.blockChecksum(shard, stripe.number, block)
		binary.BigEndian.PutUint32(stripe.sums[shard][:], sum)
	}
	return nil
}

// ReconstructData computes the missing data blocks from any four intact blocks. If there are fewer,
// the error wraps ErrTooFewShards and Data is undefined.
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
	return nil
}
