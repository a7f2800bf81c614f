package es

import (
	"context"

	"gostore/chapter12/internal/chansync"
)

// An operator can split the index into several shards, which refresh at different moments. A search
// could then see the tombstone of an old version but not yet the version that replaces it, and a
// listing would miss the object. So we refresh a split index before each removal. A single shard
// shows its writes in order, and needs no refresh.

// refreshIfSplit makes all earlier writes visible to searches, unless the index has one shard.
func (c *Client) refreshIfSplit(ctx context.Context) error {
	if c.unsplitIndex.Load() != nil {
		return nil
	}

	if refreshOnce, ok := ctx.Value(refreshKey{}).(func() error); ok {
		return refreshOnce()
	}
	return c.RefreshVersions(ctx)
}

// refreshKey is the key under which WithOneRefresh stores its function in a context.
type refreshKey struct{}

// WithOneRefresh returns a context in which all removals share one refresh. Their tombstones become
// visible after the writes that came before this call, but not necessarily after later ones.
func (c *Client) WithOneRefresh(ctx context.Context) context.Context {
	refreshOnce := chansync.OnceValue(func() error { return c.RefreshVersions(ctx) })
	return context.WithValue(ctx, refreshKey{}, refreshOnce)
}

// noteShards remembers whether the index has one shard.
func (c *Client) noteShards(info indexInfo) {
	if info.Settings.Index.Shards == 1 {
		c.unsplitIndex.Store(&info.realName)
	} else {
		c.unsplitIndex.Store(nil)
	}
}

// noteReadFrom takes the real name of the index that has answered a read. A split creates an index
// with another name. So the read before a removal reveals the split, without an extra request.
func (c *Client) noteReadFrom(realName string) {
	unsplit := c.unsplitIndex.Load()
	if unsplit != nil && *unsplit != realName {
		c.unsplitIndex.Store(nil) // until Ready has counted the shards of the new index
	}
}
