package repair

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"gostore/chapter12/es"
	"gostore/chapter12/maintenance/inventory"
	"gostore/chapter12/maintenance/task"
	"gostore/common/hash"
)

const (
	// A worker rests two thirds of the time, so there are three for each data service.
	workersPerService = 3
	// maxWorkers limits the memory of all workers.
	maxWorkers = 64
	// removalDelay is the time from seeing a shard to removing another copy of it. An API service
	// that locates a blob collects replies for one second at most. So if the new holder has said
	// "not here yet", the old one still says "here", even with two maintenance programs.
	removalDelay = 2 * time.Second
)

// pass counts how safe the blobs are, puts that into the report, and repairs the least safe ones.
func (r *Repairer) pass(ctx context.Context) error {
	began := time.Now()

	builder, err := r.countAndPublish(ctx)
	if err != nil {
		return err
	}
	r.countTook = time.Since(began)
	r.executor.failures.expire()

	r.wasPaused = false
	finished := r.parts.Commands.UntilPause(ctx, func(ctx context.Context) {
		r.repairThenMove(ctx, builder)
	})
	r.wasPaused = !finished
	return ctx.Err()
}

// countAndPublish counts how safe the blobs are now, and puts that into the report.
func (r *Repairer) countAndPublish(ctx context.Context) (*healthBuilder, error) {
	began := time.Now()

	cluster, err := r.observer.observe(ctx)
	r.lastCluster = cluster // even after an error, so that Run notices when data services are back
	if err != nil {
		return nil, err
	}

	builder, err := r.count(ctx, cluster, began)
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err // a canceled request looks like a data service that is down
	}

	builder.finish(r.cfg)
	r.noteResponding(cluster)
	r.publish(builder)
	return builder, nil
}

// count adds up the health of all blobs. If a data service fails halfway, count starts again
// without its files.
func (r *Repairer) count(ctx context.Context, cluster *clusterState, began time.Time) (*healthBuilder, error) {
	for {
		numResponding := len(cluster.responding())

		builder := newHealthBuilder(cluster, began)
		if err := r.countPages(ctx, builder); err != nil {
			return nil, err
		}

		if len(cluster.responding()) == numResponding {
			return builder, nil
		}
	}
}

// countPages goes through the store once, and adds every referenced blob to builder. It fails if
// Elasticsearch gives an incomplete answer.
func (r *Repairer) countPages(ctx context.Context, builder *healthBuilder) error {
	if err := r.parts.References.Refresh(ctx); err != nil {
		return err
	}

	addresses := builder.cluster.responding()
	for page, err := range inventory.Blobs(ctx, r.parts.DataClient, addresses, inventory.Start) {
		if err != nil {
			return err
		}

		builder.cluster.markDownExcept(page.Addresses)
		if err := r.countPage(ctx, builder, page); err != nil {
			return err
		}
	}
	return nil
}

// countPage adds the referenced blobs in a page's range of hashes to builder, even those that have
// no shard left.
func (r *Repairer) countPage(ctx context.Context, builder *healthBuilder, page inventory.Page) error {
	sizes := map[hash.Hash]int64{} // of the page's referenced blobs
	err := r.parts.References.EachBlob(ctx, page.From, page.To, func(blob es.Blob) error {
		if !page.Has(blob.Hash) {
			withoutShards := inventory.Blob{Hash: blob.Hash}
			return r.countBlob(ctx, builder, withoutShards, blob.Size)
		}

		sizes[blob.Hash] = max(sizes[blob.Hash], blob.Size)
		return nil
	})
	if err != nil {
		return err
	}

	for _, held := range page.Blobs {
		size, referenced := sizes[held.Hash]
		builder.addShards(held, referenced)
		if !referenced {
			continue // the garbage collector deals with it
		}

		if err := r.countBlob(ctx, builder, held, size); err != nil {
			return err
		}
	}
	return nil
}

// countBlob asks the plan for the next step for a blob of size bytes, and adds both to builder.
func (r *Repairer) countBlob(ctx context.Context, builder *healthBuilder, held inventory.Blob, size int64) error {
	cluster := builder.cluster
	job := cluster.newJob(held, size)
	r.executor.failures.attachTo(job)

	var versions []es.Metadata // some that refer to the blob, for the report
	var err error

	// A PUT or the collector may have been at work while the shards were listed. So look again
	// before reporting that the store is less safe.
	if builder.needsRecheck(job) {
		held = r.observer.locate(ctx, cluster, held.Hash)
		job = cluster.newJob(held, size)
		r.executor.failures.attachTo(job)

		versions, err = r.parts.References.Referrers(ctx, held.Hash, maxLost)
		if err != nil {
			return err
		}
		if len(versions) == 0 && !isReadable(job.Safety()) {
			return nil // the remains of a removed object
		}
	}

	step := cluster.nextStep(job)
	if versions == nil && builder.needsNames(job, step) {
		versions, err = r.parts.References.Referrers(ctx, held.Hash, maxExamples)
		if err != nil {
			return err
		}
	}

	builder.addBlob(job, step, versions)
	if job.isLost {
		r.parts.Journal.NoteLost(held.Hash) // it may hold a part of the metadata's journal
	}
	return nil
}

// noteResponding records in the report which data services are up.
func (r *Repairer) noteResponding(cluster *clusterState) {
	up := cluster.responding()

	// If half of the known addresses are silent although all the store's members respond, the disks
	// have new addresses. Forget the old addresses immediately, or the journal would wait for them.
	if r.parts.State.NumDown(up) >= len(up) && cluster.allMembersRespond() {
		const noWait = 0
		r.parts.State.NoteUp(up, noWait)
		return
	}

	r.parts.State.NoteUp(up, r.cfg.DeadAge)
}

// doJobs does jobs, several at a time, until it is time for a new count or the data services
// change. It works at least as long as the count took, so a data service that keeps restarting
// cannot stop all repairs. It reports whether it got to the last job.
func (r *Repairer) doJobs(ctx context.Context, cluster *clusterState, jobs []*job) bool {
	var workers errgroup.Group
	workers.SetLimit(min(workersPerService*len(cluster.services), maxWorkers))
	defer workers.Wait() //nolint:errcheck // they return no errors

	counted := time.Now()
	nextCount := counted.Add(max(time.Minute, countSpacing*r.countTook))
	nextCheck := counted.Add(r.countTook)

	// Nothing may be removed if the metadata was rolled back to an older state.
	checkRollback := r.parts.Counter.PerPartition()
	beforeRemoval := func(blobHash hash.Hash) error {
		task.Sleep(ctx, time.Until(counted.Add(removalDelay)))
		return checkRollback(ctx, blobHash)
	}

	for _, job := range jobs {
		now := time.Now()
		if now.After(nextCheck) || ctx.Err() != nil {
			if now.After(nextCount) {
				r.executor.changes.Add(1) // so that the next pass begins immediately
				return false
			}
			if r.observer.hasChanged(ctx, cluster) {
				return false
			}
			nextCheck = time.Now().Add(time.Second)
		}

		workers.Go(func() error {
			err := r.executor.doSteps(ctx, job, cluster.inPlacementOrder(job.hash), beforeRemoval)
			if err != nil && ctx.Err() == nil {
				r.log.Warn("repair failed", "hash", job.hash.Hex(), "error", err)
				r.executor.failures.add(job)
			}
			return nil
		})
	}
	return true
}
