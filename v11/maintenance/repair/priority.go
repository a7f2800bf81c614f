package repair

import (
	"context"
	"slices"
	"sync"

	"gostore/chapter11/maintenance/plan"
)

// A move can take hours, and a missing shard must not wait for it. So repairs come first, and the
// counts go on while shards move. It is safe to interrupt a move: a data service discards half a
// copy, and the old file stays until the new one is verified.

// repairThenMove does the jobs of a count. Nothing moves while a repair is left.
func (r *Repairer) repairThenMove(ctx context.Context, builder *healthBuilder) {
	repairs, moves := splitJobs(builder.mostUrgentJobs())

	triedAll := r.doJobs(ctx, builder.cluster, repairs)
	if triedAll && len(moves) > 0 {
		r.doMoves(ctx, builder.cluster, moves)
	}
}

// doMoves does moves in the background, and returns when they have ended. If a repair becomes
// necessary meanwhile, doMoves interrupts them and does the repair.
func (r *Repairer) doMoves(ctx context.Context, cluster *clusterState, moves []*job) {
	moving, stopMoving := context.WithCancel(ctx)
	defer stopMoving()

	var mover sync.WaitGroup
	mover.Go(func() {
		r.doJobs(moving, cluster, moves)
		stopMoving()
	})

	// An interrupted copy starts again at its first byte, so with frequent repairs a long one would
	// never end. Therefore the second attempt goes on beside the repairs.
	mayInterrupt := !r.movesInterrupted
	r.movesInterrupted = false

	for {
		current, repairs := r.awaitRepairs(moving)
		if len(repairs) == 0 {
			break // the moves have ended
		}

		if mayInterrupt {
			r.log.Info("interrupting moves", "repairs", len(repairs))
			stopMoving()
			r.movesInterrupted = true
			r.executor.changes.Add(1) // so that the next pass begins immediately
		}
		r.doJobs(ctx, current, repairs)
	}

	mover.Wait()
	r.lastCluster = cluster // no moves were started for later changes, so these still need a pass
}

// awaitRepairs counts whenever a pass would be due, until it finds repairs. It returns them with
// the state of the data services, or nothing once ctx is done.
func (r *Repairer) awaitRepairs(ctx context.Context) (*clusterState, []*job) {
	var countErr error
	for {
		wait := r.idleWait(r.cfg.MaxInterval) // the moves need no further count, so wait in full
		r.awaitNextPass(ctx, wait, r.parts.State.Get().Scans, countErr)
		if ctx.Err() != nil {
			return nil, nil
		}

		var builder *healthBuilder
		builder, countErr = r.countAndPublish(ctx)
		if countErr != nil {
			r.noteStopped(ctx, countErr)
			continue
		}

		repairs, _ := splitJobs(builder.mostUrgentJobs())
		if len(repairs) > 0 {
			return builder.cluster, repairs
		}
	}
}

// splitJobs divides jobs into repairs and moves, and keeps their order.
func splitJobs(jobs []*job) (repairs, moves []*job) {
	for _, job := range jobs {
		if job.isRepair {
			repairs = append(repairs, job)
		} else {
			moves = append(moves, job)
		}
	}
	return repairs, moves
}

// isRepairedBy reports whether a step rebuilds a shard, or separates shards that share a data
// service. Any other copy or removal is a part of a move.
func (j *job) isRepairedBy(step plan.Step) bool {
	if step.Action != plan.Copy {
		return step.Action == plan.Rebuild
	}

	after := j.Blob
	after.Files = slices.Concat(j.Files, step.Files)
	return after.Safety().Services > j.Safety().Services
}

// copyThrottle returns the throttle for a job's copies. MOVE_RATE must not slow a repair down.
func (e *executor) copyThrottle(job *job) *throttle {
	if job.isRepair {
		return e.repairThrottle
	}
	return e.moveThrottle
}
