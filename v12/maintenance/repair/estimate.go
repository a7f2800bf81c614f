package repair

import (
	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/rs"
)

// workload adds up the next steps of all blobs, for the report's estimates. The action alone does
// not tell which estimate a step belongs to. A copy is a repair if it separates two shards. And
// with the extra copies of a move, a blob may lack a shard and still be as safe as promised.
type workload struct {
	repairs load // of blobs that are less safe than promised

	// All other steps count as moves.
	rebuilds load
	copies   load
	removals load
}

// load has the bytes that each data service will read or write, by address.
type load map[string]int64

func newWorkload() workload {
	return workload{repairs: load{}, rebuilds: load{}, copies: load{}, removals: load{}}
}

// add counts a step of a job. Call classify first.
func (w workload) add(job *job, step plan.Step) {
	bytes := w.loadFor(job, step)
	for _, file := range job.filesUsedBy(step) {
		bytes[file.On.Address] += max(job.MaxShardSize(), minCost)
	}
}

// loadFor returns the load that a step belongs to.
func (w workload) loadFor(job *job, step plan.Step) load {
	isDegraded := job.safety.Services < rs.ParityShards

	switch {
	case isDegraded && job.isRepairedBy(step):
		return w.repairs
	case step.Action == plan.Rebuild:
		return w.rebuilds
	case step.Action == plan.Copy:
		return w.copies
	default:
		return w.removals
	}
}

// repairSeconds returns how long the repairs take. It is 0 if all blobs are as safe as promised.
func (w workload) repairSeconds(cfg Config) int64 {
	return w.repairs.seconds(cfg.RepairRate)
}

// moveSeconds returns how long all other steps take. Every rebuild runs at REPAIR_RATE.
func (w workload) moveSeconds(cfg Config) int64 {
	return w.rebuilds.seconds(cfg.RepairRate) + w.copies.seconds(cfg.MoveRate) + w.removals.seconds(cfg.MoveRate)
}

// seconds returns how long the busiest data service needs.
func (l load) seconds(bytesPerSecond int64) int64 {
	var longest int64
	for _, size := range l {
		seconds := (size-1)/bytesPerSecond + 1 // rounded up
		longest = max(longest, seconds)
	}
	return longest
}
