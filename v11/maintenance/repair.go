package main

import (
	"context"
	"maps"
	"slices"
	"time"

	"gostore/chapter11/es"
	"gostore/chapter11/maintenance/plan"
	"gostore/common/hash"
)

// repairer makes repair passes. A pass compares the shards that data services hold with the blobs that documents name,
// and asks the plan about each blob. The answers become the report, and the jobs of the executor. The collector makes
// passes of its own, because a repair must not wait until a million orphans are removed.
type repairer struct {
	*executor
	latest *survey       // of the last pass
	took   time.Duration // by the last count
}

// pass counts, reports, and works.
func (r *repairer) pass(ctx context.Context) (err error) {
	began := time.Now()
	if r.latest, err = r.survey(ctx); err != nil {
		return err
	}
	var t *tally
	for up := -1; up != len(r.latest.responding()); { // if one fails halfway, count again without its files
		t, up = newTally(r.latest, began), len(r.latest.responding())
		if err := r.count(ctx, t); err != nil {
			return err
		}
	}
	r.took = time.Since(began)
	r.publish(t)
	r.work(ctx, r.latest, t.leastSafe(), r.took)
	return ctx.Err()
}

// count adds every blob that a document names to the tally. If Elasticsearch gives an incomplete answer, it stops.
func (r *repairer) count(ctx context.Context, t *tally) error {
	if err := r.metadata.References().Refresh(ctx); err != nil {
		return err
	}
	for page, err := range blobs(ctx, r.dataClient, t.responding(), "0") {
		if err != nil {
			return err
		}
		t.keep(page.addresses)
		sizes, onDisk := map[hash.Hash]int64{}, hashes(page.blobs)
		err := r.metadata.References().EachBlob(ctx, page.from, page.to, func(named es.Blob) error {
			if _, found := slices.BinarySearchFunc(onDisk, named.Hash, compare); found {
				sizes[named.Hash] = max(sizes[named.Hash], named.Size)
				return nil
			}
			return r.add(ctx, t, blob{hash: named.Hash}, named.Size)
		})
		for _, b := range page.blobs {
			size, isNamed := sizes[b.hash]
			if t.addShards(b, isNamed); isNamed && err == nil { // the others are left to the collector
				err = r.add(ctx, t, b, size)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// add adds a blob to the tally, with its next step.
func (r *repairer) add(ctx context.Context, t *tally, b blob, size int64) (err error) {
	j := r.failures.mark(t.facts(b, size))
	var versions []es.Metadata
	if t.isBadNews(j) { // a PUT or the collector may have been at work while the lists were read, so look again
		j = r.failures.mark(t.facts(r.locate(ctx, t.survey, b.hash), size))
		versions, err = r.metadata.References().Referrers(ctx, b.hash, maxLost)
		if err != nil || len(versions) == 0 && j.Safety().Services < 0 { // the remains of a removed object
			return err
		}
	}
	step := plan.Next(j.Blob, t.services)
	if len(step.Files) > 0 {
		step = plan.Next(j.Blob, t.ordered(j.hash)) // sorting for every blob would take too long
	}
	if versions == nil && t.needsNames(j, step) {
		versions, err = r.metadata.References().Referrers(ctx, b.hash, 1)
	}
	t.add(j, step, versions)
	return err
}

// locate asks every data service that is up for its shards of a blob.
func (r *repairer) locate(ctx context.Context, s *survey, sum hash.Hash) blob {
	held := askAll(s.responding(), func(address string) ([]int, error) { return r.dataClient.Shards(ctx, address, sum) })
	b, addresses := blob{hash: sum}, slices.Sorted(maps.Keys(held))
	s.keep(addresses)
	for _, address := range addresses {
		for _, number := range held[address] {
			b.shards = append(b.shards, shard{number, address})
		}
	}
	return b
}

// publish puts a complete tally into the report.
func (r *repairer) publish(t *tally) {
	t.conclude(r.settings)
	r.failures.expire()
	r.state.noteUp(t.responding(), r.deadAge)
	r.state.update(func(report *report) {
		for _, l := range t.Lost {
			if !slices.ContainsFunc(report.Lost, func(known lost) bool { return known.Hash == l.Hash }) {
				r.log.Error("blob is lost", "hash", l.Hash, "versions", l.Versions)
			}
		}
		report.census, report.Damaged = t.census, maps.Clone(report.Damaged)
		if len(t.responding()) == len(t.services) { // or else a data service that is down may have them
			maps.DeleteFunc(report.Damaged, func(blob string, _ []damagedFile) bool { return t.vanished[blob] != nil })
		}
	})
}

// run makes passes until ctx is done: every few minutes, and immediately after a change or a scan.
func (r *repairer) run(ctx context.Context) {
	for ctx.Err() == nil {
		scans := r.state.get().Scans
		err := r.runOnce(ctx)
		pause := max(retryPause, 10*r.took) // a disk may get space, or DEAD_AGE may end
		if last := r.state.get(); err == nil && len(last.Problems) == 0 {
			pause *= 12
		}
		for due := time.Now().Add(min(pause, r.orphanAge)); ctx.Err() == nil && time.Now().Before(due); {
			if sleep(ctx, min(r.orphanAge, time.Second)); r.state.get().Scans != scans || r.hasChanged(ctx, r.latest) {
				break
			}
		}
	}
}

// runOnce makes passes until one changes nothing.
func (r *repairer) runOnce(ctx context.Context) error {
	for {
		_ = r.dataServices.Sync(ctx) // so that a new data service is in the map; Run reports errors
		before := r.changes.Load()
		err := r.pass(ctx)
		if err != nil && ctx.Err() == nil {
			r.log.Warn("repair pass stopped", "error", err)
			r.state.update(func(report *report) { report.CountStopped = err.Error() })
		}
		if err != nil || r.changes.Load() == before {
			return err
		}
	}
}
