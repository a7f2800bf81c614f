package repair

import (
	"slices"

	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/maintenance/inventory"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// A data service that cannot list a partition is still up. For the blobs in that partition it has
// no files and takes none, so the plan rebuilds their shards elsewhere. But the files may still be
// there. So such a blob is never lost, and needs the disk until it is redundant without it.

// unlisted returns the data services that are up, but cannot list the partition of a blob.
func (c *clusterState) unlisted(blobHash hash.Hash) []*plan.Service {
	var found []*plan.Service
	for _, dataService := range c.services {
		if !dataService.Down && c.unreadable.Hides(dataService.Address, blobHash) {
			found = append(found, dataService)
		}
	}
	return found
}

// awaitsPartitionIn reports whether a scan of the hashes between from and to has to come back for
// an unreadable partition. Those of a retiring data service do not count: its files will not stay.
func (c *clusterState) awaitsPartitionIn(from, to string) bool {
	for _, dataService := range c.services {
		if dataService.Retiring {
			continue
		}

		for _, partition := range c.unreadable[dataService.Address] {
			if partition < to && from < partition+inventory.End {
				return true
			}
		}
	}
	return false
}

// partitionChanges reports whether other partitions are unreadable than c says. failures
// counts the data services that have a new one.
func (c *clusterState) partitionChanges(current inventory.Unreadable) (failures int, changed bool) {
	for address, partitions := range current {
		if _, wasUp := c.clocks[address]; !wasUp {
			continue
		}
		if !slices.Equal(partitions, c.unreadable[address]) {
			changed = true
		}
		if !c.unreadable.Includes(inventory.Unreadable{address: partitions}) {
			failures++
		}
	}
	return failures, changed
}

// addUnlisted notes whether a blob may need the files that data services cannot list.
func (b *healthBuilder) addUnlisted(job *job) {
	for _, dataService := range job.Unlisted {
		delete(b.unseenDamage, job.hash.Hex()) // a corrupt file may come back with its directory

		needsDomain := !job.safety.Domain && plan.HasDomains(b.cluster.services)
		entry := b.health.DataServices[dataService.Address]
		if job.safety.Services < rs.ParityShards || needsDomain {
			entry.CanRemove = false
		}
		if !isReadable(job.safety) {
			entry.CanStop = false
		}
		b.health.DataServices[dataService.Address] = entry
	}
}
