package rs

// A blob is stored as six shards. Any four of them are enough to reconstruct it.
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
	HeaderSize   = 56                     // header of a shard file
	ChecksumSize = 4                      // after each block
)

// Layout describes where the bytes of a blob are in its shard files, which all have the same size.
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

// BlockLen returns the length in bytes of each of the six blocks of a stripe: a quarter of
// StripeLen, rounded up. Zeros pad the data blocks.
func (l Layout) BlockLen(stripe int64) int {
	return (l.StripeLen(stripe) + DataShards - 1) / DataShards
}

// Offset returns the offset of a stripe in each shard file, in bytes.
func (l Layout) Offset(stripe int64) int64 {
	return HeaderSize + stripe*(BlockSize+ChecksumSize)
}

// ShardSize returns the size in bytes of each shard file.
func (l Layout) ShardSize() int64 {
	if l.size == 0 {
		return HeaderSize
	}

	last := l.Stripes() - 1
	return l.Offset(last) + int64(l.BlockLen(last)) + ChecksumSize
}
