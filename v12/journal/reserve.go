package journal

import (
	"context"
	"fmt"

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/rs"
	"gostore/common/peer"
)

// Clients must leave a reserve on each disk. The changes may use all of it, because the collector
// frees no space until the journal has the deletions. A checkpoint is as large as the index, and
// can wait. So it gets only half.

// maxShardSize is about the size of a full segment's shard.
const maxShardSize = maxBytes / rs.DataShards

// reserve returns how much of the disks' reserve s may use.
func (s *segment) reserve() objectstream.Reserve {
	if s.hasCopies {
		return objectstream.HalfReserve
	}
	return objectstream.WholeReserve
}

// roundWithinReserve runs a round. If the disks refuse its segment, it tries again with the changes
// alone. Once it has all of them, it still returns the refusal if the journal has no checkpoint, so
// that the collector does not wait for one.
func (w *Writer) roundWithinReserve(ctx context.Context) error {
	const onlyChanges = true

	firstErr := w.round(ctx, !onlyChanges)
	if !peer.IsFull(firstErr) {
		return firstErr
	}

	if err := w.round(ctx, onlyChanges); err != nil {
		return err
	}
	if w.lacksOnlyCheckpoint {
		return fmt.Errorf("a checkpoint needs space: %w", firstErr)
	}
	return nil
}

// hasSpace reports whether a full segment fits on the disks without using their reserve.
func (d *Disks) hasSpace() bool {
	const needed = 0 // with a higher number, Choose might return data services without space too

	candidates, _ := d.dataServices.Choose(maxShardSize, needed) // after an error there are none
	return len(candidates) >= rs.DataShards
}

// hasSpaceForCheckpoint is like hasSpace, but counts half of the reserve.
func (d *Disks) hasSpaceForCheckpoint() bool {
	const needed = 0 // as in hasSpace

	candidates, _ := d.dataServices.ChooseForRepair(maxShardSize, needed) // after an error there are none
	return len(candidates) >= rs.DataShards
}
