package repair

import (
	"math"

	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/health/status"
)

// progress is the work done since the last count. In a large store the next one may be an hour
// away, and the operator wants to see that a restore advances.
type progress struct {
	numJobs   int64 // that the count has found
	jobsDone  int64
	blobsDone int64 // these need no further job
}

// noteDone records that a job has changed the files of its blob.
func (r *Repairer) noteDone(cluster *clusterState, job *job) {
	next := plan.Next(job.Blob, cluster.services)

	r.mu.Lock()
	defer r.mu.Unlock()

	r.progress.jobsDone++
	if next.Action == plan.Nothing {
		r.progress.blobsDone++
	}
}

// subtractFrom lowers the work that health shows as left, but never to zero. Only a count can say
// that the work is finished, or that the blobs are safer.
func (p progress) subtractFrom(health *status.Health) {
	if p.numJobs == 0 {
		return
	}

	health.Moving = max(health.Moving-p.blobsDone, 1)

	jobsLeft := max(p.numJobs-p.jobsDone, 1)
	share := float64(jobsLeft) / float64(p.numJobs)
	health.RepairSeconds = int64(math.Ceil(share * float64(health.RepairSeconds)))
	health.MoveSeconds = int64(math.Ceil(share * float64(health.MoveSeconds)))
}
