package erasure

import (
	"context"
	"errors"

	"gostore/chapter12/rs"
	"gostore/common/budget"
)

// MaxWhole is the maximum size of a blob for WriteWhole, in bytes.
const MaxWhole = 8 << 20

var errNoMemory = errors.New("the budget has no memory for whole shard files")

// shardFilesSize returns the most bytes that the six shard files of a blob can have together.
func shardFilesSize(blobSize int64) int {
	return rs.Shards * int(rs.NewLayout(blobSize).MaxShardSize())
}

// takeFileMemory returns a buffer for the shard files of a blob, and the function that releases it.
// A request has already taken enough from the budget for a small blob. A larger one needs 12 MiB
// more, but only while it is written.
func (c *Client) takeFileMemory(ctx context.Context, blob rs.Blob) (memory []byte, release func(), err error) {
	size := shardFilesSize(blob.Size())
	if blob.Size() <= MaxSmall {
		memory = c.filePool.Get(size)
		return memory, func() { c.filePool.Put(memory) }, nil
	}

	releaseBudget, ok := budget.TakeExtra(ctx, int64(shardFilesSize(MaxWhole)))
	if !ok {
		return nil, nil, errNoMemory
	}

	memory = c.largeFilePool.Get(size)
	release = func() {
		c.largeFilePool.Put(memory)
		releaseBudget()
	}
	return memory, release, nil
}
