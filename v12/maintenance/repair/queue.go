package repair

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/maintenance/inventory"
)

// A dead disk leaves millions of jobs, and they don't fit into memory. But they have only a few
// different urgencies. So the count keeps the first jobs of each urgency, and notes where the rest
// begins. When those jobs are done, one more walk finds the rest and does it page by page.

// maxQueued limits the jobs that a queue holds to about 5 MB.
const maxQueued = 10_000

var errListing = errors.New("a data service has stopped listing its shards")

// queue stands for all jobs of one urgency, in the order of their hashes.
type queue struct {
	urgency  urgency
	first    []*job
	restFrom string // the hash in hex of the first job that did not fit, or ""
}

// backlog has the jobs that a count has found.
type backlog struct {
	maxQueued int
	queues    []*queue // the most urgent first
	numJobs   int64    // including those that did not fit
}

// add puts a job into the queue for its urgency. Call it in the order of the hashes.
func (b *backlog) add(job *job) {
	b.numJobs++

	queue := b.queueFor(job.urgency())
	if len(queue.first) < b.maxQueued {
		queue.first = append(queue.first, job)
	} else if queue.restFrom == "" {
		queue.restFrom = job.hash.Hex()
	}
}

// queueFor returns the queue for an urgency, and creates it on first use.
func (b *backlog) queueFor(wanted urgency) *queue {
	i, found := slices.BinarySearchFunc(b.queues, wanted, func(q *queue, wanted urgency) int {
		return compareUrgency(q.urgency, wanted)
	})
	if !found {
		b.queues = slices.Insert(b.queues, i, &queue{urgency: wanted})
	}
	return b.queues[i]
}

// split divides the queues into repairs and moves, and keeps their order.
func (b *backlog) split() (repairs, moves []*queue) {
	for _, queue := range b.queues {
		if queue.urgency.isRepair {
			repairs = append(repairs, queue)
		} else {
			moves = append(moves, queue)
		}
	}
	return repairs, moves
}

// takes reports whether the walk for a queue does a job. It also takes those that have become more
// urgent since the count, unless they look like the jobs of an earlier queue. Such a job may still
// be running, or have failed, or have replaced a file that the count knows as corrupt.
func (q *queue) takes(job *job, earlier []*queue) bool {
	for _, other := range earlier {
		if other.urgency == job.urgency() {
			return false
		}
	}
	return job.isRepair == q.urgency.isRepair && compareUrgency(job.urgency(), q.urgency) <= 0
}

// jobsIn yields all jobs of the queues, in order. The caller must stop at an error.
func (r *Repairer) jobsIn(ctx context.Context, cluster *clusterState, queues []*queue) iter.Seq2[*job, error] {
	return func(yield func(*job, error) bool) {
		for i, queue := range queues {
			for _, job := range queue.first {
				if !yield(job, nil) {
					return
				}
			}
			if queue.restFrom == "" {
				continue
			}

			for job, err := range r.restOf(ctx, cluster, queue, queues[:i]) {
				if !yield(job, err) {
					return
				}
			}
		}
	}
}

// restOf yields the jobs that did not fit into a queue. It begins where the last walk for this
// urgency was interrupted. Otherwise jobs that always fail could keep it from the higher hashes.
func (r *Repairer) restOf(ctx context.Context, cluster *clusterState, queue *queue,
	earlier []*queue) iter.Seq2[*job, error] {
	return func(yield func(*job, error) bool) {
		start := max(queue.restFrom, r.bookmarks.get(queue.urgency))
		upper := es.Scope{From: start, To: inventory.End}
		lower := es.Scope{From: queue.restFrom, To: start} // usually empty

		for _, scope := range []es.Scope{upper, lower} {
			for job, err := range r.findJobs(ctx, cluster, scope) {
				if err != nil {
					yield(nil, err)
					return
				}
				if queue.takes(job, earlier) && !yield(job, nil) {
					r.bookmarks.set(queue.urgency, job.hash.Hex())
					return
				}
			}
		}
		r.bookmarks.set(queue.urgency, "")
	}
}

// bookmarks has, for each urgency, the hash in hex at which its walk was interrupted, or "". It is
// safe for concurrent use.
type bookmarks struct {
	mu        sync.Mutex
	byUrgency map[urgency]string
}

func (b *bookmarks) get(of urgency) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.byUrgency[of]
}

func (b *bookmarks) set(of urgency, hexHash string) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.byUrgency == nil {
		b.byUrgency = map[urgency]string{}
	}
	b.byUrgency[of] = hexHash
}

// findJobs walks through a range of hashes, and yields all its jobs.
func (r *Repairer) findJobs(ctx context.Context, cluster *clusterState, scope es.Scope) iter.Seq2[*job, error] {
	return func(yield func(*job, error) bool) {
		addresses := cluster.responding()
		for page, err := range inventory.Walk(ctx, r.parts.DataClient, addresses, r.parts.References, scope) {
			if err != nil {
				yield(nil, err)
				return
			}
			if len(page.Addresses) < len(addresses) || !cluster.unreadable.Includes(page.Unreadable) {
				yield(nil, errListing) // or we would rebuild all its shards
				return
			}

			for _, job := range r.planPage(cluster, page) {
				if !yield(job, nil) {
					return
				}
			}
		}
	}
}

// planPage returns a job for each referenced blob of a page that has files to write or remove.
func (r *Repairer) planPage(cluster *clusterState, page inventory.Page) []*job {
	var jobs []*job
	for _, held := range page.Blobs {
		if !page.Referenced.Has(held.Hash) {
			continue
		}

		job := r.newJob(cluster, held, page.Referenced[held.Hash].Size)
		step := cluster.nextStep(job)
		if len(step.Files) > 0 {
			job.classify(step)
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// newJob returns the job for a blob of size bytes whose files were just listed.
func (r *Repairer) newJob(cluster *clusterState, held inventory.Blob, size int64) *job {
	job := cluster.newJob(held, size)
	job.listed = time.Now()
	r.executor.failures.attachTo(job)
	return job
}
