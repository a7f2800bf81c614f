package members

import (
	"slices"

	"gostore/chapter12/cluster/heartbeat"
	"gostore/chapter12/cluster/placement"
)

// Releases before 2.0 overstated the size of some disks, so a saved map may have inflated weights.
// Correcting them one by one would move shards. But only their proportions decide about homes, so
// all weights in the history can be divided by the same number.

// deflated returns the changes with true weights, if all members are up and inflated by the same
// factor. Otherwise it returns them as they are.
func deflated(changes, members []placement.Change, beats map[string]heartbeat.Beat) []placement.Change {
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
