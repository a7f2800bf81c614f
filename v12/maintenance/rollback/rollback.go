// Package rollback notices when the metadata has gone back in time.
//
// If Elasticsearch is restored from a snapshot, all newer blobs look like orphans: no version
// refers to them, so they would be removed. To notice that, maintenance raises a counter in the
// index, and then stores it on the data services. An index with a lower counter than two data
// services has gone back in time. Then the counter is not raised, so it stays lower, even after a
// restart, until a recovery.
package rollback

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/health/status"
	"gostore/chapter12/internal/chansync"
	"gostore/chapter12/internal/task"
	"gostore/common/hash"
)

// Counter compares the counter in the index with its copies on the data services. It is safe for
// concurrent use.
type Counter struct {
	live       func() ([]string, error) // addresses of the data services
	dataClient dataClient
	state      *status.State
	log        *slog.Logger

	mu       chansync.Mutex
	document document
}

// dataClient is implemented by objectstream.Client.
type dataClient interface {
	Counter(ctx context.Context, address string) (int64, error)
	SetCounter(ctx context.Context, address string, n int64) error
}

// document is implemented by es.CounterDocument.
type document interface {
	Load(ctx context.Context) (es.Counter, error)
	Save(ctx context.Context, counter es.Counter) error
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
// earlier state. The counter of a recovered index stays as it is until Adopt.
func (c *Counter) Raise(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	current, responding, err := c.readAndCheck(ctx)
	if err != nil {
		return err
	}
	if current.Recovered != nil {
		return nil // the store may be using another index, which would fall behind the disks
	}

	err = c.save(ctx, es.Counter{Value: current.Value + 1}, responding)
	if errors.Is(err, es.ErrConflict) {
		// Another program has raised the counter, which is as good. Or the index has just been
		// restored, so check again.
		_, _, err = c.readAndCheck(ctx)
		return err
	}
	return err
}

// Adopt checks a recovered index, and raises the counter to its epoch. From then on, every other
// index is outdated. Adopt returns es.ErrConflict if another program is doing the same.
func (c *Counter) Adopt(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	current, responding, err := c.readAndCheck(ctx)
	if err != nil {
		return err
	}
	if current.Recovered == nil {
		return nil
	}

	current.Value = current.Recovered.Epoch
	if err := c.save(ctx, current, responding); err != nil {
		return err
	}

	// The note goes last, so that an adoption which is interrupted begins again with its checks.
	current.Recovered = nil
	return c.document.Save(ctx, current)
}

// save stores the counter in the index, and then on some data services. The caller must hold c.mu.
func (c *Counter) save(ctx context.Context, counter es.Counter, addresses []string) error {
	if err := c.document.Save(ctx, counter); err != nil {
		return err
	}

	// Errors are ignored: a read-only disk keeps an older number.
	task.FanOut(addresses, func(address string) (any, error) {
		err := c.dataClient.SetCounter(ctx, address, counter.Value)
		return nil, err
	})
	return nil
}

// readAndCheck returns the counter, and the data services that have responded. It fails unless the
// index is known to be up to date. It notes in the report whether it has found a rollback. The
// caller must hold c.mu.
func (c *Counter) readAndCheck(ctx context.Context) (counter es.Counter, responding []string, err error) {
	addresses, err := c.live()
	if err != nil {
		return es.Counter{}, nil, err
	}

	// Ask the data services before the index, because another program may be raising the counter.
	onDisks := task.FanOut(addresses, func(address string) (int64, error) {
		return c.dataClient.Counter(ctx, address)
	})
	responding = slices.Collect(maps.Keys(onDisks))
	if len(responding) <= c.state.NumDown(responding) {
		return es.Counter{}, nil, errors.New("too few data services respond to confirm that the metadata is up to date")
	}

	counter, err = c.document.Load(ctx)
	if err != nil {
		return es.Counter{}, nil, err
	}

	if err := counter.Check(onDisks); err != nil {
		c.reportRollback(err.Error())
		return es.Counter{}, nil, err
	}

	c.reportRollback("")
	return counter, responding, nil
}

// reportRollback shows message in the report. "" means that there is no rollback.
func (c *Counter) reportRollback(message string) {
	// The writer of the metadata's journal calls Check every two seconds, and each update would
	// cause a save of the report.
	if message == c.state.Get().RolledBack {
		return
	}

	c.state.Update(func(r *status.Report) { r.RolledBack = message })
}

// PerPartition returns a cheaper Check, to call before each of many removals. It repeats its last
// result as long as the blobs are in the same partition: their hashes have the same first byte. It
// is safe for concurrent use.
func (c *Counter) PerPartition() func(context.Context, hash.Hash) error {
	var mu chansync.Mutex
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
