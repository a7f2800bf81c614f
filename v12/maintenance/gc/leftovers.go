package gc

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"gostore/common/hash"
)

// maxLeftovers limits the memory for leftovers to 16 MB.
const maxLeftovers = 2_000_000

// leftovers are the blobs that a pass has left on disk, although no version needs them. Their
// tombstones and records must go on listing them, or they would become unexpected orphans.
//
// A blob that is mistaken for a leftover only keeps a list for longer. So the first eight bytes of
// a hash are enough. And when there is no more room, all higher hashes count as leftovers.
type leftovers struct {
	prefixes []uint64
	allFrom  uint64    // the lowest prefix that did not fit
	searched time.Time // when the pass began; zero if the clock is wrong
}

func newLeftovers(searched time.Time) leftovers {
	return leftovers{allFrom: math.MaxUint64, searched: searched}
}

func (l *leftovers) add(blobHash hash.Hash) {
	prefix := binary.BigEndian.Uint64(blobHash[:])
	if len(l.prefixes) == maxLeftovers {
		l.allFrom = min(l.allFrom, prefix)
		return
	}
	l.prefixes = append(l.prefixes, prefix)
}

// mayHave reports whether a blob may be a leftover. l.prefixes must be sorted.
func (l *leftovers) mayHave(blobHash hash.Hash) bool {
	prefix := binary.BigEndian.Uint64(blobHash[:])
	_, found := slices.BinarySearch(l.prefixes, prefix)
	return found || prefix >= l.allFrom
}

// dropLists removes the list of blobs from each tombstone that lists no leftover. An error wraps
// errGarbageRemains.
func (c *Collector) dropLists(ctx context.Context) error {
	if c.missedDataService {
		return nil // it may have more leftovers
	}
	if c.leftovers.searched.IsZero() {
		return nil // the clock is wrong, so no tombstone is old
	}

	// Recent tombstones keep their lists, because the last pass may still have seen their versions.
	before := c.leftovers.searched.Add(-c.cfg.OrphanAge)
	if err := c.references.DropLists(ctx, before, c.leftovers.mayHave); err != nil {
		return fmt.Errorf("%w: %w", errGarbageRemains, err)
	}
	return nil
}
