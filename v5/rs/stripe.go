package rs

import (
	"encoding/binary"
	"fmt"
)

// Stripe is a reusable buffer for one stripe of a blob: six blocks and their checksums. Call Reset
// to begin the next stripe.
// A stripe is up to 512 KiB of the blob. Each shard stores one of its blocks.
//
// Stripe is not safe for concurrent use, except that each goroutine may fill, verify or read a
// different block.
type Stripe struct {
	blob   Blob
	number int64

	memory []byte // all blocks in a row, so that the blob's bytes are contiguous

	blocks [Shards][]byte             // slices of memory
	sums   [Shards][ChecksumSize]byte // the checksum of each block
	intact [Shards]bool               // ReconstructData may use the block
}

// NewStripe returns a stripe with memory for any stripe of the blob. Call Reset before anything
// else.
func NewStripe(blob Blob) *Stripe {
	stripe := &Stripe{blob: blob}
	if blob.Stripes() > 0 {
		size := Shards * blob.BlockLen(0) // no stripe is longer than the first
		stripe.memory = make([]byte, size)
	}
	return stripe
}

// Reset prepares s for the stripe with this number. No block counts as intact until the caller has
// verified it.
func (s *Stripe) Reset(number int64) {
	s.number = number
	s.intact = [Shards]bool{}

	length := s.blob.BlockLen(number)
	for shard := range s.blocks {
		start := shard * length
		s.blocks[shard] = s.memory[start : start+length]
	}
}

// Data returns the blob's bytes in s. Fill them before Encode, or read them after ReconstructData.
func (s *Stripe) Data() []byte {
	return s.memory[:s.blob.StripeLen(s.number)]
}

// Buffers returns the block and the checksum that a shard stores. Fill them before Verify, or read
// them after Encode.
func (s *Stripe) Buffers(shard int) (block, sum []byte) {
	return s.blocks[shard], s.sums[shard][:]
}

// Verify checks a shard's block against its checksum. ReconstructData uses only blocks that pass.
// The error wraps ErrCorrupt.
func (s *Stripe) Verify(shard int) error {
	stored := binary.BigEndian.Uint32(s.sums[shard][:])
	computed := s.blob.blockChecksum(shard, s.number, s.blocks[shard])
	if stored != computed {
		s.intact[shard] = false
		return fmt.Errorf("%w: shard %d, stripe %d", ErrCorrupt, shard, s.number)
	}

	s.intact[shard] = true
	return nil
}
