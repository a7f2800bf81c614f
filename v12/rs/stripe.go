package rs

import "slices"

// Stripe is a reusable buffer for one stripe of a blob. It has the blob's bytes, and the six blocks
// that store them, with their checksums. Call Reset, Borrow or Expect to begin the next
// stripe. A stripe is up to 512 KiB of the blob. Each shard stores one of its blocks.
//
// Stripe is not safe for concurrent use, except that each goroutine may fill, verify or read a
// different block.
type Stripe struct {
	blob   Blob
	number int64
	entry  entry // the stripe's encoding: its stored length and checksum, and whether it is compressed

	memory     []byte // the blob's bytes, followed by the parity if the stripe is not compressed
	compressed []byte // all blocks in a row if the stripe is compressed; nil until it is needed
	borrowed   []byte // the blob's bytes if they are not in memory: see Borrow

	blocks [Shards][]byte             // slices of one of these three
	sums   [Shards][ChecksumSize]byte // the checksum of each block
	intact [Shards]bool               // ReconstructData may use the block
}

// NewStripe returns a stripe with memory for any stripe of the blob. Call Reset, Borrow or Expect
// before anything else.
func NewStripe(blob Blob) *Stripe {
	stripe := &Stripe{}
	stripe.Renew(blob)
	return stripe
}

// NewStripeIn returns a stripe that uses the caller's memory, which must have space for six blocks.
func NewStripeIn(blob Blob, memory []byte) *Stripe {
	return &Stripe{blob: blob, memory: slices.Clip(memory)}
}

// Renew prepares s for another blob. It reuses the memory if there is enough.
func (s *Stripe) Renew(blob Blob) {
	s.blob = blob
	if blob.Stripes() == 0 {
		return
	}

	size := Shards * blob.MaxBlockLen(0) // no stripe is longer than the first
	if len(s.memory) < size {
		s.memory = make([]byte, size)
		s.compressed = nil // it is too small as well
	}
}

// Reset prepares s for the stripe with this number. The caller then fills Data and encodes the
// stripe.
func (s *Stripe) Reset(number int64) {
	s.prepare(number, entry{length: s.blob.StripeLen(number), raw: true})
}

// Borrow is like Reset, but uses data as Data instead of copying it. data must have the stripe's
// length, and must not change while the blocks are in use. Only Encode may follow.
func (s *Stripe) Borrow(number int64, data []byte) {
	s.Reset(number)
	s.borrowed = data
}

// Expect prepares s to receive the stripe with this number. Its encoding comes from the table.
// Blocks that contain only padding count as intact, because they are known to be zeros.
func (s *Stripe) Expect(number int64, table *Table) {
	s.prepare(number, table.entries[number])

	for shard := usedDataBlocks(s.entry.length); shard < DataShards; shard++ {
		clear(s.blocks[shard])
		s.intact[shard] = true
	}
}

// prepare begins a stripe with the given number and encoding. No block counts as intact yet.
func (s *Stripe) prepare(number int64, encoding entry) {
	s.number = number
	s.borrowed = nil
	s.intact = [Shards]bool{}
	s.divideIntoBlocks(encoding)
}

// divideIntoBlocks sets the stripe's encoding, and points the blocks at consecutive parts of the
// buffer for that encoding. It copies no bytes.
func (s *Stripe) divideIntoBlocks(encoding entry) {
	s.entry = encoding

	memory := s.blockMemory()
	length := encoding.blockLen()
	for shard := range s.blocks {
		start := shard * length
		s.blocks[shard] = memory[start : start+length]
	}
}

// fillDataBlocks makes the data blocks show the encoded stripe. Only a block that it does not fill
// is copied. The rest of such a block must be zeros, but may still have bytes of an earlier stripe.
func (s *Stripe) fillDataBlocks() {
	rest := s.encoded()
	for shard, block := range s.blocks[:DataShards] {
		n := min(len(rest), len(block))
		if n == len(block) {
			s.blocks[shard] = rest[:n]
		} else {
			copy(block, rest)
			clear(block[n:])
		}
		rest = rest[n:]
	}
}

// blockMemory returns the buffer that has all blocks in a row. If the stripe is not compressed, its
// data blocks share their memory with Data.
func (s *Stripe) blockMemory() []byte {
	if s.entry.raw {
		return s.memory
	}
	return s.compressedMemory()
}

// compressedMemory returns the buffer for compressed blocks. It is allocated on first use, so an
// upload that has not sent anything yet takes half as much memory.
func (s *Stripe) compressedMemory() []byte {
	if s.borrowed != nil {
		return s.memory // Data does not need it
	}

	if s.compressed == nil {
		s.compressed = make([]byte, len(s.memory))
	}
	return s.compressed
}

// encoded returns the data blocks in a row, without their padding.
func (s *Stripe) encoded() []byte {
	if s.entry.raw {
		return s.Data()
	}
	return s.compressedMemory()[:s.entry.length]
}

// Data returns the blob's bytes in s. Fill them before Encode, or read them after ReconstructData.
func (s *Stripe) Data() []byte {
	if s.borrowed != nil {
		return s.borrowed
	}
	return s.memory[:s.blob.StripeLen(s.number)]
}

// Buffers returns the block and the checksum that a shard stores. Fill them before Verify, or read
// them after Encode or EncodeParity. The block does not count as intact until Verify has checked
// it.
func (s *Stripe) Buffers(shard int) (block, sum []byte) {
	s.intact[shard] = false
	return s.blocks[shard], s.sums[shard][:]
}

// Verify checks a shard's block against its checksum. ReconstructData uses only blocks that pass.
// The error wraps ErrCorrupt.
func (s *Stripe) Verify(shard int) error {
	if err := s.blob.Verify(shard, s.number, s.blocks[shard], s.sums[shard][:]); err != nil {
		s.intact[shard] = false
		return err
	}

	s.intact[shard] = true
	return nil
}
