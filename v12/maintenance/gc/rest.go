package gc

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/maintenance/space"
)

// A walk reads all references and the lists of all disks. If it has left no orphan, the next one
// would find nothing, unless a blob has been given up since. So the collector skips it. Skipping
// removes nothing, so a mistake here can only leave an orphan for a day.

// maxRest is the longest time between two walks.
const maxRest = 24 * time.Hour

// lastWalk is what the collector stores about its last walk.
type lastWalk struct {
	// Cursors are from before the walk. They are nil unless it was complete and left no orphan.
	Cursors es.Cursors `json:"cursors"`
	Ended   time.Time  `json:"ended"`
}

// walkIfNeeded finds orphans and removes them, unless there can be none. Its errors are those of
// pass.
func (c *Collector) walkIfNeeded(ctx context.Context, epoch int64) error {
	last, err := c.loadLastWalk(ctx)
	if err != nil {
		return err
	}

	hasRemoved, cursors, err := c.references.RemovedSince(ctx, last.Cursors)
	if err != nil {
		return err
	}
	if !hasRemoved && !c.isWalkDue(ctx, last) {
		return nil
	}

	c.sawUnexpected = false
	walkErr := c.walkAndRemove(ctx, epoch)
	if ctx.Err() != nil {
		return ctx.Err()
	}

	next := lastWalk{Ended: c.clock.Stamp()}
	if walkErr == nil && !c.hasLeftOrphans() {
		next.Cursors = cursors
	}

	// If the old document stays, whatever has caused this walk causes the next one too.
	err = c.lastWalk.Save(ctx, next)
	if err != nil && !errors.Is(err, es.ErrConflict) {
		c.log.Warn("cannot save the result of the walk", "error", err)
	}
	return walkErr
}

// loadLastWalk returns the saved document, or the zero value if it is missing or damaged.
func (c *Collector) loadLastWalk(ctx context.Context) (lastWalk, error) {
	var source json.RawMessage
	if err := c.lastWalk.Load(ctx, &source); err != nil {
		return lastWalk{}, err
	}

	var saved lastWalk
	if json.Unmarshal(source, &saved) != nil {
		saved = lastWalk{}
	}
	return saved, nil
}

// hasLeftOrphans reports whether the disks may still have an orphan that the walk was meant to find.
func (c *Collector) hasLeftOrphans() bool {
	return c.missedDataService || c.sawUnexpected || len(c.leftovers.prefixes) > 0
}

// isWalkDue reports whether to look for orphans that no removal announces, such as those of a PUT
// that has failed.
func (c *Collector) isWalkDue(ctx context.Context, last lastWalk) bool {
	if time.Since(last.Ended).Abs() >= maxRest { // the clock may have gone back
		return true
	}

	counted := c.state.Get().OrphansCounted.Round(0) // only the wall clock can be compared with Ended
	if counted.After(last.Ended) && !counted.After(time.Now()) {
		return true
	}
	return c.mayBeShortOfSpace(ctx)
}

// mayBeShortOfSpace reports whether a live data service is short of space, or does not say.
func (c *Collector) mayBeShortOfSpace(ctx context.Context) bool {
	addresses, err := c.liveDataServices()
	if err != nil {
		return true
	}

	usedBytes := task.FanOut(addresses, func(address string) (int64, error) {
		return c.dataClient.Used(ctx, address)
	})
	for _, address := range addresses {
		used, hasResponded := usedBytes[address]
		disk := space.Disk{Used: used, Free: c.freeBytes(address)}
		if !hasResponded || disk.IsShort() {
			return true
		}
	}
	return false
}
