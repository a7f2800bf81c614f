package gc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gostore/chapter10/es"
	"gostore/chapter10/maintenance/inventory"
	"gostore/common/hash"
)

// An orphan is a blob that nothing refers to. It is expected if a tombstone (the document that
// replaces a removed version) or an upload's record lists it as removed: somebody has removed it on
// purpose. An unexpected one belongs to a PUT that has failed or is still running, or Elasticsearch
// has lost its version. So the collector waits until it has seen such an orphan for UPLOAD_AGE, and
// keeps them all if there are too many.

const (
	// maxFirstSeen limits the document with the unexpected orphans to 7 MB.
	maxFirstSeen = 200_000
	// keyLength is how many hex digits of a hash identify an orphan in that document.
	keyLength = 16
)

// checkUnexpectedLimit returns an error if there are too many unexpected orphans: so many that
// failed PUTs are an unlikely reason.
func (c *Collector) checkUnexpectedLimit(found candidates) error {
	orphans := found.numUnexpected
	if orphans <= c.cfg.Force {
		return nil
	}

	overATenth := orphans >= 100 && orphans*10 > found.numBlobs
	overHalf := orphans >= 10 && orphans*2 > found.numBlobs
	if overATenth || overHalf {
		return fmt.Errorf("%d of %d blobs are orphans that no deletion explains: "+
			"restore the metadata, or set MAINTENANCE_FORCE=%d to delete them for good",
			orphans, found.numBlobs, orphans)
	}
	return nil
}

// addUnexpected notes that this pass has seen an unexpected orphan, and adds it to found if it is
// old enough.
func (c *Collector) addUnexpected(found *candidates, orphan inventory.Blob) {
	countsTowardLimit, isOld := found.firstSeen.record(orphan.Hash, c.cfg)
	if countsTowardLimit {
		found.numUnexpected++
	}
	if !isOld {
		return
	}

	if c.admit(found, orphan) {
		found.unexpected = append(found.unexpected, orphan)
	}
}

// removable returns a new slice with the candidates that this pass may remove.
func (c *Collector) removable(found candidates) []inventory.Blob {
	// Too many unexpected orphans suggest that the index has lost versions, so they all stay. The
	// expected ones must go anyway, or the disks fill up.
	if err := c.checkUnexpectedLimit(found); err != nil {
		return slices.Clone(found.expected)
	}
	return slices.Concat(found.expected, found.unexpected)
}

// firstSeen says when each unexpected orphan was first seen, in milliseconds since 1970, by the
// start of its hash. Elasticsearch stores these times, because with -once every pass is a new
// process.
type firstSeen struct {
	Current  map[string]int64 `json:"first"` // the orphans that this pass has found
	previous map[string]int64 // those that the previous pass has found
	now      time.Time        // zero if the clock is wrong
}

// record notes that this pass has seen an unexpected orphan. The orphan counts toward the limit of
// checkUnexpectedLimit if it was first seen OrphanAge ago, or if s.Current is full. It is old
// enough to be removed when UploadAge has passed too.
func (s *firstSeen) record(orphan hash.Hash, cfg Config) (countsTowardLimit, isOld bool) {
	if s.now.IsZero() {
		return false, false
	}
	if len(s.Current) == maxFirstSeen {
		return true, false
	}

	key := orphan.Hex()[:keyLength]
	now := s.now.UnixMilli()
	first := s.previous[key]
	if first == 0 || first > now {
		first = now
	}
	s.Current[key] = first

	age := time.Duration(now-first) * time.Millisecond
	countsTowardLimit = age >= cfg.OrphanAge
	isOld = age >= max(cfg.OrphanAge, cfg.UploadAge)
	return countsTowardLimit, isOld
}

// loadFirstSeen loads the times at which earlier passes first saw the unexpected orphans.
func (c *Collector) loadFirstSeen(ctx context.Context) (*firstSeen, error) {
	var saved firstSeen
	if err := c.firstSeen.Load(ctx, &saved); err != nil {
		return nil, err
	}

	return &firstSeen{
		Current:  map[string]int64{},
		previous: saved.Current,
		now:      c.clock.Now(),
	}, nil
}

// saveFirstSeen saves for the next pass when the unexpected orphans were first seen.
func (c *Collector) saveFirstSeen(ctx context.Context, times *firstSeen) error {
	if times.now.IsZero() {
		return nil // the clock is wrong, so this pass has recorded nothing
	}
	if maps.Equal(times.Current, times.previous) {
		return nil
	}

	err := c.firstSeen.Save(ctx, times)
	if errors.Is(err, es.ErrConflict) {
		return nil // another maintenance program has just saved its own
	}
	return err
}
