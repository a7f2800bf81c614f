package repair

import (
	"maps"
	"slices"
	"time"

	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/es"
	"gostore/chapter12/health/status"
	"gostore/chapter12/maintenance/inventory"
	"gostore/chapter12/rs"
	"gostore/common/metrics"
)

const (
	// maxLost limits the lost blobs in the report, and the versions of each.
	maxLost = 100
	// maxExamples limits the names of objects for each problem.
	maxExamples = 3
	// maxAtRisk limits the least safe blobs in the report.
	maxAtRisk = 20
)

// healthBuilder adds up what the plan says about the blobs of one pass. The results are the health
// for the report, and the jobs for the executor.
type healthBuilder struct {
	cluster *clusterState
	health  status.Health
	backlog backlog

	problems      map[plan.Reason]*status.Problem // the elements of health.Problems
	stuck         []plan.Reason                   // the problems that no step is about to solve
	work          workload
	numUnreadable int            // blobs
	unseenDamage  status.Damaged // the blobs whose corrupt files the pass has not found so far
}

// newHealthBuilder starts with the health of an empty store. Each blob can only make it worse.
func newHealthBuilder(cluster *clusterState, began time.Time, maxQueued int) *healthBuilder {
	health := status.Health{
		MayFail:      rs.ParityShards,
		Counted:      began,
		Balance:      newBalance(cluster),
		DataServices: map[string]status.DataService{},
		Problems:     []*status.Problem{}, // [] in JSON, not null
		Lost:         []status.Blob{},
		AtRisk:       []status.BlobAtRisk{},
	}
	for _, dataService := range cluster.services {
		health.DataServices[dataService.Address] = status.DataService{
			State:      "up",
			StopSafety: metrics.StopSafety{CanStop: true, CanRemove: true},
		}
	}

	return &healthBuilder{
		cluster:      cluster,
		health:       health,
		backlog:      backlog{maxQueued: maxQueued},
		problems:     map[plan.Reason]*status.Problem{},
		work:         newWorkload(),
		unseenDamage: maps.Clone(cluster.damaged),
	}
}

// addShards counts the files of a blob for the data services that hold them. Unless the metadata
// referred to the blob when the count began, they also count as orphans.
func (b *healthBuilder) addShards(held inventory.Blob, referenced bool) {
	for _, file := range held.Shards {
		entry := b.health.DataServices[file.Address]
		entry.Shards++
		if !referenced {
			entry.Orphans++
		}
		b.health.DataServices[file.Address] = entry
	}
}

// addBlob counts a referenced blob, and queues its job if its next step writes or removes files.
// versions are some that refer to the blob, if the pass has looked for them.
func (b *healthBuilder) addBlob(job *job, step plan.Step, versions []es.Metadata) {
	if job.isLost && len(b.health.Lost) < maxLost {
		b.health.Lost = append(b.health.Lost, describeBlob(job, versions))
	}

	b.addSafety(job)
	b.addFiles(job)
	b.addUnlisted(job)
	b.addBalance(job)
	b.addIfAtRisk(job, versions)
	b.addProblems(job, step, versions)

	if len(step.Files) > 0 {
		b.work.add(job, step)
		b.backlog.add(job)
	} else if isReadable(job.safety) && job.safety.Services < rs.ParityShards {
		// Its rebuild has to wait, but will read these files.
		b.work.add(job, plan.Step{Action: plan.Rebuild, Read: job.Files})
	}
}

// isLost reports whether a blob is unreadable, and neither a rebuild nor waiting can change that.
// Its action need not be plan.Lost: the files of a lost blob can still be moved or removed.
func (b *healthBuilder) isLost(job *job) bool {
	if isReadable(job.safety) {
		return false
	}
	if job.action == plan.Rebuild || job.action == plan.Wait {
		return false
	}
	return b.cluster.allRespond() && len(job.Unlisted) == 0
}

// describeBlob returns a blob as the report lists it.
func describeBlob(job *job, versions []es.Metadata) status.Blob {
	described := status.Blob{Hash: job.hash.String()}
	for _, version := range versions {
		described.Versions = append(described.Versions, status.Version{Name: version.Name, Version: version.Version})
	}
	return described
}

// addSafety notes how many failures a blob survives, and counts it if that is less than promised.
func (b *healthBuilder) addSafety(job *job) {
	if job.safety.Services == rs.ParityShards {
		return
	}

	b.health.MayFail = min(b.health.MayFail, job.safety.Services)
	if !isReadable(job.safety) {
		b.numUnreadable++
	}

	numHolders := job.numHolders()
	switch {
	case numHolders > rs.DataShards:
		b.health.OnFive++
	case numHolders == rs.DataShards:
		b.health.OnFour++
	default:
		b.health.OnFewer++
	}
}

// addFiles notes which data services a blob needs, and whether it still has a corrupt file.
func (b *healthBuilder) addFiles(job *job) {
	survivesAnyOne := job.safety.Services > 0
	for _, file := range job.Files {
		isOnService := func(other plan.File) bool { return other.On == file.On }

		entry := b.health.DataServices[file.On.Address]
		entry.StopSafety = restrictStop(entry.StopSafety, job, isOnService, survivesAnyOne)
		b.health.DataServices[file.On.Address] = entry

		if file.Corrupt {
			delete(b.unseenDamage, job.hash.Hex())
		}
	}
}

// restrictStop returns allowed, but with CanStop or CanRemove false if that would harm the blob.
// isAffected selects the files that the stop would take away. knownToSurvive says that the blob is
// readable without them, which saves computing that.
func restrictStop(allowed metrics.StopSafety, job *job, isAffected func(plan.File) bool,
	knownToSurvive bool) metrics.StopSafety {
	stopIsHarmless := knownToSurvive || job.isLost
	if allowed.CanStop && !stopIsHarmless {
		rest := job.Without(isAffected)
		allowed.CanStop = isReadable(rest.Safety())
	}

	if allowed.CanRemove && job.Needs(isAffected) {
		allowed.CanRemove = false
	}
	return allowed
}

// addProblems counts a blob under each reason why it is not as it should be. The first of versions
// may become an example.
func (b *healthBuilder) addProblems(job *job, step plan.Step, versions []es.Metadata) {
	for _, reason := range job.reasons(step) {
		problem := b.problems[reason]
		if problem == nil {
			problem = &status.Problem{Reason: reason.Why, Address: reason.Address, Objects: []string{}}
			b.problems[reason] = problem
			b.health.Problems = append(b.health.Problems, problem)

			if len(step.Files) == 0 || job.failure != nil {
				b.stuck = append(b.stuck, reason)
			}
		}

		problem.Blobs++
		if len(versions) > 0 {
			addExample(problem, versions[0].Name)
		}
	}
}

// addExample lists the name of an object with a problem, unless the problem has this example
// already, or enough others.
func addExample(problem *status.Problem, name string) {
	if len(problem.Objects) < maxExamples && !slices.Contains(problem.Objects, name) {
		problem.Objects = append(problem.Objects, name)
	}
}

// addIfAtRisk lists a blob in the report if it is among the least safe so far, but not lost.
func (b *healthBuilder) addIfAtRisk(job *job, versions []es.Metadata) {
	if job.isLost || !b.isAmongLeastSafe(job.safety) {
		return
	}

	examples := versions[:min(len(versions), maxExamples)]
	entry := status.BlobAtRisk{Blob: describeBlob(job, examples), MayFail: job.safety.Services}

	atRisk := append(b.health.AtRisk, entry)
	slices.SortStableFunc(atRisk, func(x, y status.BlobAtRisk) int { return x.MayFail - y.MayFail })
	b.health.AtRisk = atRisk[:min(len(atRisk), maxAtRisk)]
}

// isAmongLeastSafe reports whether a blob is less safe than promised, and among the maxAtRisk least
// safe ones so far.
func (b *healthBuilder) isAmongLeastSafe(safety plan.Safety) bool {
	dependsOnOneDomain := !safety.Domain && plan.HasDomains(b.cluster.services)
	if safety.Services == rs.ParityShards && !dependsOnOneDomain {
		return false
	}
	if len(b.health.AtRisk) < maxAtRisk {
		return true
	}

	safestListed := b.health.AtRisk[maxAtRisk-1]
	return safety.Services < safestListed.MayFail
}

// needsRecheck reports whether a blob would alarm the operator: it is less safe than all before it,
// or one of the first that cannot be read.
func (b *healthBuilder) needsRecheck(job *job) bool {
	safety := job.Safety()
	if safety.Services < b.health.MayFail {
		return true
	}
	if b.health.DomainMayFail && !safety.Domain {
		return true
	}
	return !isReadable(safety) && b.numUnreadable < maxLost
}

// needsNames reports whether the report will show a blob as an example, and so needs the names of
// its objects.
func (b *healthBuilder) needsNames(job *job, step plan.Step) bool {
	for _, reason := range job.reasons(step) {
		problem := b.problems[reason]
		if problem == nil {
			return true
		}

		// The blobs that hold the metadata's journal belong to no object, so it may take many blobs
		// to find enough names.
		if len(problem.Objects) < maxExamples && problem.Blobs < maxLost {
			return true
		}
	}

	// Lost blobs never fill the list of the least safe ones, so each would cause a search.
	return step.Action != plan.Nothing && !job.isLost && b.isAmongLeastSafe(job.safety)
}

// finish completes the health after the last blob.
func (b *healthBuilder) finish(cfg Config) {
	b.health.Redundant = b.health.MayFail == rs.ParityShards
	b.health.RepairSeconds = b.work.repairSeconds(cfg)

	b.health.HasDomains = plan.HasDomains(b.cluster.services)
	if b.health.HasDomains && !b.health.DomainMayFail {
		b.health.Redundant = false
	}

	b.describeMembers()
	b.finishBalance(cfg)
}
