// Package erasure stores blobs as six shards on data services, and reads them back from any four. Package rs does
// the encoding; this package adds the network. It streams large blobs one stripe at a time.
package erasure

import (
	"sync"

	"gostore/chapter12/apiservice/objectstream"
	"gostore/chapter12/buffers"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// Client writes and reads blobs. It is safe for concurrent use.
type Client struct {
	dataClient *objectstream.Client
	coder      *rs.Coder

	stripes sync.Pool     // unused *rs.Stripe
	files   *buffers.Pool // for the shard files of a small blob
}

// NewClient returns a client.
func NewClient(dataClient *objectstream.Client) (*Client, error) {
	coder, err := rs.NewCoder()
	if err != nil {
		return nil, err
	}
	largest := rs.NewBlob(MaxSmall, [32]byte{})
	return &Client{dataClient: dataClient, coder: coder, files: buffers.New(rs.Shards * int(largest.MaxShardSize()))}, nil
}

// newStripe returns a stripe for a blob. It reuses a recycled one if possible.
func (c *Client) newStripe(b rs.Blob) *rs.Stripe {
	if s, ok := c.stripes.Get().(*rs.Stripe); ok {
		s.Renew(b)
		return s
	}
	return rs.NewStripe(b)
}

// recycle keeps a stripe for reuse. The caller must not use it afterwards.
func (c *Client) recycle(s *rs.Stripe) { c.stripes.Put(s) }

// name returns the name of a shard on a data service.
func name(b rs.Blob, shard int) string { return rs.Name(hash.Hash(b.Hash()), shard) }
