// Package erasure stores blobs as six shards on data services, and reads them back from any four.
// Package rs does the encoding; this package adds the network. It streams large blobs one stripe
// (512 KiB) at a time.
package erasure

import (
	"log/slog"

	"gostore/chapter8/apiservice/objectstream"
	"gostore/chapter8/rs"
	"gostore/common/damage"
	"gostore/common/hash"
)

// Client writes and reads blobs. It is safe for concurrent use.
type Client struct {
	dataClient *objectstream.Client
	coder      *rs.Coder
	damageLog  *damage.Log
}

// NewClient returns a client that reaches the data services through dataClient. It logs the damaged
// shards that it reads.
func NewClient(dataClient *objectstream.Client, log *slog.Logger) (*Client, error) {
	coder, err := rs.NewCoder()
	if err != nil {
		return nil, err
	}

	return &Client{dataClient: dataClient, coder: coder, damageLog: damage.NewLog(log)}, nil
}

// shardName returns the name of a shard on a data service.
func shardName(blob rs.Blob, shard int) string {
	return rs.Name(hash.Hash(blob.Hash()), shard)
}
