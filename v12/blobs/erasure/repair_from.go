package erasure

import (
	"context"
	"io"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// RepairFrom is like Repair for a blob that may be lost, because it has its bytes in content. It
// reads them only if the stored blob is damaged, and then stores them as safely as a PUT does. It
// returns how many shards are new. If content has the wrong hash, it stores nothing.
//
// It takes no lease, so a document must name the blob already.
func (r *Repairer) RepairFrom(ctx context.Context, blob rs.Blob, content io.Reader) (written int, err error) {
	locations, _, err := r.locate(ctx, blob) // like a PUT, it does not need all replies
	if err != nil {
		return 0, err
	}
	if r.isIntact(ctx, blob, locations) {
		return 0, nil
	}

	order, err := r.findCandidates(blob, rs.DataShards)
	if err != nil {
		return 0, err
	}

	// Send all shards, and to their homes. Those that are left may be corrupt or in another encoding.
	var nowhere placement.Locations
	targets := nowhere.PlanWrite(blob.Layout, order)

	verified := hash.NewReader(content, blob.Hash(), blob.Size())
	stripes := r.client.EncodeStripes(ctx, blob, verified)
	old := Located{Blob: blob, Locations: locations}
	_, written, err = r.client.WriteOver(ctx, old, stripes, targets, order, WriteQuorum(blob.Layout))
	return written, err
}

// isIntact reports whether a blob lacks no shard that a data service could take, and can be read to
// its end without meeting damage.
func (r *Repairer) isIntact(ctx context.Context, blob rs.Blob, locations placement.Locations) bool {
	if r.hasBetterLocation(blob, locations) {
		return false
	}

	reader := r.client.Open(ctx, blob, locations)
	defer reader.Close()

	_, err := io.Copy(io.Discard, reader)
	return err == nil && !reader.Damaged()
}
