package repair

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/maintenance/inventory"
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

	r.wasPaused = false
	finished := r.parts.Commands.UntilPause(ctx, func(ctx context.Context) {
		r.repairThenMove(ctx, builder)
	})
	r.wasPaused = !finished

	r.executor.failures.expire(began)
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

		builder := newHealthBuilder(cluster, began, r.maxQueued)
		if err := r.countPages(ctx, builder); err != nil {
			return nil, err
		}

		if len(cluster.responding()) == numResponding {
			return builder, nil
		}
	}
}

// countPages goes through the store once, and adds every referenced blob to builder. It fails if
// Elasticsearch gives an incomplete answer, and returns early if a data service stops responding.
func (r *Repairer) countPages(ctx context.Context, builder *healthBuilder) error {
	if err := r.parts.References.Refresh(ctx); err != nil {
		return err
	}

	addresses := builder.cluster.responding()
	everything := es.Scope{From: inventory.Start, To: inventory.End}
	for page, err := range inventory.Walk(ctx, r.parts.DataClient, addresses, r.parts.References, everything) {
		if err != nil {
			return err
		}

		builder.cluster.unreadable.Add(page.Unreadable)
		builder.cluster.markDownExcept(page.Addresses)
		if len(builder.cluster.responding()) < len(addresses) {
			return nil
		}

		if err := r.countPage(ctx, builder, page); err != nil {
			return err
		}
	}
	return nil
}

// countPage adds the referenced blobs in a page's range of hashes to builder, even those that have
// no shard left.
func (r *Repairer) countPage(ctx context.Context, builder *healthBuilder, page inventory.Page) error {
	var jobs []*job
	for _, held := range page.WithMissing() {
		reference, referenced := page.Referenced[held.Hash]
		builder.addShards(held, referenced)
		if referenced { // the garbage collector deals with the others
			jobs = append(jobs, r.newJob(builder.cluster, held, reference.Size))
		}
	}

	removed, err := r.findRemoved(ctx, builder, jobs)
	if err != nil {
		return err
	}

	for _, job := range jobs {
		if removed[job.hash] {
			continue
		}
		if err := r.countBlob(ctx, builder, job); err != nil {
			return err
		}
	}
	return nil
}

// countBlob asks the plan for the next step for a blob, and adds both to builder.
func (r *Repairer) countBlob(ctx context.Context, builder *healthBuilder, job *job) error {
	cluster := builder.cluster

	var versions []es.Metadata // some that refer to the blob, for the report
	var err error

	// A PUT or the collector may have been at work while the shards were listed. So look again
	// before reporting that the store is less safe.
	if builder.needsRecheck(job) {
		held := r.observer.locate(ctx, cluster, job.hash)
		job = r.newJob(cluster, held, job.Size())

		versions, err = r.parts.References.Referrers(ctx, job.hash, maxLost)
		if err != nil {
			return err
		}

		isRemoved, err := r.isRemoved(ctx, job, versions)
		if err != nil {
			return err
		}
		if isRemoved {
			return nil
		}
	}

	step := cluster.nextStep(job)
	job.classify(step)
	job.isLost = builder.isLost(job)

	if versions == nil && builder.needsNames(job, step) {
		versions, err = r.parts.References.Referrers(ctx, job.hash, maxExamples)
		if err != nil {
			return err
		}
	}

	builder.addBlob(job, step, versions)

	// The journal does not wait for a directory that may never come back.
	isHidden := len(job.Unlisted) > 0 && !isReadable(job.safety) && cluster.allRespond()
	if job.isLost || isHidden {
		r.parts.Journal.NoteLost(job.hash) // it may hold a part of the metadata's journal
	}
	return nil
}

// noteResponding records in the report which data services are up.
func (r *Repairer) noteResponding(cluster *clusterState) {
	up := cluster.responding()

	// If half of the known addresses are silent although all the store's members respond, the disks
	// have new addresses. Forget the old addresses immediately, or the journal would wait for them.
	// NoteDisks does that too, but the report of an earlier release has no IDs.
	deadAge := r.cfg.DeadAge
	if r.parts.State.NumDown(up) >= len(up) && cluster.allMembersRespond() {
		deadAge = 0
	}
	r.parts.State.NoteUp(up, deadAge)

	ids := map[string]string{}
	for _, address := range up {
		ids[address] = cluster.members[address].ID
	}
	r.parts.State.NoteDisks(ids)
}

// doJobs does the jobs of the queues, several at a time, until it is time for a new count or the
// data services change. It works at least as long as the count took, so a data service that keeps
// restarting cannot stop all repairs. It reports whether it got to the last job.
func (r *Repairer) doJobs(ctx context.Context, cluster *clusterState, queues []*queue) bool {
	var workers errgroup.Group
	workers.SetLimit(min(workersPerService*len(cluster.services), maxWorkers))
	defer workers.Wait() //nolint:errcheck // they return no errors

	// Nothing may be removed if the metadata was rolled back to an older state.
	checkRollback := r.parts.Counter.PerPartition()

	began := time.Now()
	lastStarted := began
	untilCheck := r.countTook

	for job, err := range r.jobsIn(ctx, cluster, queues) {
		if ctx.Err() != nil {
			return false
		}
		if err != nil {
			r.log.Warn("cannot find the remaining jobs, so counting again", "error", err)
			r.executor.changes.Add(1) // so that the next pass begins immediately
			return false
		}

		if untilCheck < 0 {
			if r.isCountDue(cluster, time.Since(began)) {
				r.executor.changes.Add(1)
				return false
			}
			if r.observer.hasChanged(ctx, cluster) {
				return false
			}
			untilCheck = time.Second
		}

		found := time.Now()
		workers.Go(func() error { // waits for a free worker
			r.doJob(ctx, cluster, job, checkRollback)
			return nil
		})

		// The search for jobs counts half. So reading the references alone does not use up the
		// time, but the checks go on even if a worker is always free.
		searched := found.Sub(lastStarted)
		untilCheck -= time.Since(found) + searched/2
		lastStarted = time.Now()
	}
	return true
}

// isCountDue reports whether jobs that have run for some time must make way for a count, even if no
// data service has changed.
func (r *Repairer) isCountDue(cluster *clusterState, elapsed time.Duration) bool {
	if r.observer.hasWaitEnded(cluster) {
		return true
	}

	spacing := r.regularSpacing()
	if r.isDoubted(r.parts.State.Get().Counted) {
		spacing = countSpacing * r.countTook
	}
	return elapsed > max(time.Minute, spacing)
}

// doJob hands a job to the executor, and notes how it has ended.
func (r *Repairer) doJob(ctx context.Context, cluster *clusterState, job *job,
	checkRollback func(context.Context, hash.Hash) error) {
	beforeRemoval := func(blobHash hash.Hash) error {
		task.Sleep(ctx, time.Until(job.listed.Add(removalDelay)))
		return checkRollback(ctx, blobHash)
	}

	filesBefore := job.Files
	err := r.executor.doSteps(ctx, job, cluster.inPlacementOrder(job.hash), beforeRemoval)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		r.log.Warn("repair failed", "hash", job.hash.Hex(), "error", err)
		r.executor.failures.add(job)
		return
	}

	if !slices.Equal(job.Files, filesBefore) {
		r.noteDone(cluster, job)
	}
}
