package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"gostore/chapter10/es"
	"gostore/common/hash"
)

// An orphan is expected if a tombstone or a record lists it as removed: somebody has removed it on purpose. An
// unexpected one belongs to a PUT that has failed or is still running, or Elasticsearch has lost its version. So the
// collector waits until it has seen such an orphan for UPLOAD_AGE, and keeps them all if there are too many.

// maxFirstSeen limits the document with the unexpected orphans to 7 MB.
const maxFirstSeen = 200_000

// tooMany returns an error if failed PUTs are an unlikely reason for so many unexpected orphans.
func (c *collector) tooMany(found findings) error {
	n, total := found.unexplained, found.total
	if n > c.force && (n*10 > total && n >= 100 || n*2 > total && n >= 10) {
		return fmt.Errorf("%d of %d blobs are orphans that no deletion explains: "+
			"restore the metadata, or set MAINTENANCE_FORCE=%d if that is right", n, total, n)
	}
	return nil
}

// firstSeen says when each unexpected orphan was first seen, in milliseconds since 1970, by the start of its hash.
// These times are kept in Elasticsearch, because with -once every pass is a new process.
type firstSeen struct {
	First  map[string]int64 `json:"first"` // according to this pass
	before map[string]int64 // according to the previous one
	now    time.Time        // zero if the clock is wrong
}

// see notes an unexpected orphan. It counts toward the safety limit once it was first seen orphanAge ago, or if the
// table is full. It is old enough to be removed after uploadAge too.
func (s *firstSeen) see(orphan hash.Hash, orphanAge, uploadAge time.Duration) (counts, isOld bool) {
	if s.now.IsZero() {
		return false, false
	}
	if len(s.First) == maxFirstSeen {
		return true, false
	}
	key, now := orphan.Hex()[:16], s.now.UnixMilli()
	s.First[key] = min(cmp.Or(s.before[key], now), now)
	age := time.Duration(now-s.First[key]) * time.Millisecond
	return age >= orphanAge, age >= max(orphanAge, uploadAge)
}

// document is implemented by es.Document.
type document interface {
	Load(ctx context.Context, v any) error
	Save(ctx context.Context, v any) error
}

// recall loads the times at which earlier passes first saw the orphans.
func (c *collector) recall(ctx context.Context) (*firstSeen, error) {
	var saved firstSeen
	err := c.firstSeen.Load(ctx, &saved)
	return &firstSeen{map[string]int64{}, saved.First, c.clock.now()}, err
}

// remember saves these times for the next pass, unless another maintenance program has just saved its own.
func (c *collector) remember(ctx context.Context, s *firstSeen) error {
	if s.now.IsZero() || maps.Equal(s.First, s.before) {
		return nil
	}
	if err := c.firstSeen.Save(ctx, s); !errors.Is(err, es.ErrConflict) {
		return err
	}
	return nil
}

// leftovers are the blobs that a pass has found in tombstones and on disk, but in no version. Only they still need an
// explanation.
type leftovers struct {
	blobs    []es.Blob
	searched time.Time // when the pass began; zero if there may be more
}

// add adds the leftovers of a page. isComplete is false if a data service that may have more is down.
func (l *leftovers) add(removed, named es.BlobSet, isComplete bool) {
	for blob, r := range removed {
		if r.ByVersion && !named[blob].ByVersion {
			l.blobs = append(l.blobs, es.Blob{Hash: blob, Size: r.Size})
		}
	}
	if !isComplete || len(l.blobs) > 3*maxFound {
		*l = leftovers{}
	}
}

// dropLists drops the lists of those tombstones that explain no leftover. It spares recent ones, because the last pass
// may still have seen their versions.
func (c *collector) dropLists(ctx context.Context) error {
	if c.leftovers.searched.IsZero() {
		return nil
	}
	if err := c.references.DropLists(ctx, c.leftovers.searched.Add(-c.interval), c.leftovers.blobs); err != nil {
		return fmt.Errorf("%w: %w", errRemain, err)
	}
	return nil
}
