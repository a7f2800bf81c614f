// Package gc collects garbage: it removes orphans (blobs that nothing refers to), old versions, and
// what is left of uploads. When in doubt, it removes nothing.
package gc

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/es/changes"
	"gostore/chapter12/health/status"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/lock"
	"gostore/chapter12/maintenance/rollback"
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
	Live       func() ([]string, error)   // returns the addresses of the data services
	Free       func(address string) int64 // returns the free bytes of one
	DataClient dataClient
	Metadata   metadata
	References references
	Uploads    uploadRecords
	FirstSeen  document // stores when each unexpected orphan was first seen
	LastWalk   document // stores whether the next walk can be skipped
	Clock      *WallClock
	Counter    *rollback.Counter // notices if the metadata goes back to an older state
	State      *status.State

	// Sweep applies lifecycle rules, and removes the versions that S3 clients cannot see.
	Sweep func(context.Context) error

	// FollowChanges runs the job of KeepVersions for the objects that have changed.
	FollowChanges func(context.Context, changes.Job) error

	// SyncJournal returns when the journal, the log from which the metadata can be recovered, has
	// all changes so far. epoch rises with every recovery.
	SyncJournal func(context.Context) (epoch int64, err error)

	// TimeReached returns the time by which retentions end: see lock.Actor.
	TimeReached func() time.Time
}

// Collector removes orphans and old versions, and releases the blobs of uploads. It is not safe for
// concurrent use.
type Collector struct {
	cfg              Config
	liveDataServices func() ([]string, error) // returns their addresses
	freeBytes        func(address string) int64
	dataClient       dataClient
	metadata         metadata
	references       references
	uploads          uploadRecords
	firstSeen        document
	lastWalk         document
	clock            *WallClock
	counter          *rollback.Counter
	state            *status.State
	log              *slog.Logger

	sweep         func(context.Context) error
	followChanges func(context.Context, changes.Job) error

	syncJournal func(context.Context) (epoch int64, err error)
	timeReached func() time.Time

	batchOrphans int // the constants with these names, except in tests
	maxSingles   int

	missedDataService bool      // a data service that is expected back has not listed all its shards
	sawUnexpected     bool      // the last walk has found orphans that no deletion explains
	missedTime        bool      // removeOld has kept a version only because the time was uncertain
	leftovers         leftovers // blobs of removed versions that the last pass has left on disk
}

// New returns a Collector.
func New(cfg Config, parts Parts, log *slog.Logger) *Collector {
	return &Collector{
		cfg:              cfg,
		liveDataServices: parts.Live,
		freeBytes:        parts.Free,
		dataClient:       parts.DataClient,
		metadata:         parts.Metadata,
		references:       parts.References,
		uploads:          parts.Uploads,
		firstSeen:        parts.FirstSeen,
		lastWalk:         parts.LastWalk,
		clock:            parts.Clock,
		counter:          parts.Counter,
		state:            parts.State,
		sweep:            parts.Sweep,
		followChanges:    parts.FollowChanges,
		log:              log,

		syncJournal: parts.SyncJournal,
		timeReached: parts.TimeReached,

		batchOrphans: batchOrphans,
		maxSingles:   maxSingles,
	}
}

// Run collects garbage every OrphanAge, until ctx is done. It repeats an incomplete pass sooner,
// because the store is not healthy until one is complete.
func (c *Collector) Run(ctx context.Context) {
	backoff := retryPause
	for ctx.Err() == nil {
		err := c.RunOnce(ctx)

		pause := c.cfg.OrphanAge
		switch {
		case mustStop(err):
			pause = min(pause, retryPause)
		case err != nil: // such a pass has gone through the whole store, so back off
			pause = min(pause, backoff)
			backoff = 2 * pause
		default:
			backoff = retryPause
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
		r.LastPass = time.Now()
	})
	return nil
}

// collect removes the orphans, and then cleans up the metadata, even if some orphans remain. It
// returns the last error.
func (c *Collector) collect(ctx context.Context) error {
	c.missedDataService = false

	passErr := c.pass(ctx)
	if mustStop(passErr) {
		return passErr
	}

	if err := c.cleanMetadata(ctx); err != nil {
		return err
	}
	return passErr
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
	slices.Sort(c.leftovers.prefixes) // for mayHave

	steps := []func(context.Context) error{
		c.dropLists,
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
	Used(ctx context.Context, address string) (int64, error)
}

// metadata is implemented by es.Client.
type metadata interface {
	AllExist(ctx context.Context, versions []es.Metadata) (bool, error)
	Confirm(ctx context.Context, name string, version es.Metadata) error
	Each(ctx context.Context, name string, do func(es.Metadata) error) error
	EachOf(ctx context.Context, names []string, do func(es.Metadata) error) error
	RemoveAs(ctx context.Context, actor lock.Actor, versions ...es.Metadata) (es.Refusals, error)
}

// references is implemented by es.References.
type references interface {
	Refresh(ctx context.Context) error
	ReadTable(ctx context.Context, scope es.Scope) (*es.ReferenceTable, error)
	Referenced(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error)
	ReferencedNow(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error)
	Removed(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error)
	RemovedSince(ctx context.Context, since es.Cursors) (removed bool, now es.Cursors, err error)
	DropLists(ctx context.Context, before time.Time, keep func(hash.Hash) bool) error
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
