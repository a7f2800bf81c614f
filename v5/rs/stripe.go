package rs

import (
	"encoding/binary"
	"fmt"
)

// Stripe is a reusable buffer for one stripe of a blob: six blocks and their checksums. Call Reset to begin the
// next stripe. Stripe is not safe for concurrent use, except that each goroutine may fill, verify or read a different
// block.
type Stripe struct {
	blob   Blob
	number int64
	memory []byte // all blocks in a row, so that the blob's bytes are contiguous
	blocks [Shards][]byte
	sums   [Shards][ChecksumSize]byte
	intact [Shards]bool // ReconstructData may use the block
}

// NewStripe returns a stripe with memory for any stripe of b. Call Reset before anything else.
func NewStripe(b Blob) *Stripe {
	s := &Stripe{blob: b}
	if b.Stripes() > 0 {
		s.memory = make([]byte, Shards*b.BlockLen(0))
	}
	return s
}

// Reset prepares s for stripe n of the blob. Until the caller verifies them, no blocks count as intact.
func (s *Stripe) Reset(n int64) {
	s.number, s.intact = n, [Shards]bool{}
	length := s.blob.BlockLen(n)
	for i := range s.blocks {
		s.blocks[i] = s.memory[i*length : (i+1)*length]
	}
}

// Data returns the blob's bytes in s. Fill them before Encode, or read them after ReconstructData.
func (s *Stripe) Data() []byte { return s.memory[:s.blob.StripeLen(s.number)] }

// Buffers returns the block and the checksum that shard i stores. Fill them before Verify, or read them after Encode.
func (s *Stripe) Buffers(i int) (block, sum []byte) { return s.blocks[i], s.sums[i][:] }

// Verify checks block i against its checksum. ReconstructData uses only blocks that pass. The error wraps
// ErrCorrupt.
func (s *Stripe) Verify(i int) error {
	s.intact[i] = binary.BigEndian.Uint32(s.sums[i][:]) == s.blob.sum(i, s.number, s.blocks[i])
	if !s.intact[i] {
		return fmt.Errorf("%w: shard %d, stripe %d", ErrCorrupt, i, s.number)
	}
	return nil
}
