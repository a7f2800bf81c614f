package erasure

import (
	"context"
	"io"

	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// A mismatched shard has valid checksums, but contains the data of another blob. Disk errors do not cause that, people
// do. The blob's hash reveals that there is a mismatched shard, but not which one it is.

// FindValid returns up to four shards that decode to a blob with the right hash, or none. It reads the blob up to
// fifteen times, leaving out a different pair of shards each time.
func (c *Client) FindValid(ctx context.Context, blob rs.Blob, located placement.Locations) placement.Locations {
	for a := range located {
		for b := range a {
			others := located
			others[a], others[b] = "", ""
			if c.Verify(ctx, blob, others) == nil {
				return others
			}
		}
	}
	return placement.Locations{}
}

// Verify reads the whole blob. The reader checks the hash at the end.
func (c *Client) Verify(ctx context.Context, b rs.Blob, located placement.Locations) error {
	reader := c.Open(ctx, b, located)
	defer reader.Close()
	if _, err := io.Copy(io.Discard, reader); err != nil {
		return err
	}
	return hash.Check(reader.sum, b.Hash()) // an empty blob has no last stripe
}
