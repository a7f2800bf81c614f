package erasure

import (
	"context"
	"io"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// A mismatched shard has valid checksums, but contains the data of another blob. Disk errors do not
// cause that, people do. The blob's hash reveals that there is a mismatched shard, but not which
// one it is.

// FindValid returns the locations of up to four shards that decode to a blob with the right hash.
// If it finds no such shards, all locations in the result are "".
// It reads the blob up to fifteen times, leaving out a different pair of shards each time.
func (c *Client) FindValid(ctx context.Context, blob rs.Blob, locations placement.Locations) placement.Locations {
	for first := range rs.Shards {
		for second := range first { // only lower numbers, so each pair comes up once
			others := locations // copies the array, so locations stays unchanged
			others[first] = ""
			others[second] = ""

			if err := c.Verify(ctx, blob, others); err == nil {
				return others
			}
		}
	}
	return placement.Locations{}
}

// Verify reads the whole blob. It returns an error if that fails, or if the blob has the wrong
// hash.
func (c *Client) Verify(ctx context.Context, blob rs.Blob, locations placement.Locations) error {
	reader := c.Open(ctx, blob, locations)
	defer reader.Close()

	if _, err := io.Copy(io.Discard, reader); err != nil {
		return err
	}

	// The reader checks the hash when it loads the last bytes, but an empty blob has none.
	return hash.Check(reader.hasher, blob.Hash())
}
