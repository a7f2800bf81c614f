package leases

import (
	"context"
	"maps"

	"gostore/chapter12/es"
)

// CheckVersion returns an error if it is known that a version cannot be added now. The version needs
// no hash yet. Call it before you store a client's shards. Normally it sends no request.
func (c *Client) CheckVersion(ctx context.Context, version es.Metadata) error {
	if err := c.CheckClock(); err != nil {
		return err
	}
	if err := c.esClient.CheckWritable(ctx, version.Name); err != nil {
		return err
	}

	// Use a copy, because the real retention counts from when the version is added.
	trial := es.Metadata{Name: version.Name, Hash: "any", Headers: maps.Clone(version.Headers)}
	_, err := c.ApplyDefault(ctx, &trial)
	return err
}

// CheckPiece is like CheckVersion for an upload that also needs records.
func (c *Client) CheckPiece(ctx context.Context, version es.Metadata) error {
	if err := c.CheckVersion(ctx, version); err != nil {
		return err
	}
	return c.esClient.Uploads().CheckWritable(ctx)
}
