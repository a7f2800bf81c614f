package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"gostore/chapter8/apiservice/objectstream"
	"gostore/chapter8/es"
	"gostore/common/peer"
)

// An orphan is content that no version names. Until a PUT adds its version, its content looks like an orphan too. If
// maintenance removed it, the client would get 200 for an object that cannot be read. Two rules prevent that:
//
//   - A PUT claims its content before it adds the version, and data services note the time of the claim. A claim is
//     valid for half of ORPHAN_AGE: the PUT sends the version to Elasticsearch within that time, or never.
//   - A pass of the collector first asks each data service for its time, then refreshes Elasticsearch, and only then
//     looks for orphans. Each removal request contains that time. The data service refuses the request if the shard
//     was stored or claimed less than ORPHAN_AGE before that time.
//
// So the last claim of a removed shard was made at least ORPHAN_AGE before the pass. If a PUT had added a version, it
// would have sent it in the first half of that time. Elasticsearch would have stored it in the second half, and the
// refresh would have made it visible. So the pass would have found the version, and kept the content. A PUT that
// claims content after its removal finds too few shards, and returns 503.
//
// Correctness does not depend on anything else. A data service compares only times from its own clock. A collector may
// be frozen for a day, and several may run at once. Data services forget claims when they stop, so a start counts as a
// claim of every shard. All API services must run chapter 8 or later, because earlier ones claim nothing.

const (
	// maxOrphans limits the memory of a pass. The next pass removes the rest.
	maxOrphans = 50_000
	// batchSize is the number of versions that one request removes.
	batchSize = 1000
	// retryPause is the pause after a pass that stopped with an error.
	retryPause = 10 * time.Second
)

// collector removes orphans and old versions.
type collector struct {
	live         func() ([]string, error) // addresses of the data services
	dataServices dataServices
	metadata     metadata
	journal      *journal
	log          *slog.Logger

	interval  time.Duration // between two passes
	uploadAge time.Duration // how long an unused upload is kept
	keep      int64         // how many versions of a name are kept; 0: all
	force     int64         // how many contents a pass may remove even if they are more than a tenth of all
}

// dataServices is implemented by objectstream.Client.
type dataServices interface {
	Clock(ctx context.Context, address string) (string, error)
	List(ctx context.Context, address, after string, n int) ([]string, error)
	Remove(ctx context.Context, address, name, clock, reason string) (freed int64, err error)
}

// metadata is implemented by es.Client.
type metadata interface {
	Refresh(ctx context.Context) (versions int64, err error)
	Named(ctx context.Context, hashes []string) (map[string]es.Metadata, error)
	Each(ctx context.Context, name string, do func(es.Metadata) error) error
	RemoveVersions(ctx context.Context, versions ...es.Metadata) error

	VersionOrStub(ctx context.Context, name string, version int64) (es.Metadata, error)
	FirstAndLast(ctx context.Context, upload string) (first, last es.Record, err error)
	Records(ctx context.Context, upload string, numbers ...int64) ([]es.Record, error)
	AddRecord(ctx context.Context, r es.Record) error
	Release(ctx context.Context, r es.Record) error
}

// pass removes orphans, and releases content that uploads no longer need. If it cannot be sure what is an orphan, it
// returns an error and removes nothing.
func (c *collector) pass(ctx context.Context) error {
	clocks, err := c.clocks(ctx)
	if err != nil {
		return err
	}
	if err := c.refresh(ctx); err != nil {
		return err
	}
	orphans, uploads, err := c.findOrphans(ctx, slices.Sorted(maps.Keys(clocks)))
	if err != nil {
		return err
	}
	if err := c.remove(ctx, orphans, clocks); err != nil {
		return err
	}
	for upload := range uploads {
		if err := c.release(ctx, upload); err != nil && !errors.Is(err, errInUse) {
			return err
		}
	}
	return nil
}

// clocks returns the time of each data service that responds, by address. Nothing is removed from the others.
func (c *collector) clocks(ctx context.Context) (map[string]string, error) {
	live, err := c.live()
	if err != nil {
		return nil, err
	}
	clocks := map[string]string{}
	for _, address := range live {
		if clock, err := c.dataServices.Clock(ctx, address); err == nil {
			clocks[address] = clock
		}
	}
	return clocks, nil
}

// refresh makes all versions visible to a search. It returns an error if there are fewer than before.
func (c *collector) refresh(ctx context.Context) error {
	versions, err := c.metadata.Refresh(ctx)
	if err != nil {
		return err
	}
	if before := c.journal.get().KnownVersions; versions < before && c.force == 0 {
		return fmt.Errorf("there were %d versions, now there are %d: "+
			"set MAINTENANCE_FORCE if that is right", before, versions)
	}
	c.journal.update(func(r *report) { r.KnownVersions = versions })
	return nil
}

// findOrphans returns the contents that neither a version nor an upload names. It also returns the uploads with
// contents that no version names.
func (c *collector) findOrphans(ctx context.Context, addresses []string) (
	orphans []content, uploads map[string]bool, err error) {
	uploads = map[string]bool{}
	var total, found int64
	for page, err := range contents(ctx, c.dataServices, addresses, "") {
		if err != nil {
			return nil, nil, err
		}
		named, err := c.metadata.Named(ctx, hashes(page))
		if err != nil {
			return nil, nil, err
		}
		for _, content := range page {
			total++
			if m, isNamed := named[content.hash.String()]; isNamed {
				if m.Version == 0 && len(uploads) < maxUploads {
					uploads[m.Upload] = true
				}
				continue
			}
			found++
			if len(orphans) < maxOrphans {
				orphans = append(orphans, content)
			}
		}
	}
	c.journal.update(func(r *report) { r.Contents = total })
	if found*10 > total && found > c.force {
		return nil, nil, fmt.Errorf("%d of %d contents would be removed, more than a tenth: "+
			"set MAINTENANCE_FORCE=%d if that is right", found, total, found)
	}
	return orphans, uploads, nil
}

// remove removes orphans. It continues after an error, and returns the last one.
func (c *collector) remove(ctx context.Context, orphans []content, clocks map[string]string) (failed error) {
	for _, orphan := range orphans {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		freed, err := c.removeShards(ctx, orphan, clocks)
		switch {
		case objectstream.IsInUse(err): // a PUT needs it
		case err != nil:
			failed = fmt.Errorf("remove %s: %w", orphan.hash, err)
		default:
			c.journal.update(func(r *report) {
				r.OrphansRemoved++
				r.BytesFreed += freed
			})
		}
	}
	return failed
}

// removeShards removes an orphan's shards and returns the bytes freed. It stops at the first shard that it cannot
// remove, because the content may be needed.
func (c *collector) removeShards(ctx context.Context, orphan content, clocks map[string]string) (int64, error) {
	const reason = "no version names it"
	var freed int64
	for _, s := range orphan.shards {
		size, err := c.dataServices.Remove(ctx, s.address, s.name, clocks[s.address], reason)
		if errors.Is(err, peer.ErrCorrupt) {
			continue // already gone
		}
		if err != nil {
			return freed, err
		}
		c.log.Info("removed", "name", s.name, "address", s.address, "bytes", size, "reason", reason)
		freed += size
	}
	return freed, nil
}

// removeVersions removes all but the newest versions of each name. The next pass finds that their contents are
// orphans.
func (c *collector) removeVersions(ctx context.Context) error {
	if c.keep == 0 {
		return nil
	}
	var kept, old []es.Metadata // kept: the newest versions so far of the current name
	err := c.metadata.Each(ctx, "", func(m es.Metadata) (err error) {
		if len(kept) > 0 && kept[0].Name != m.Name {
			kept = nil
		}
		if kept = append(kept, m); int64(len(kept)) > c.keep {
			old, kept = append(old, kept[0]), kept[1:]
		}
		if len(old) == batchSize {
			old, err = nil, c.removeOld(ctx, old)
		}
		return err
	})
	if err != nil {
		return err
	}
	return c.removeOld(ctx, old)
}

func (c *collector) removeOld(ctx context.Context, old []es.Metadata) error {
	if err := c.metadata.RemoveVersions(ctx, old...); err != nil {
		return err
	}
	for _, m := range old {
		c.log.Info("version removed", "name", m.Name, "version", m.Version, "keep", c.keep)
	}
	c.journal.update(func(r *report) { r.VersionsRemoved += int64(len(old)) })
	return nil
}

// run makes passes until ctx is done.
func (c *collector) run(ctx context.Context) {
	for ctx.Err() == nil {
		pause := c.interval
		if c.runOnce(ctx) != nil {
			pause = min(pause, retryPause)
		}
		sleep(ctx, pause)
	}
}

// runOnce makes a pass and reports it.
func (c *collector) runOnce(ctx context.Context) error {
	err := c.pass(ctx)
	if err == nil {
		err = c.removeVersions(ctx)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		c.log.Warn("maintenance pass stopped", "error", err)
		c.journal.update(func(r *report) { r.Passes, r.Stopped = r.Passes+1, err.Error() })
		return err
	}
	c.journal.update(func(r *report) { r.Passes, r.Stopped, r.LastPass = r.Passes+1, "", time.Now() })
	return nil
}
