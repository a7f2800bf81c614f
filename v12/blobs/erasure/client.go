// Package erasure stores blobs as six shards on data services, and reads them back from any four.
// Package rs does the encoding; this package adds the network. It streams large blobs one stripe
// (512 KiB) at a time.
package erasure

import (
	"log/slog"
	"sync"

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/internal/buffers"
	"gostore/chapter12/rs"
	"gostore/common/damage"
	"gostore/common/hash"
)

// Client writes and reads blobs. It is safe for concurrent use.
type Client struct {
	dataClient *objectstream.Client
	coder      *rs.Coder
	damageLog  *damage.Log

	stripePool sync.Pool     // unused *rs.Stripe
	dataPool   *buffers.Pool // memory for the bytes of one stripe of a body
	filePool   *buffers.Pool // memory for the six shard files of a small blob

	largeFilePool *buffers.Pool // the same for a blob of up to MaxWhole bytes
}

// NewClient returns a client that reaches the data services through dataClient. It logs the damaged
// shards that it reads.
func NewClient(dataClient *objectstream.Client, log *slog.Logger) (*Client, error) {
	coder, err := rs.NewCoder()
	if err != nil {
		return nil, err
	}

	client := &Client{
		dataClient:    dataClient,
		coder:         coder,
		damageLog:     damage.NewLog(log),
		dataPool:      buffers.New(rs.StripeSize),
		filePool:      buffers.New(shardFilesSize(MaxSmall)),
		largeFilePool: buffers.New(shardFilesSize(MaxWhole)),
	}
	return client, nil
}

// WithReserve returns a client whose Write may use the reserve of the disks.
func (c *Client) WithReserve(reserve objectstream.Reserve) *Client {
	return &Client{
		dataClient:    c.dataClient.WithReserve(reserve),
		coder:         c.coder,
		damageLog:     c.damageLog,
		dataPool:      c.dataPool,
		filePool:      c.filePool,
		largeFilePool: c.largeFilePool,
	}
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
