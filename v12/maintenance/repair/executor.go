package repair

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"

	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/health/status"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/metrics"
)

// maxSteps ends a job that gets nowhere. The next pass tries again.
const maxSteps = 6

// executor does the steps of the plan. It decides nothing: it tells the plan what has happened, and
// asks again. It records no steps, so after a crash the names of the files tell the next pass what
// is left to do. It can work on different jobs concurrently.
type executor struct {
	dataClient  fileClient
	shardClient shardClient
	metadata    metadata
	openBlob    func(context.Context, rs.Blob, placement.Locations) stripeReader
	state       *status.State
	repaired    *metrics.Counter
	log         *slog.Logger

	repairThrottle *throttle
	moveThrottle   *throttle

	failures failures
	changes  atomic.Int64 // counts changes to files, and to what is known about them
}

func newExecutor(cfg Config, parts Parts, log *slog.Logger) *executor {
	// Open returns a concrete type. Behind an interface, tests can replace it.
	openBlob := func(ctx context.Context, blob rs.Blob, locations placement.Locations) stripeReader {
		return parts.ShardClient.Open(ctx, blob, locations)
	}

	return &executor{
		dataClient:     parts.DataClient,
		shardClient:    parts.ShardClient,
		metadata:       parts.Metadata,
		openBlob:       openBlob,
		state:          parts.State,
		repaired:       parts.Repaired,
		log:            log,
		repairThrottle: &throttle{rate: cfg.RepairRate},
		moveThrottle:   &throttle{rate: cfg.MoveRate},
	}
}

// doSteps does the plan's steps for one blob, until none is left or maxSteps are done. A step that
// fails notes the cause in job, so the plan may find another way. Therefore doSteps goes on, and
// returns only the errors of the last write and of the removal. It removes nothing if beforeRemoval
// returns an error.
func (e *executor) doSteps(ctx context.Context, job *job, services []*plan.Service,
	beforeRemoval func(hash.Hash) error) error {
	filesAtStart := job.Files
	triedRemoval := false

	var stepErr error
	for n := 0; n < maxSteps && ctx.Err() == nil; n++ {
		step := plan.Next(job.Blob, services)

		switch step.Action {
		case plan.Rebuild:
			stepErr = e.rebuild(ctx, job, step)

		case plan.Copy:
			if job.isRepair && !job.isRepairedBy(step) && stepErr == nil {
				return nil // other repairs are waiting, so the next pass moves the blob
			}
			stepErr = e.copyFiles(ctx, job, step)

		case plan.Remove:
			// A reader may not have noticed a file that was just written, and still needs the old
			// copy. So after any change, the removal is left to the next pass.
			if triedRemoval || !slices.Equal(job.Files, filesAtStart) {
				return stepErr
			}
			if err := beforeRemoval(job.hash); err != nil {
				return stepErr // the job has not failed, it only has to wait
			}

			triedRemoval = true
			if err := e.removeSurplus(ctx, job, step); err != nil {
				stepErr = errors.Join(stepErr, err)
			}

		default:
			return stepErr
		}
	}
	return stepErr
}

// addFile records that a blob has a file, and whether that is corrupt.
func (e *executor) addFile(job *job, file plan.File) {
	e.forgetFile(job, file)
	job.Files = append(job.Files, file)
}

// forgetFile takes a file out of a job. It also updates the list of corrupt files, which outlasts
// the job: the file is added to it if file.Corrupt is set, and otherwise taken off it.
func (e *executor) forgetFile(job *job, file plan.File) {
	job.Blob = job.Without(func(other plan.File) bool {
		return other.Shard == file.Shard && other.On == file.On
	})
	e.changes.Add(1)

	location := status.File{Shard: file.Shard, Address: file.On.Address}
	e.state.SetCorrupt(job.hash.Hex(), location, file.Corrupt)
}
