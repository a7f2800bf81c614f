package journal

import (
	"context"
	"fmt"

	"gostore/chapter12/es"
)

// A recovery changes nothing on the disks, because it may be a rehearsal in a spare Elasticsearch.
// Its index replaces all others only when maintenance adopts it: the counter jumps to the new
// epoch, so that every other index is behind the disks.

// adoptIfRecovered adopts the index if a recovery has left it. head is the newest pointer.
func (w *Writer) adoptIfRecovered(ctx context.Context, head Head) error {
	counter, err := w.Metadata.Counter().Load(ctx)
	if err != nil {
		return err
	}
	if counter.Recovered == nil {
		return nil
	}

	if head.hasMovedOn(counter) {
		return fmt.Errorf("%w (the index was recovered from segment %d, but the journal has moved on)",
			es.ErrOutdated, counter.Recovered.Segment)
	}
	return w.Adopt(ctx)
}

// checkAdopted returns an error that wraps es.ErrConflict if a recovery has ended since
// adoptIfRecovered. The round must not add a segment then: the journal would seem to have moved on,
// and the index could never be adopted.
func (w *Writer) checkAdopted(ctx context.Context) error {
	counter, err := w.Metadata.Counter().Load(ctx)
	if err != nil {
		return err
	}
	if counter.Recovered != nil {
		return fmt.Errorf("the index was recovered while the journal read it: %w", es.ErrConflict)
	}
	return nil
}

// hasMovedOn reports whether counter is that of a recovered index which lacks the newest segments.
// The store has then gone on with another index.
func (h *Head) hasMovedOn(counter es.Counter) bool {
	return counter.Recovered != nil && h.Number > counter.Recovered.Segment
}
