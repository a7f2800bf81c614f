package erasure

import (
	"context"
	"errors"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/budget"
	"gostore/common/hash"
)

// Located is a blob, and the data services that may already hold its shards.
type Located struct {
	Blob      rs.Blob
	Locations placement.Locations
}

// WriteOver is like Write, but a stored blob keeps its encoding, because blocks from different
// compressor versions cannot be decoded together. The stored table shows whether ours is the same,
// so normally no block is read. If it differs, the new shards are made from the stored ones.
//
// It reads nothing before the last stripe has arrived, and so has proved the hash. Otherwise a client
// could announce a hash, send other bytes, and tell from the delay that the blob exists.
func (c *Client) WriteOver(ctx context.Context, old Located, stripes Stripes, to placement.Locations,
	order placement.Order, quorum int) (stored placement.Locations, written int, err error) {
	writers := newShardWriters(to, order, quorum)
	if err := writers.upload(ctx, c.dataClient, old.Blob, stripes); err != nil {
		return placement.Locations{}, 0, err
	}

	reader := c.Open(ctx, old.Blob, old.Locations)
	defer reader.Close()
	reader.mayBeNew = true

	if !reader.hasOtherEncoding(writers.table) {
		return writers.commit(ctx)
	}

	// Our uploads wait meanwhile, to replace the stored blob if it is unreadable.
	stored, written, err = c.Write(ctx, old.Blob, reader.Stripes(), to, order, quorum)
	if errors.Is(err, rs.ErrTooFewShards) || errors.Is(err, hash.ErrMismatch) {
		return writers.commit(ctx)
	}

	writers.drop(ctx)
	return stored, written, err
}

// hasOtherEncoding reports whether enough shards for a read share a table that differs from ours.
func (r *Reader) hasOtherEncoding(ours *rs.Table) bool {
	freePermit := budget.TakePermit(r.ctx)
	defer freePermit()

	if err := r.findTable(); err != nil {
		return false // the blob is new or unreadable
	}
	return r.table.Encoding() != ours.Encoding()
}
