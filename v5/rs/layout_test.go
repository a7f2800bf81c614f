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
		{size: 0, stripes: 0, lastStripeLen: 0, lastBlockLen: 0, shardSize: 56},
		{size: 1, stripes: 1, lastStripeLen: 1, lastBlockLen: 1, shardSize: 61},
		{size: 4, stripes: 1, lastStripeLen: 4, lastBlockLen: 1, shardSize: 61},
		{size: 5, stripes: 1, lastStripeLen: 5, lastBlockLen: 2, shardSize: 62},
		{size: 4096, stripes: 1, lastStripeLen: 4096, lastBlockLen: 1024, shardSize: 1084},
		{size: 524287, stripes: 1, lastStripeLen: 524287, lastBlockLen: 131072, shardSize: 131132},
		{size: 524288, stripes: 1, lastStripeLen: 524288, lastBlockLen: 131072, shardSize: 131132},
		{size: 524289, stripes: 2, lastStripeLen: 1, lastBlockLen: 1, shardSize: 131137},
		{size: 1 << 20, stripes: 2, lastStripeLen: 524288, lastBlockLen: 131072, shardSize: 262208},
		{size: 10 << 30, stripes: 20480, lastStripeLen: 524288, lastBlockLen: 131072, shardSize: 2684436536},
		{size: math.MaxInt64, stripes: 1 << 44, lastStripeLen: 524287, lastBlockLen: 131072,
			shardSize: 56 + 131076<<44},
	}
	for _, test := range tests {
		layout := NewLayout(test.size)
		require.Equal(t, test.size, layout.Size())
		require.Equal(t, test.stripes, layout.Stripes(), "stripes of %d bytes", test.size)
		require.Equal(t, test.shardSize, layout.ShardSize(), "shard size of %d bytes", test.size)

		if test.stripes > 0 {
			last := test.stripes - 1
			require.EqualValues(t, test.lastStripeLen, layout.StripeLen(last), "last stripe of %d bytes", test.size)
			require.EqualValues(t, test.lastBlockLen, layout.BlockLen(last), "last block of %d bytes", test.size)
		}
	}

	require.Equal(t, NewLayout(0), NewLayout(-1), "a negative size does not count as 0")
}

// TestLayoutLeavesNoGap checks that each stripe of a shard file begins where the one before it
// ends.
func TestLayoutLeavesNoGap(t *testing.T) {
	for range 2000 {
		size := rand.Int64N(5 * StripeSize)
		layout := NewLayout(size)

		offset := int64(HeaderSize)
		var total int64
		for stripe := range layout.Stripes() {
			require.Equal(t, offset, layout.Offset(stripe), "stripe %d of %d bytes has the wrong offset", stripe, size)
			require.Positive(t, layout.StripeLen(stripe), "stripe %d of %d bytes is empty", stripe, size)

			padding := DataShards*layout.BlockLen(stripe) - layout.StripeLen(stripe)
			require.Less(t, padding, DataShards, "stripe %d of %d bytes has too much padding", stripe, size)

			offset += int64(layout.BlockLen(stripe)) + ChecksumSize
			total += int64(layout.StripeLen(stripe))
		}

		require.Equal(t, layout.Size(), total, "the stripes do not add up to the blob")
		require.Equal(t, layout.ShardSize(), offset, "the shard file does not end after its last stripe")
	}
}
