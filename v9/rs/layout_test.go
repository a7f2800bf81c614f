package rs

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLayout compares the layout of some blobs with known numbers.
func TestLayout(t *testing.T) {
	tests := []struct{ size, stripes, lastStripeLen, lastBlockLen, shardSize int64 }{
		{size: 0, stripes: 0, lastStripeLen: 0, lastBlockLen: 0, shardSize: 60},
		{size: 1, stripes: 1, lastStripeLen: 1, lastBlockLen: 1, shardSize: 77},
		{size: 4096, stripes: 1, lastStripeLen: 4096, lastBlockLen: 4096, shardSize: 4172},
		{size: 4097, stripes: 1, lastStripeLen: 4097, lastBlockLen: 4096, shardSize: 4172},
		{size: 16384, stripes: 1, lastStripeLen: 16384, lastBlockLen: 4096, shardSize: 4172},
		{size: 16385, stripes: 1, lastStripeLen: 16385, lastBlockLen: 4097, shardSize: 4173},
		{size: 524287, stripes: 1, lastStripeLen: 524287, lastBlockLen: 131072, shardSize: 131148},
		{size: 524288, stripes: 1, lastStripeLen: 524288, lastBlockLen: 131072, shardSize: 131148},
		{size: 524289, stripes: 2, lastStripeLen: 1, lastBlockLen: 1, shardSize: 131165},
		{size: 1 << 20, stripes: 2, lastStripeLen: 524288, lastBlockLen: 131072, shardSize: 262236},
		{size: 10 << 30, stripes: 20480, lastStripeLen: 524288, lastBlockLen: 131072, shardSize: 2684682300},
		{size: math.MaxInt64, stripes: 1 << 44, lastStripeLen: 524287, lastBlockLen: 131072,
			shardSize: 60 + 131088<<44},
	}
	for _, test := range tests {
		layout := NewLayout(test.size)
		require.Equal(t, test.size, layout.Size())
		require.Equal(t, test.stripes, layout.Stripes(), "stripes of %d bytes", test.size)
		require.Equal(t, test.shardSize, layout.MaxShardSize(), "shard size of %d bytes", test.size)

		if test.stripes > 0 {
			last := test.stripes - 1
			require.EqualValues(t, test.lastStripeLen, layout.StripeLen(last), "last stripe of %d bytes", test.size)
			require.EqualValues(t, test.lastBlockLen, layout.MaxBlockLen(last), "last block of %d bytes", test.size)
		}
	}

	require.Equal(t, NewLayout(0), NewLayout(-1), "a negative size does not count as 0")
}

// TestPadding checks that a reader needs only the data shards that contain blob bytes, and the
// parity.
func TestPadding(t *testing.T) {
	for size, want := range map[int64]int{0: 1, 1: 1, 4096: 1, 4097: 2, 8192: 2, 8193: 3, 12288: 3, 12289: 4,
		StripeSize + 1: 4} {
		l := NewLayout(size)
		require.Equal(t, []int{want, want + 2}, []int{l.NeededShards(), l.StoredShards()}, "%d bytes", size)
		for shard := range Shards {
			require.Equal(t, shard >= want && shard < DataShards, l.IsPadding(shard), "shard %d of %d bytes", shard, size)
		}
	}
}

// TestTableLeavesNoGap checks that each stripe of a shard file begins where the one before it ends.
// The first blob is empty.
func TestTableLeavesNoGap(t *testing.T) {
	for round := range int64(2000) {
		b := NewBlob(min(round, 1)*rand.Int64N(5*StripeSize), [32]byte{})
		offset, content, table := int64(HeaderSize), int64(0), NewTable(b)
		var offsets []int64
		for n := range b.Stripes() {
			require.Equal(t, offset, table.ShardSize(), "ShardSize is wrong for an incomplete table of %d stripes", n)
			e := entry{length: b.StripeLen(n), raw: true}
			if rand.IntN(2) == 0 {
				e = entry{length: 1 + rand.IntN(e.length)}
			}
			if e.length > DataShards*MinBlock {
				require.Less(t, DataShards*e.blockLen()-e.length, DataShards, "padding: %v", e)
			}
			table.entries = append(table.entries, e)
			require.Equal(t, offset, table.Offset(n), "the offset of stripe %d is wrong", n)
			offsets = append(offsets, offset)
			offset += int64(e.blockLen()) + ChecksumSize
			content += int64(b.StripeLen(n))
		}
		require.Equal(t, b.Size(), content)
		require.Equal(t, offset+b.TableSize(), table.ShardSize(), "ShardSize is wrong for a complete table")
		for n, want := range append(offsets, offset) {
			require.Equal(t, want, table.Offset(int64(n)), "Offset(%d) is wrong for a complete table of %d stripes", n, b.Stripes())
		}
		require.LessOrEqual(t, table.ShardSize(), b.MaxShardSize())
	}
}
