package members

import (
	"slices"

	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/placement"
)

// Releases before 2.0 overstated the size of some disks, so a saved map may have inflated weights.
// Correcting them one by one would move most shards. But only their proportions decide about homes,
// so all weights in the history can be divided by the same number. Until that is possible, new
// changes get inflated weights too.

// withInflatedWeights returns the heartbeats with weights that fit a map, if that is inflated.
// Otherwise it returns them as they are.
func withInflatedWeights(beats map[string]heartbeat.Beat, current *placement.Map) map[string]heartbeat.Beat {
	isInflated := func(member placement.Change) bool { return beats[member.ID].IsInflatedIn(member) }
	if !slices.ContainsFunc(current.Members(), isInflated) {
		return beats
	}

	fitting := map[string]heartbeat.Beat{}
	for id, beat := range beats {
		member := current.Member(id)
		if isInflated(member) {
			beat.Weight = member.Weight
		} else if member.Weight == 0 { // it may join
			beat.Weight *= max(beat.Inflation, 1)
		}
		fitting[id] = beat
	}
	return fitting
}

// deflated returns the changes with true weights, if all members are up and inflated by the same
// factor. Otherwise it returns them as they are.
func deflated(changes []placement.Change, beats map[string]heartbeat.Beat) []placement.Change {
	members := placement.NewMap(changes).Members()
	if len(members) == 0 {
		return changes
	}

	first := beats[members[0].ID]
	for _, member := range members {
		beat := beats[member.ID]
		if !beat.IsInflatedIn(member) || beat.Inflation != first.Inflation {
			return changes
		}
	}

	changes = slices.Clone(changes)
	for i, change := range changes {
		changes[i].Weight = first.Deflate(change.Weight)
	}
	return changes
}
