package main

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"gostore/chapter10/es"
	"gostore/chapter10/maintenance/plan"
	"gostore/chapter10/rs"
	"gostore/common/metrics"
)

const (
	// maxJobs limits the memory of a pass to about 50 MB. The next pass does the rest.
	maxJobs = 100_000
	// maxLost limits the lost blobs in the report, and the versions of each.
	maxLost = 100
	// maxExamples limits the names of objects for each problem.
	maxExamples = 3
)

// tally adds up what the plan says about the blobs of one pass.
type tally struct {
	*survey
	census
	jobs       []*job
	problems   map[plan.Reason]*problem
	load       map[plan.Action]map[string]int64 // bytes that the next steps read or write, by address
	unreadable int                              // blobs
	vanished   damaged                          // those whose corrupt files the pass has not met
}

func newTally(s *survey, began time.Time) *tally {
	t := &tally{survey: s, problems: map[plan.Reason]*problem{}, vanished: maps.Clone(s.damaged)}
	t.load = map[plan.Action]map[string]int64{plan.Rebuild: {}, plan.Remove: {}}
	t.census = census{MayFail: rs.ParityShards, Counted: began, DataServices: map[string]usage{}, of: s}
	t.Problems, t.Lost = []*problem{}, []lost{}
	for _, d := range s.services {
		safe := metrics.StopSafety{CanStop: true, CanRemove: true}
		t.DataServices[d.Address] = usage{State: "up", Free: d.Free, StopSafety: safe}
	}
	return t
}

// addShards counts the files of a blob.
func (t *tally) addShards(b blob, isNamed bool) {
	for _, s := range b.shards {
		u := t.DataServices[s.address]
		if u.Shards++; !isNamed {
			u.Orphans++
		}
		t.DataServices[s.address] = u
	}
}

// isBadNews reports whether a blob is less safe than all before it, or one of the first that cannot be read.
func (t *tally) isBadNews(j *job) bool {
	safety := j.Safety()
	return safety.Services < t.MayFail || safety.Services < 0 && t.unreadable < maxLost
}

// needsNames reports whether a blob will be an example of a problem.
func (t *tally) needsNames(j *job, step plan.Step) bool {
	return slices.ContainsFunc(j.reasons(step), func(why plan.Reason) bool {
		return t.problems[why] == nil || t.problems[why].Blobs < maxExamples
	})
}

// add counts a blob. versions are some that name it, if the pass has looked for them.
func (t *tally) add(j *job, step plan.Step, versions []es.Metadata) {
	j.safety, j.action = j.Safety(), step.Action
	mayRecover := step.Action == plan.Rebuild || step.Action == plan.Wait // a lost blob can still be moved
	j.isLost = j.safety.Services < 0 && !mayRecover && len(t.responding()) == len(t.services)
	if j.isLost && !t.addLost(j, versions) {
		return
	}
	t.addSafety(j)
	for _, why := range j.reasons(step) {
		if t.problems[why] == nil {
			t.problems[why] = &problem{Reason: why.Why, Address: why.Address, Objects: []string{}}
			t.Problems = append(t.Problems, t.problems[why])
		}
		p := t.problems[why]
		if p.Blobs++; len(versions) > 0 && len(p.Objects) < maxExamples && !slices.Contains(p.Objects, versions[0].Name) {
			p.Objects = append(p.Objects, versions[0].Name)
		}
	}
	if len(step.Files) == 0 {
		if j.safety.Services >= 0 && j.safety.Services < rs.ParityShards { // its rebuild waits, but will read these files
			for _, f := range j.busy(plan.Step{Action: plan.Rebuild, Read: j.Files}) {
				t.load[plan.Rebuild][f.On.Address] += max(j.MaxShardSize(), minCost)
			}
		}
		return
	}
	for _, f := range j.busy(step) {
		t.load[step.Action][f.On.Address] += max(j.MaxShardSize(), minCost)
	}
	if t.jobs = append(t.jobs, j); len(t.jobs) > maxJobs*5/4 {
		t.jobs = t.leastSafe()
	}
}

// addLost lists a lost blob. It returns false if it is listed already, because a version and an upload both name it.
func (t *tally) addLost(j *job, versions []es.Metadata) bool {
	l := lost{Hash: j.hash.String()}
	if slices.ContainsFunc(t.Lost, func(other lost) bool { return other.Hash == l.Hash }) {
		return false
	}
	for _, m := range versions {
		l.Versions = append(l.Versions, lostVersion{m.Name, m.Version})
	}
	if len(t.Lost) < maxLost {
		t.Lost = append(t.Lost, l)
	}
	return true
}

// addSafety notes what may still fail, and which data services a blob needs.
func (t *tally) addSafety(j *job) {
	if t.MayFail = min(t.MayFail, j.safety.Services); j.safety.Services < 0 {
		t.unreadable++
	}
	for _, f := range j.Files {
		u := t.DataServices[f.On.Address]
		isOnSameService := func(other plan.File) bool { return other.On == f.On }
		u.StopSafety = j.restrict(u.StopSafety, j.safety.Services > 0, isOnSameService)
		if t.DataServices[f.On.Address] = u; f.Corrupt {
			delete(t.vanished, j.hash.Hex())
		}
	}
	if j.safety.Services == rs.ParityShards {
		return
	}
	switch holders := j.holders(); {
	case holders > rs.DataShards:
		t.OnFive++
	case holders == rs.DataShards:
		t.OnFour++
	default:
		t.OnFewer++
	}
}

// restrict returns what is still allowed for the owners of some files of the blob. isSafe says that the blob is
// known to be readable without them.
func (j *job) restrict(s metrics.StopSafety, isSafe bool, owned func(plan.File) bool) metrics.StopSafety {
	s.CanStop = s.CanStop && (isSafe || j.isLost || j.Without(owned).Safety().Services >= 0)
	s.CanRemove = s.CanRemove && !j.Needs(owned)
	return s
}

// holders returns on how many data services the blob has different intact shards.
func (j *job) holders() int {
	shards, services := map[int]bool{}, map[*plan.Service]bool{}
	for _, f := range j.Without(isCorrupt).Files {
		shards[f.Shard], services[f.On] = true, true
	}
	return min(len(shards), len(services)) + rs.Shards - j.Stored() // padding cannot be lost
}

// leastSafe returns the most urgent jobs, in order. Among equals, removals come first, because they free space. Jobs
// that have just failed come last, or they could fill every pass.
func (t *tally) leastSafe() []*job {
	slices.SortStableFunc(t.jobs, func(a, b *job) int {
		return cmp.Or(trueLast(a.failure != nil, b.failure != nil), cmp.Compare(a.safety.Services, b.safety.Services),
			trueLast(a.action != plan.Remove, b.action != plan.Remove))
	})
	return t.jobs[:min(len(t.jobs), maxJobs)]
}

func trueLast(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// conclude completes the census after the last blob.
func (t *tally) conclude(set settings) {
	t.Redundant = t.MayFail == rs.ParityShards
	t.RepairSeconds = t.seconds(plan.Rebuild, set.repairRate)
	for address, u := range t.DataServices {
		if t.byAddress[address].Down { // its files are unknown, but a store that is redundant without them needs none
			u.State, u.CanRemove = "down", t.Redundant
		}
		t.DataServices[address] = u
	}
}

// seconds returns how long the busiest data service needs for one kind of step.
func (t *tally) seconds(action plan.Action, rate int64) (longest int64) {
	for _, bytes := range t.load[action] {
		longest = max(longest, (bytes-1)/rate+1)
	}
	return longest
}
