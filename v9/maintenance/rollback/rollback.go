// Package rollback notices when the metadata has gone back in time.
//
// If Elasticsearch is restored from a snapshot, all newer blobs look like orphans: no version
// refers to them, so they would be removed. To notice that, maintenance raises a counter in the
// index, and then stores it on the data services. An index with a lower counter than a data service
// has gone back in time. Then the counter is not raised, so it stays lower, even after a restart,
// until an operator agrees.
package rollback

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"gostore/chapter9/es"
	"gostore/chapter9/maintenance/status"
	"gostore/chapter9/maintenance/task"
	"gostore/common/hash"
)

// Counter compares the counter in the index with its copies on the data services. It is safe for
// concurrent use.
type Counter struct {
	// Accepted is ACCEPT_ROLLBACK: going back from exactly this number is not an error. Set it
	// before the first use.
	Accepted int64

	live       func() ([]string, error) // addresses of the data services
	dataClient dataClient
	state      *status.State
	log        *slog.Logger

	mu       sync.Mutex
	document document
	highest  int64 // the highest counter that a data service has had
}

// dataClient is implemented by objectstream.Client.
type dataClient interface {
	Counter(ctx context.Context, address string) (int64, error)
	SetCounter(ctx context.Context, address string, n int64) error
}

// document is implemented by es.Document.
type document interface {
	Load(ctx context.Context, v any) error
	Save(ctx context.Context, v any) error
}

// savedCounter is the content of the document.
type savedCounter struct {
	Counter int64 `json:"counter"`
}

// NewCounter returns the counter in document, which must be in the same index as the versions.
func NewCounter(document document, live func() ([]string, error), dataClient dataClient,
	state *status.State, log *slog.Logger) *Counter {
	return &Counter{document: document, live: live, dataClient: dataClient, state: state, log: log}
}

// Check returns an error unless the index is known to be up to date. Call it before removing
// anything.
func (c *Counter) Check(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	_, _, err := c.readAndCheck(ctx)
	return err
}

// Raise checks the index, and raises the counter. From then on, Check notices a return to any
// earlier state.
func (c *Counter) Raise(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	current, responding, err := c.readAndCheck(ctx)
	if err != nil {
		return err
	}

	next := current + 1
	err = c.document.Save(ctx, savedCounter{Counter: next})
	if errors.Is(err, es.ErrConflict) {
		// Another program has raised the counter, which is as good. Or the index has just been
		// restored, so check again.
		_, _, err = c.readAndCheck(ctx)
		return err
	}
	if err != nil {
		return err
	}
	c.highest = next

	// Errors are ignored: a read-only disk keeps an older number.
	task.FanOut(responding, func(address string) (any, error) {
		err := c.dataClient.SetCounter(ctx, address, next)
		return nil, err
	})
	return nil
}

// readAndCheck returns the counter, and the data services that have responded. It fails unless the
// index is known to be up to date. It notes in the report whether it has found a rollback. The
// caller must hold c.mu.
func (c *Counter) readAndCheck(ctx context.Context) (counter int64, responding []string, err error) {
	addresses, err := c.live()
	if err != nil {
		return 0, nil, err
	}

	// Ask the data services before the index, because another program may be raising the counter.
	onDisks := task.FanOut(addresses, func(address string) (int64, error) {
		return c.dataClient.Counter(ctx, address)
	})
	responding = slices.Collect(maps.Keys(onDisks))
	if len(responding) <= c.state.NumDown(responding) {
		return 0, nil, errors.New("too few data services respond to confirm that the metadata is up to date")
	}
	for _, onDisk := range onDisks {
		c.highest = max(c.highest, onDisk)
	}

	var saved savedCounter
	if err := c.document.Load(ctx, &saved); err != nil {
		return 0, nil, err
	}

	if saved.Counter < c.highest && c.Accepted != c.highest {
		err := fmt.Errorf("the metadata has gone back in time, from counter %d to %d, so nothing is removed: "+
			"to give up all later versions, restart maintenance with ACCEPT_ROLLBACK=%[1]d", c.highest, saved.Counter)
		c.reportRollback(err.Error())
		return 0, nil, err
	}

	c.reportRollback("")
	return max(saved.Counter, c.highest), responding, nil
}

// reportRollback shows message in the report. "" means that there is no rollback.
func (c *Counter) reportRollback(message string) {
	c.state.Update(func(r *status.Report) { r.RolledBack = message })
}

// PerPartition returns a cheaper Check, to call before each of many removals. It repeats its last
// result as long as the blobs are in the same partition: their hashes have the same first byte. It
// is safe for concurrent use.
func (c *Counter) PerPartition() func(context.Context, hash.Hash) error {
	var mu sync.Mutex
	var lastErr error
	lastPartition := -1

	return func(ctx context.Context, blobHash hash.Hash) error {
		mu.Lock()
		defer mu.Unlock()

		partition := int(blobHash[0])
		if partition != lastPartition {
			lastPartition = partition
			lastErr = c.Check(ctx)
		}
		return lastErr
	}
}

// Run raises the counter every minute, until ctx is done.
func (c *Counter) Run(ctx context.Context) {
	for {
		task.Sleep(ctx, time.Minute)
		if ctx.Err() != nil {
			return
		}

		err := c.Raise(ctx)
		if err != nil && ctx.Err() == nil {
			c.log.Warn("cannot raise the counter", "error", err)
		}
	}
}
