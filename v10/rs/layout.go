package rs

// A blob is stored as six shards. Any four of them are enough to reconstruct it.
// A tiny blob, of at most 12 KiB, has fewer.
const (
	DataShards   = 4
	ParityShards = 2
	Shards       = DataShards + ParityShards
)

// Sizes in bytes. They are part of the format, so if you change BlockSize, change the format
// version too. Smaller blocks cost more CPU time per byte, larger ones more memory.
const (
	BlockSize    = 128 << 10              // maximum length of a block
	StripeSize   = DataShards * BlockSize // blob bytes in each stripe except the last
	MinBlock     = 4 << 10                // a short stripe fills fewer blocks, not shorter ones
	HeaderSize   = 56                     // header of a shard file
	ChecksumSize = 4                      // after each block
)

// Layout describes how a blob is cut into stripes.
// Stripes are numbered from 0. Methods that take the number of a stripe expect it to be less than
// Stripes().
//
// A stripe is up to StripeSize bytes of the blob, stored as six blocks: one in each shard.
type Layout struct {
	size int64
}

// NewLayout returns the layout of a blob of size bytes. A negative size counts as 0.
func NewLayout(size int64) Layout {
	return Layout{size: max(size, 0)}
}

// Size returns the blob's size in bytes.
func (l Layout) Size() int64 { return l.size }

// Stripes returns the number of stripes, which is 0 for an empty blob.
func (l Layout) Stripes() int64 {
	stripes := l.size / StripeSize
	if l.size%StripeSize > 0 {
		stripes++
	}
	return stripes
}

// StripeLen returns how many bytes of the blob a stripe contains.
func (l Layout) StripeLen(stripe int64) int {
	remaining := l.size - stripe*StripeSize
	return int(min(remaining, StripeSize))
}

// MaxBlockLen returns the length in bytes of each of the six blocks of an uncompressed stripe.
// Zeros pad the data blocks.
func (l Layout) MaxBlockLen(stripe int64) int {
	return blockLen(l.StripeLen(stripe))
}

// blockLen returns the length of each block of a stripe: a quarter of the stripe, rounded up, but
// at least MinBlock, or the whole stripe if that is shorter. Longer blocks save requests when a
// short stripe is read, and cost no space, because a file takes at least 4 KiB on disk.
func blockLen(stripeLen int) int {
	if stripeLen < MinBlock {
		return stripeLen
	}

	quarter := (stripeLen + DataShards - 1) / DataShards
	return max(quarter, MinBlock)
}

// usedDataBlocks returns how many data blocks of a stripe contain more than padding.
func usedDataBlocks(stripeLen int) int {
	length := blockLen(stripeLen)
	return (stripeLen + length - 1) / length // rounded up
}

// NeededShards returns how many shards a read needs. That is four, unless the blob has at most 12 KiB:
// then some data shards contain only padding, and a reader knows them without reading. An empty
// blob needs one shard.
func (l Layout) NeededShards() int {
	if l.size == 0 {
		return 1
	}
	return usedDataBlocks(l.StripeLen(0))
}

// IsPadding reports whether a shard contains only padding. Such a shard is neither stored nor read.
func (l Layout) IsPadding(shard int) bool {
	return l.NeededShards() <= shard && shard < DataShards
}

// StoredShards returns how many shards are stored: two more than a read needs.
func (l Layout) StoredShards() int { return l.NeededShards() + ParityShards }

// TableSize returns the size in bytes of the table at the end of each shard file. The table says
// how each stripe is encoded.
func (l Layout) TableSize() int64 {
	return l.Stripes()*entrySize + ChecksumSize
}

// MaxShardSize returns the size in bytes of each shard file if no stripe is compressed.
func (l Layout) MaxShardSize() int64 {
	if l.size == 0 {
		return HeaderSize + l.TableSize()
	}

	last := l.Stripes() - 1
	lastOffset := HeaderSize + last*(BlockSize+ChecksumSize)
	return lastOffset + int64(l.MaxBlockLen(last)) + ChecksumSize + l.TableSize()
}
