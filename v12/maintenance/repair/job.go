package repair

import (
	"cmp"
	"slices"
	"time"

	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// job is a blob, with what is known about it.
type job struct {
	plan.Blob
	hash    hash.Hash
	failure *failure  // of the previous pass, or nil
	listed  time.Time // when its files were seen

	// What the pass has found before any repair. The executor does not update these.
	safety plan.Safety
	action plan.Action
	isLost bool

	isRepair bool // otherwise it is a move
}

// isReadable reports whether a blob with this safety has enough intact shards to be read.
func isReadable(safety plan.Safety) bool {
	return safety.Services >= 0
}

func isCorrupt(file plan.File) bool {
	return file.Corrupt
}

// intactFiles returns the files that are not known to be corrupt.
func (j *job) intactFiles() []plan.File {
	return j.Without(isCorrupt).Files
}

// hasShard reports whether a shard has any file, even a corrupt one.
func (j *job) hasShard(shard int) bool {
	return slices.ContainsFunc(j.Files, func(file plan.File) bool { return file.Shard == shard })
}

// numHolders returns on how many data services the blob has different intact shards. It is an upper
// bound: the number of such shards or of their data services, whichever is lower.
func (j *job) numHolders() int {
	shards := map[int]bool{}
	holders := map[*plan.Service]bool{}
	for _, file := range j.intactFiles() {
		shards[file.Shard] = true
		holders[file.On] = true
	}

	numPadding := rs.Shards - j.StoredShards() // a small blob leaves shards empty: they cannot be lost
	return min(len(shards), len(holders)) + numPadding
}

// filesUsedBy returns the files that a step really reads or writes.
func (j *job) filesUsedBy(step plan.Step) []plan.File {
	read := step.Read
	if step.Action == plan.Rebuild { // it reads the lowest shards, and no more than it needs
		read = slices.Clone(read)
		slices.SortFunc(read, func(a, b plan.File) int { return a.Shard - b.Shard })
		read = read[:min(len(read), j.NeededShards())]
	}
	return slices.Concat(read, step.Files)
}

// reasons returns why the blob is not as it should be, if step is its next step.
func (j *job) reasons(step plan.Step) []plan.Reason {
	reasons := step.Reasons
	if j.failure != nil && len(step.Files) > 0 {
		reasons = []plan.Reason{{Why: "the last attempt has failed: see the log", Address: j.failure.refusedBy}}
	}
	if j.isLost && step.Action != plan.Lost {
		reasons = append(reasons, plan.Reason{Why: plan.IsLost})
	}
	return reasons
}

// classify notes what the pass has found, if step is the blob's next step.
func (j *job) classify(step plan.Step) {
	j.safety = j.Safety()
	j.action = step.Action
	j.isRepair = j.isRepairedBy(step)
}

// urgency has the facts that decide which job comes first.
type urgency struct {
	isRepair  bool
	hasFailed bool
	safety    plan.Safety
	isRemoval bool
}

// urgency returns the urgency of a job. Call classify first.
func (j *job) urgency() urgency {
	return urgency{
		isRepair:  j.isRepair,
		hasFailed: j.failure != nil,
		safety:    j.safety,
		isRemoval: j.action == plan.Remove,
	}
}

// compareUrgency sorts repairs before moves, and in both the least safe blobs first. Among equals,
// removals come first, because they free space. Jobs that have just failed come last, or they could
// fill every pass.
func compareUrgency(a, b urgency) int {
	return cmp.Or(
		trueFirst(a.isRepair, b.isRepair),
		trueFirst(!a.hasFailed, !b.hasFailed),
		cmp.Compare(a.safety.Services, b.safety.Services),
		trueFirst(!a.safety.Domain, !b.safety.Domain),
		trueFirst(a.isRemoval, b.isRemoval),
	)
}

// trueFirst is a comparison that sorts true before false.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	default:
		return 1
	}
}
