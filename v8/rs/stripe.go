package rs

import (
	"encoding/binary"
	"fmt"
)

// Stripe is a reusable buffer for one stripe of a blob. It has the blob's bytes, and the six blocks that store
// them, with their checksums. Call Reset or Expect to begin the next stripe. Stripe is not safe for concurrent use,
// except that each goroutine may fill, verify or read a different block.
type Stripe struct {
	blob   Blob
	number int64
	entry  entry
	memory []byte // the blob's bytes, and the parity if the stripe is raw
	packed []byte // all blocks in a row if the stripe is compressed; see pack
	blocks [Shards][]byte
	sums   [Shards][ChecksumSize]byte
	intact [Shards]bool // ReconstructData may use the block
}

// NewStripe returns a stripe with memory for any stripe of b. Call Reset or Expect before anything else.
func NewStripe(b Blob) *Stripe {
	s := &Stripe{blob: b}
	if b.Stripes() > 0 {
		s.memory = make([]byte, Shards*b.MaxBlockLen(0))
	}
	return s
}

// Reset prepares s for stripe n of the blob. The caller then fills Data and encodes the stripe.
func (s *Stripe) Reset(n int64) { s.begin(n, entry{length: s.blob.StripeLen(n), raw: true}) }

// Expect prepares s to receive stripe n. Its encoding comes from the table.
func (s *Stripe) Expect(n int64, t *Table) { s.begin(n, t.entries[n]) }

func (s *Stripe) begin(n int64, e entry) {
	s.number, s.intact = n, [Shards]bool{}
	s.divide(e)
}

// divide sets the blocks to consecutive parts of the buffer. If the stripe is raw, its data blocks share memory with
// Data.
func (s *Stripe) divide(e entry) {
	s.entry = e
	memory, length := s.memory, e.blockLen()
	if !e.raw {
		memory = s.pack()
	}
	for i := range s.blocks {
		s.blocks[i] = memory[i*length : (i+1)*length]
	}
}

// pack returns the buffer for compressed blocks. It is allocated on first use, so an upload that has not sent
// anything yet takes half as much memory.
func (s *Stripe) pack() []byte {
	if s.packed == nil {
		s.packed = make([]byte, len(s.memory))
	}
	return s.packed
}

// encoded returns the data blocks without their padding.
func (s *Stripe) encoded() []byte { return s.blocks[0][:s.entry.length] }

// Data returns the blob's bytes in s. Fill them before Encode, or read them after ReconstructData.
func (s *Stripe) Data() []byte { return s.memory[:s.blob.StripeLen(s.number)] }

// Buffers returns the block and the checksum that shard i stores. Fill them before Verify, or read them after Encode
// or EncodeParity.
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
