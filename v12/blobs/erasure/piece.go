package erasure

import (
	"context"
	"errors"
	"net"
	"net/http"
	"syscall"

	"gostore/chapter12/rs"
	"gostore/common/budget"
	"gostore/common/httpd"
)

// MaxWhole is the maximum size of a blob for WriteWhole, in bytes.
const MaxWhole = 8 << 20

var (
	errNoMemory = errors.New("the budget has no memory for whole shard files")
	errTooLarge = errors.New("a data service takes a shard of this size only in /temp")
)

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

// mayBeTooLarge reports whether err may come from a data service of version 1.0, which takes only
// the shards of small blobs in one request. It answers 400 and closes the connection without
// reading the body, so the sender may notice only the closed connection.
func mayBeTooLarge(blob rs.Blob, err error) bool {
	if blob.Size() <= MaxSmall {
		return false
	}

	isRefused := httpd.AsError(err).Status == http.StatusBadRequest
	isClosed := errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, net.ErrClosed)
	return isRefused || isClosed
}
