// Package gc collects garbage: it removes orphans (blobs that nothing refers to), old versions, and
// what is left of uploads. When in doubt, it removes nothing.
package gc

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"gostore/chapter10/es"
	"gostore/chapter10/maintenance/rollback"
	"gostore/chapter10/maintenance/status"
	"gostore/chapter10/maintenance/task"
	"gostore/common/hash"
)

// retryPause is the pause after a pass that stopped with an error.
const retryPause = 10 * time.Second

// errGarbageRemains means that a pass has reached its end, but has not removed everything.
var errGarbageRemains = errors.New("some orphans remain")

// Config has the settings of a Collector.
type Config struct {
	OrphanAge    time.Duration // how long data services protect a used shard; also the time between passes
	UploadAge    time.Duration // how long an idle upload can be resumed
	KeepVersions int64         // how many versions a name keeps; 0 means all
	Force        int64         // how many orphans that no deletion explains a pass may remove in any case
}

// Parts are the other parts of the program that a Collector uses.
type Parts struct {
	Live       func() ([]string, error) // returns the addresses of the data services
	DataClient dataClient
	Metadata   metadata
	References references
	Uploads    uploadRecords
	FirstSeen  document // stores when each unexpected orphan was first seen
	Clock      *WallClock
	Counter    *rollback.Counter // notices if the metadata goes back to an older state
	State      *status.State

	// Sweep ends old multipart uploads, and removes the versions that S3 clients cannot see.
	Sweep func(context.Context) error
}

// Collector removes orphans and old versions, and releases the blobs of uploads. It is not safe for
// concurrent use.
type Collector struct {
	cfg              Config
	liveDataServices func() ([]string, error) // returns their addresses
	dataClient       dataClient
	metadata         metadata
	references       references
	uploads          uploadRecords
	firstSeen        document
	clock            *WallClock
	counter          *rollback.Counter
	state            *status.State
	log              *slog.Logger

	sweep func(context.Context) error

	resumeAt          string // hash in hex from which the next pass removes orphans; "" for all
	missedDataService bool   // a data service that is expected back has not listed its shards
}

// New returns a Collector.
func New(cfg Config, parts Parts, log *slog.Logger) *Collector {
	return &Collector{
		cfg:              cfg,
		liveDataServices: parts.Live,
		dataClient:       parts.DataClient,
		metadata:         parts.Metadata,
		references:       parts.References,
		uploads:          parts.Uploads,
		firstSeen:        parts.FirstSeen,
		clock:            parts.Clock,
		counter:          parts.Counter,
		state:            parts.State,
		sweep:            parts.Sweep,
		log:              log,
	}
}

// Run collects garbage every OrphanAge, until ctx is done.
func (c *Collector) Run(ctx context.Context) {
	for ctx.Err() == nil {
		err := c.RunOnce(ctx)

		pause := c.cfg.OrphanAge
		if mustStop(err) {
			pause = min(pause, retryPause)
		}
		task.Sleep(ctx, pause)
	}
}

// RunOnce removes the orphans of the whole store, and then cleans up the metadata. The report
// counts all that as one pass.
func (c *Collector) RunOnce(ctx context.Context) error {
	// A wrong clock stops only what expires by age, so the rest goes on.
	clockErr := c.checkClock(ctx)

	err := c.collect(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil {
		err = clockErr
	}

	if err != nil {
		c.log.Warn("maintenance pass stopped", "error", err)
		c.state.Update(func(r *status.Report) {
			r.Passes++
			r.Stopped = err.Error()
		})
		return err
	}

	c.state.Update(func(r *status.Report) {
		r.Passes++
		r.Stopped = ""
		r.LastPass = c.clock.Now()
	})
	return nil
}

// collect makes as many passes as the orphans need, and then cleans up the metadata. It goes on
// after a pass that could not remove everything, and returns the last error.
func (c *Collector) collect(ctx context.Context) error {
	if c.resumeAt == "" { // otherwise the passes that have already run still count
		c.missedDataService = false
	}

	var lastErr error
	for {
		err := c.pass(ctx)
		if mustStop(err) {
			return err
		}
		if err != nil {
			lastErr = err
		}

		if c.resumeAt == "" {
			break
		}
	}

	if err := c.cleanMetadata(ctx); err != nil {
		return err
	}
	return lastErr
}

// refresh makes all versions visible to a search. It then raises the counter that reveals a
// restored index, and returns an error if the metadata has gone back in time.
func (c *Collector) refresh(ctx context.Context) error {
	if err := c.references.Refresh(ctx); err != nil {
		return err
	}
	return c.counter.Raise(ctx)
}

// cleanMetadata removes from Elasticsearch what is no longer needed. It goes on after a step that
// could not remove everything, and returns the last error.
func (c *Collector) cleanMetadata(ctx context.Context) error {
	steps := []func(context.Context) error{
		c.cleanUploads,
		c.sweep, // before removeVersions, which must not count hidden versions
		c.removeVersions,
	}

	var lastErr error
	for _, step := range steps {
		// The index may have been restored from a snapshot during the previous step.
		if err := c.counter.Check(ctx); err != nil {
			return err
		}

		err := step(ctx)
		if mustStop(err) {
			return err
		}
		if err != nil {
			lastErr = err
		}
	}
	return lastErr
}

// mustStop reports whether a step has failed before its end, so that it is not safe to go on.
// errGarbageRemains only means that the step has left some garbage behind.
func mustStop(err error) bool {
	return err != nil && !errors.Is(err, errGarbageRemains)
}

// dataClient is implemented by objectstream.Client.
type dataClient interface {
	Clock(ctx context.Context, address string) (string, error)
	List(ctx context.Context, address, after string) (io.ReadCloser, error)
	Remove(ctx context.Context, address, name, clock, reason string) (freed int64, err error)
}

// metadata is implemented by es.Client.
type metadata interface {
	AllExist(ctx context.Context, versions []es.Metadata) (bool, error)
	Confirm(ctx context.Context, name string, version es.Metadata) error
	Each(ctx context.Context, name string, do func(es.Metadata) error) error
	RemoveVersions(ctx context.Context, versions ...es.Metadata) error
}

// references is implemented by es.References.
type references interface {
	Refresh(ctx context.Context) error
	Referenced(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error)
	ReferencedNow(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error)
	Removed(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error)
}

// uploadRecords is implemented by es.Uploads.
type uploadRecords interface {
	EachRecord(ctx context.Context, do func([]es.Record) error) error
	AddRecord(ctx context.Context, record es.Record) error
	Release(ctx context.Context, records []es.Record) error
	RemoveRecords(ctx context.Context, records []es.Record) error
}

// document is implemented by es.Document.
type document interface {
	Load(ctx context.Context, v any) error
	Save(ctx context.Context, v any) error
}
