// Package erasure stores blobs as six shards on data services, and reads them back from any four.
// Package rs does the encoding; this package adds the network. It streams large blobs one stripe
// (512 KiB) at a time.
package erasure

import (
	"log/slog"
	"sync"

	"gostore/chapter10/apiservice/objectstream"
	"gostore/chapter10/buffers"
	"gostore/chapter10/rs"
	"gostore/common/damage"
	"gostore/common/hash"
)

// Client writes and reads blobs. It is safe for concurrent use.
type Client struct {
	dataClient *objectstream.Client
	coder      *rs.Coder
	damageLog  *damage.Log

	stripePool sync.Pool     // unused *rs.Stripe
	filePool   *buffers.Pool // memory for the six shard files of a small blob
}

// NewClient returns a client that reaches the data services through dataClient. It logs the damaged
// shards that it reads.
func NewClient(dataClient *objectstream.Client, log *slog.Logger) (*Client, error) {
	coder, err := rs.NewCoder()
	if err != nil {
		return nil, err
	}

	maxFileSize := int(rs.NewLayout(MaxSmall).MaxShardSize())
	filePool := buffers.New(rs.Shards * maxFileSize)

	return &Client{dataClient: dataClient, coder: coder, damageLog: damage.NewLog(log), filePool: filePool}, nil
}

// newStripe returns a stripe for a blob. It reuses a recycled one if possible.
func (c *Client) newStripe(blob rs.Blob) *rs.Stripe {
	stripe, ok := c.stripePool.Get().(*rs.Stripe)
	if !ok {
		return rs.NewStripe(blob)
	}

	stripe.Renew(blob)
	return stripe
}

// recycle keeps a stripe for reuse. The caller must not use it afterwards.
func (c *Client) recycle(stripe *rs.Stripe) {
	c.stripePool.Put(stripe)
}

// shardName returns the name of a shard on a data service.
func shardName(blob rs.Blob, shard int) string {
	return rs.Name(hash.Hash(blob.Hash()), shard)
}
