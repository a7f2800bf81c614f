package gc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/maintenance/inventory"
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
	// maxSingles is how many orphans get an entry of their own there. The rest of the document has
	// room for one entry for each group.
	maxSingles = maxFirstSeen - numGroups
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
			"either uploads have failed, or objects have lost their metadata; "+
			`the logs of the API services name what failed uploads have left ("orphan="), `+
			`so compare them as in "Many unexpected orphans" in docs/operations.md; `+
			"if no object is missing, set MAINTENANCE_FORCE=%d to delete the orphans for good",
			orphans, found.numBlobs, orphans)
	}
	return nil
}

// addUnexpected notes that this pass has seen a group of unexpected orphans.
func (c *Collector) addUnexpected(found *candidates, orphans group) {
	found.numUnexpected += found.firstSeen.record(orphans, c.cfg)

	old := found.firstSeen.oldAmong(orphans, c.cfg)
	if len(found.old)+len(old) > c.batchOrphans {
		found.isFull = true
		return
	}
	found.old = append(found.old, old...)
}

// queueUnexpected adds the unexpected orphans that are old enough to queue. If they did not fit
// into found, it walks the store once more. That walk takes only orphans that the first one has
// counted.
func (c *Collector) queueUnexpected(ctx context.Context, found candidates, queue *removalQueue) error {
	// Too many unexpected orphans suggest that the index has lost versions, so they all stay. The
	// expected ones must go anyway, or the disks fill up.
	if limitErr := c.checkUnexpectedLimit(found); limitErr != nil {
		return nil // finishPass reports it
	}

	if !found.isFull {
		return queue.add(ctx, found.old)
	}

	return c.walk(ctx, func(_ inventory.Page, unexpected []group) error {
		var old []inventory.Blob
		for _, orphans := range unexpected {
			old = append(old, found.firstSeen.oldAmong(orphans, c.cfg)...)
		}
		return queue.add(ctx, old)
	})
}

// firstSeen says when each unexpected orphan was first seen, in milliseconds since 1970, by the
// start of its hash. Elasticsearch stores these times, because with -once every pass is a new
// process.
//
// If there are too many orphans for that, each further group shares one entry. Its key depends on
// all members, so a new orphan never inherits the age of the others: the group starts again.
type firstSeen struct {
	Current    map[string]int64 `json:"first"` // the orphans that this pass has found; 0 for new ones
	previous   map[string]int64 // those that the previous pass has found
	now        time.Time        // when the walk began; zero if the clock is wrong
	maxSingles int
}

// record notes that this pass has seen a group, and returns how many of its orphans count toward
// the limit of checkUnexpectedLimit: those that were first seen OrphanAge ago, or all if they share
// an entry.
func (s *firstSeen) record(orphans group, cfg Config) (count int64) {
	if s.now.IsZero() {
		return 0
	}
	if len(s.Current)+len(orphans) > s.maxSingles {
		s.carryOver(orphans.key())
		return int64(len(orphans))
	}

	for _, orphan := range orphans {
		key := keyOf(orphan.Hash)
		s.carryOver(key)
		if s.hasAge(key, cfg.OrphanAge) {
			count++
		}
	}
	return count
}

// carryOver adds an entry, with its time from the previous pass if it has one.
func (s *firstSeen) carryOver(key string) {
	first := s.previous[key]
	if first > time.Now().UnixMilli() {
		first = 0 // a wrong clock has saved it
	}
	s.Current[key] = first
}

// hasAge reports whether this pass has recorded an entry that is at least so old.
func (s *firstSeen) hasAge(key string, age time.Duration) bool {
	first := s.Current[key]
	return first != 0 && s.now.Sub(time.UnixMilli(first)) >= age
}

// oldAmong returns the orphans of a group that this pass has recorded, and that are old enough to
// be removed.
func (s *firstSeen) oldAmong(orphans group, cfg Config) []inventory.Blob {
	minAge := max(cfg.OrphanAge, cfg.UploadAge)
	if s.hasAge(orphans.key(), minAge) {
		return orphans
	}

	var old []inventory.Blob
	for _, orphan := range orphans {
		if s.hasAge(keyOf(orphan.Hash), minAge) {
			old = append(old, orphan)
		}
	}
	return old
}

// keyOf returns the key of a hash in firstSeen.
func keyOf(blobHash hash.Hash) string {
	return blobHash.Hex()[:keyLength]
}

// loadFirstSeen loads the times at which earlier passes first saw the unexpected orphans.
func (c *Collector) loadFirstSeen(ctx context.Context) (*firstSeen, error) {
	var saved firstSeen
	if err := c.firstSeen.Load(ctx, &saved); err != nil {
		return nil, err
	}

	return &firstSeen{
		Current:    map[string]int64{},
		previous:   saved.Current,
		now:        c.clock.Now(),
		maxSingles: c.maxSingles,
	}, nil
}

// saveFirstSeen saves for the next pass when the unexpected orphans were first seen.
func (c *Collector) saveFirstSeen(ctx context.Context, times *firstSeen) error {
	if times.now.IsZero() {
		return nil // the clock is wrong, so this pass has recorded nothing
	}

	// A new orphan may have appeared hours after the pass began, so its age counts from the end.
	end := c.clock.Stamp().UnixMilli()
	for key, first := range times.Current {
		if first == 0 {
			times.Current[key] = end
		}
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
