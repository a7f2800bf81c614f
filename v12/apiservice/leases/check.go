package leases

import (
	"context"
	"fmt"

	"gostore/common/hash"
)

// CheckVersion returns an error if it is known that no version of the named object can be added
// now. Call it before you store a client's shards. Normally it sends no request.
func (c *Client) CheckVersion(ctx context.Context, name string) error {
	if err := c.CheckClock(); err != nil {
		return err
	}
	return c.esClient.CheckWritable(ctx, name)
}

// CheckPiece is like CheckVersion for an upload that also needs records.
func (c *Client) CheckPiece(ctx context.Context, name string) error {
	if err := c.CheckVersion(ctx, name); err != nil {
		return err
	}
	return c.esClient.Uploads().CheckWritable(ctx)
}

// WithOrphan adds to the error of an upload that it may have left shards of a blob behind. Only the
// log shows that. The manual searches the log for it, to tell failed uploads from lost metadata.
func WithOrphan(err error, blobHash hash.Hash) error {
	return fmt.Errorf("%w (orphan=%s)", err, blobHash.Hex())
}
