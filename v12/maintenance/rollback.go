package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// If Elasticsearch is restored from a snapshot, all newer blobs look like orphans. To notice that, maintenance raises a
// counter in the index, and then stores it on the data services. An index with a lower counter than a data service has
// gone back in time. Then the counter is not raised, so it stays lower, even after a restart, until a recovery.

// counter is safe for concurrent use.
type counter struct {
	live       func() ([]string, error)
	dataClient dataClient
	state      *state

	mu       sync.Mutex
	document document
	highest  int64 // that a data service has had
}

type savedCounter struct {
	Counter int64 `json:"counter"`
}

// check returns an error unless the index is known to be up to date. Call it before removing anything.
func (c *counter) check(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, _, err := c.read(ctx)
	return err
}

// raise checks the index, and raises the counter. From then on, a return to any earlier state is noticed.
func (c *counter) raise(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, addresses, err := c.read(ctx)
	if err == nil {
		err = c.document.Save(ctx, savedCounter{n + 1})
	}
	if errors.Is(err, es.ErrConflict) { // another program has raised it, or the index has just been restored
		_, _, err = c.read(ctx)
		return err
	}
	if err != nil {
		return err
	}
	c.highest = n + 1
	askAll(addresses, func(address string) (any, error) { // a read-only disk keeps an older number
		return nil, c.dataClient.SetCounter(ctx, address, n+1)
	})
	return nil
}

// read returns the counter, and the data services that have responded. It asks them before the index, because another
// program may be raising the counter.
func (c *counter) read(ctx context.Context) (n int64, addresses []string, err error) {
	if addresses, err = c.live(); err != nil {
		return 0, nil, err
	}
	onDisks := askAll(addresses, func(address string) (int64, error) { return c.dataClient.Counter(ctx, address) })
	if addresses = slices.Collect(maps.Keys(onDisks)); len(addresses) <= c.state.numDown(addresses) {
		return 0, nil, errors.New("too few data services respond to confirm that the metadata is up to date")
	}
	c.highest = slices.Max(slices.AppendSeq([]int64{c.highest}, maps.Values(onDisks)))
	var saved savedCounter
	if err := c.document.Load(ctx, &saved); err != nil {
		return 0, nil, err
	}
	message := ""
	if saved.Counter < c.highest {
		err = fmt.Errorf("%w (from counter %d to %d)", es.ErrOutdated, c.highest, saved.Counter)
		message = err.Error()
	}
	if message != c.state.get().RolledBack { // or the journal would cause a save of the report every two seconds
		c.state.update(func(r *report) { r.RolledBack = message })
	}
	return max(saved.Counter, c.highest), addresses, err
}

// perPartition returns a function to call before each removal. It checks the index again if the blob is in another
// partition than the one before. It is safe for concurrent use.
func (c *counter) perPartition() func(context.Context, hash.Hash) error {
	var mu sync.Mutex
	partition, err := -1, error(nil)
	return func(ctx context.Context, blob hash.Hash) error {
		mu.Lock()
		defer mu.Unlock()
		if int(blob[0]) != partition {
			partition, err = int(blob[0]), c.check(ctx)
		}
		return err
	}
}

// run raises the counter every minute, until ctx is done.
func (c *counter) run(ctx context.Context) {
	for sleep(ctx, time.Minute); ctx.Err() == nil; sleep(ctx, time.Minute) {
		if err := c.raise(ctx); err != nil && ctx.Err() == nil {
			c.state.log.Warn("cannot raise the counter", "error", err)
		}
	}
}
