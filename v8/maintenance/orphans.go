package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"gostore/chapter8/apiservice/objectstream"
	"gostore/chapter8/es"
	"gostore/chapter8/rs"
	"gostore/common/hash"
	"gostore/common/peer"
)

// An orphan is a blob that no version names. Until a PUT adds its version, its blob looks like an orphan too. If
// maintenance removed it, the client would get 200 for an object that cannot be read. Two rules prevent that:
//
//   - A PUT leases its blob before it adds the version, and data services note the time of the lease. A lease is
//     valid for half of ORPHAN_AGE: the PUT sends the version to Elasticsearch within that time, or never.
//   - A pass of the collector first asks each data service for its time, then refreshes Elasticsearch, and only then
//     looks for orphans. Each removal request contains that time. The data service refuses the request if the shard
//     was stored or leased less than ORPHAN_AGE before that time.
//
// So the last lease on a removed shard was made at least ORPHAN_AGE before the pass. If a PUT had added a version, it
// would have sent it in the first half of that time. Elasticsearch would have stored it in the second half, and the
// refresh would have made it visible. So the pass would have found the version, and kept the blob. A PUT that
// leases a blob after its removal finds too few shards, and returns 503.
//
// Correctness does not depend on anything else. A data service compares only times from its own clock. A collector may
// be frozen for a day, and several may run at once. Data services forget leases when they stop, so a start counts as a
// lease on every shard. All API services must run chapter 8 or later, because earlier ones lease nothing.

const (
	// maxFound limits the orphans that a pass keeps in memory. The next pass starts immediately and does the rest.
	maxFound = 20_000
	// retryPause is the pause after a pass that stopped with an error.
	retryPause = 10 * time.Second
	// maxPass is how long a data service accepts a reading of its clock.
	maxPass = time.Hour
)

// errRemain means that a pass has reached its end, but has not removed everything.
var errRemain = errors.New("some orphans remain")

// collector removes orphans and old versions, and releases the blobs of uploads.
type collector struct {
	live       func() ([]string, error) // addresses of the data services
	dataClient dataClient
	metadata   metadata
	references references
	uploads    uploadRecords
	state      *state
	firstSeen  document
	clock      *wallClock
	counter    *counter
	log        *slog.Logger

	interval  time.Duration // between two passes
	uploadAge time.Duration // how long an unused upload is kept
	keep      int64         // how many versions of a name are kept; 0: all
	force     int64         // how many unexpected orphans a pass may remove in any case

	resume    string    // where the next pass continues: see findings.next
	leftovers leftovers // of the last pass
}

// dataClient is implemented by objectstream.Client.
type dataClient interface {
	Clock(ctx context.Context, address string) (string, error)
	List(ctx context.Context, address, after string) (io.ReadCloser, error)
	Remove(ctx context.Context, address, name, clock, reason string) (freed int64, err error)
	Counter(ctx context.Context, address string) (int64, error)
	SetCounter(ctx context.Context, address string, n int64) error
}

// metadata is implemented by es.Client.
type metadata interface {
	Exist(ctx context.Context, versions []es.Metadata) (bool, error)
	Each(ctx context.Context, name string, do func(es.Metadata) error) error
	RemoveVersions(ctx context.Context, versions ...es.Metadata) error
}

// references is implemented by es.References.
type references interface {
	Refresh(ctx context.Context) error
	Referenced(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error)
	Removed(ctx context.Context, sorted []hash.Hash) (es.BlobSet, error)
	DropLists(ctx context.Context, before time.Time, keep []es.Blob) error
}

// uploadRecords is implemented by es.Uploads.
type uploadRecords interface {
	EachRecord(ctx context.Context, do func([]es.Record) error) error
	AddRecord(ctx context.Context, r es.Record) error
	Release(ctx context.Context, records []es.Record) error
	RemoveRecords(ctx context.Context, records []es.Record) error
}

// pass removes orphans. If it cannot be sure what is an orphan, it returns an error and removes nothing. Other errors
// wrap errRemain.
func (c *collector) pass(ctx context.Context) error {
	began := time.Now()
	clocks, err := readClocks(ctx, c.live, c.dataClient)
	if err != nil {
		return err
	}
	if err := c.refresh(ctx); err != nil {
		return err
	}
	found, err := c.findOrphans(ctx, clocks.addresses())
	if err != nil {
		return err
	}
	c.resume = found.next
	failed := c.tooMany(found)
	if failed != nil {
		found.unexpected = nil
	}
	failed = cmp.Or(failed, c.remove(ctx, slices.Concat(found.expected, found.unexpected), clocks))
	if time.Since(began) > maxPass {
		failed = fmt.Errorf("the pass took more than %v, and data services refuse removals after that", maxPass)
	}
	if failed = cmp.Or(failed, c.remember(ctx, found.firstSeen)); failed != nil {
		return fmt.Errorf("%w: %w", errRemain, failed)
	}
	return nil
}

// refresh makes all versions visible to a search. It returns an error if the metadata has gone back in time.
func (c *collector) refresh(ctx context.Context) error {
	if err := c.references.Refresh(ctx); err != nil {
		return err
	}
	return c.counter.raise(ctx)
}

// findings is what a pass has found. The counts cover the whole store, the lists only a part of a large one.
type findings struct {
	*firstSeen
	total, unexplained   int64  // number of blobs, and of unexpected orphans that are old enough
	expected, unexpected []blob // orphans to remove; see unexpected.go
	next                 string // first hash, in hex, for which the lists were full; or ""
}

// findOrphans finds the blobs that neither a version nor an upload names.
func (c *collector) findOrphans(ctx context.Context, addresses []string) (found findings, err error) {
	if found.firstSeen, err = c.recall(ctx); err != nil {
		return found, err
	}
	c.leftovers = leftovers{searched: c.clock.confirmed} // before the refresh, however long that took
	for page, err := range blobs(ctx, c.dataClient, addresses, "0") {
		if err != nil {
			return found, err
		}
		all := hashes(page.blobs)
		named, err := c.references.Referenced(ctx, all)
		if err != nil {
			return found, err
		}
		removed, err := c.references.Removed(ctx, all)
		if err != nil {
			return found, err
		}
		found.total += int64(len(page.blobs))
		for _, blob := range page.blobs {
			if !named.Has(blob.hash) {
				c.classify(&found, blob, removed.Has(blob.hash))
			}
		}
		c.leftovers.add(removed, named, c.state.numDown(page.addresses) == 0)
	}
	c.state.update(func(r *report) { r.Blobs = found.total })
	return found, nil
}

// classify adds an orphan to the findings.
func (c *collector) classify(found *findings, orphan blob, isExpected bool) {
	if !isExpected {
		counts, isOld := found.see(orphan.hash, c.interval, c.uploadAge)
		if counts {
			found.unexplained++
		}
		if !isOld {
			return
		}
	}
	switch {
	case orphan.hash.Hex() < c.resume: // handled by the previous pass
	case len(found.expected)+len(found.unexpected) == maxFound:
		found.next = cmp.Or(found.next, orphan.hash.Hex())
	case isExpected:
		found.expected = append(found.expected, orphan)
	default:
		found.unexpected = append(found.unexpected, orphan)
	}
}

// remove removes orphans. It continues after an error, and returns the last one.
func (c *collector) remove(ctx context.Context, orphans []blob, clocks clocks) (failed error) {
	mayRemove := c.counter.perPartition()
	for _, orphan := range orphans {
		if err := cmp.Or(ctx.Err(), mayRemove(ctx, orphan.hash)); err != nil {
			return err
		}
		freed, err := c.removeShards(ctx, orphan, clocks)
		c.state.update(func(r *report) { r.BytesFreed += freed })
		switch {
		case objectstream.IsInUse(err): // a PUT needs it
		case err != nil:
			failed = fmt.Errorf("remove %s: %w", orphan.hash, err)
		default:
			c.state.update(func(r *report) { r.OrphansRemoved++ })
		}
	}
	return failed
}

// removeShards removes an orphan's shards and returns the bytes freed. It stops at the first shard that is in use.
func (c *collector) removeShards(ctx context.Context, orphan blob, clocks clocks) (freed int64, failed error) {
	const reason = "no version names it"
	for _, s := range orphan.shards {
		name := rs.Name(orphan.hash, s.number)
		switch size, err := c.dataClient.Remove(ctx, s.address, name, clocks[s.address], reason); {
		case objectstream.IsInUse(err):
			return freed, err
		case err == nil:
			c.log.Info("removed", "name", name, "address", s.address, "bytes", size, "reason", reason)
			freed += size
		case !errors.Is(err, peer.ErrNotFound): // otherwise it is already gone
			failed = err
		}
	}
	return freed, failed
}

// run makes passes until ctx is done.
func (c *collector) run(ctx context.Context) {
	for ctx.Err() == nil {
		pause := c.interval
		if err := c.runOnce(ctx); err != nil && !errors.Is(err, errRemain) {
			pause = min(pause, retryPause)
		}
		sleep(ctx, pause)
	}
}

// runOnce makes as many passes as the store needs, cleans up after them and after uploads, and removes old versions.
// It reports all that as one pass.
func (c *collector) runOnce(ctx context.Context) error {
	wrongClock := c.checkClock(ctx)
	err := c.pass(ctx)
	mayContinue := func() bool { return err == nil || errors.Is(err, errRemain) }
	for c.resume != "" && mayContinue() {
		err = cmp.Or(c.pass(ctx), err)
	}
	for _, clean := range []func(context.Context) error{c.dropLists, c.cleanUploads, c.removeVersions} {
		if mayContinue() {
			err = cmp.Or(c.counter.check(ctx), err)
		}
		if mayContinue() {
			err = cmp.Or(clean(ctx), err)
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err = cmp.Or(err, wrongClock); err != nil {
		c.log.Warn("maintenance pass stopped", "error", err)
		c.state.update(func(r *report) { r.Passes, r.Stopped = r.Passes+1, err.Error() })
		return err
	}
	c.state.update(func(r *report) { r.Passes, r.Stopped, r.LastPass = r.Passes+1, "", c.clock.now() })
	return nil
}
