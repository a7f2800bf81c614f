package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/health/status"
	"gostore/chapter12/rs"
)

const (
	// maxHeartbeatAge is how long a heartbeat is evidence. Maintenance remembers older ones only
	// while it cannot listen to the broker.
	maxHeartbeatAge = 10 * time.Second
	// WriteSize is the size of the PUT that must succeed: the largest piece of an upload. A disk
	// that has filled up still has a few bytes free, so 0 would be no test.
	WriteSize = 8 << 20

	// A data service keeps crashing if it has restarted crashRestarts times within crashWindow.
	crashRestarts = 3
	crashWindow   = 15 * time.Minute
)

// checkDisks says whether all data services are up and take shards.
func checkDisks(r status.Report) status.Check {
	c := newHeartbeatCheck(Disks, r)
	if len(r.Waiting) > 0 {
		c.fail("empty disks need STORE_ID to join: %s", r.Waiting)
	}
	for _, address := range r.OtherReleases {
		c.fail("%s runs another release, so it is not used: install this one there, and keep its disk", address)
	}

	numUp := 0
	for _, address := range slices.Sorted(maps.Keys(r.DataServices)) {
		service := r.DataServices[address]
		if service.State != "down" {
			numUp++
		} else if !slices.Contains(r.OtherReleases, address) {
			c.fail("%s is down", address)
		}

		if service.State == "up" && shardsThatFit(service.Free) == 0 {
			c.fail("%s is full or read-only", address)
		}
		if service.State != "down" && len(service.Unreadable) > 0 {
			c.fail(`%s cannot read %s, but is not dead: see "A directory cannot be read" in docs/operations.md`,
				address, describePartitions(service.Unreadable))
		}
		if keepsCrashing(r.Restarts[address], r.Time) {
			c.fail("%s keeps restarting: see its log", address)
		}
	}

	if len(r.DataServices) > 0 {
		c.Detail = fmt.Sprintf("%d of %d data services are up", numUp, len(r.DataServices))
	}
	return c.Check
}

// describePartitions names the directories of the first few partitions.
func describePartitions(partitions []string) string {
	const maxNamed = 8

	named := partitions[:min(len(partitions), maxNamed)]
	text := "objects/" + strings.Join(named, ", objects/")
	if len(partitions) > maxNamed {
		text += fmt.Sprintf(" and %d more", len(partitions)-maxNamed)
	}
	return text
}

// keepsCrashing reports whether a data service with these restarts, oldest first, is likely to crash
// again. That ends when it has run for twice as long as the last restarts took together.
func keepsCrashing(restarts []time.Time, now time.Time) bool {
	if len(restarts) < crashRestarts {
		return false
	}

	first := restarts[len(restarts)-crashRestarts]
	last := restarts[len(restarts)-1]
	return now.Sub(first) < crashWindow && now.Sub(last) < 2*last.Sub(first)
}

// checkWrites says whether a PUT would succeed now.
func checkWrites(r status.Report) status.Check {
	c := newHeartbeatCheck(Writes, r)
	if len(r.DataServices) > 0 {
		c.requireSpace(r)
	}

	c.requireServer(r, Elasticsearch, r.Elasticsearch)
	c.requireServer(r, RabbitMQ, r.RabbitMQ)
	c.requireAPIService(r)

	for _, service := range r.API.Services {
		if service.WriteFailed {
			c.fail("the latest write of API service %s has failed: see its log", service.Address)
		}
	}
	return c.Check
}

// requireSpace fails unless the disks have space for a PUT.
func (c *check) requireSpace(r status.Report) {
	var free []int64
	for _, service := range r.DataServices {
		if service.State == "up" && shardsThatFit(service.Free) > 0 {
			free = append(free, service.Free)
		}
	}
	c.Detail = fmt.Sprintf("data services with space: %d", len(free))

	err := CheckSpace(free)
	if err == nil {
		return
	}

	c.fail("%v", err)
	if slices.ContainsFunc(r.Problems, freesSpaceLater) {
		c.fail("moves free no space yet: old copies are kept for ORPHAN_AGE (%v) after their last use, "+
			"and after a restart of their data service", r.PassInterval)
	}
}

// freesSpaceLater reports whether a problem is about shards that move, or have left old copies.
func freesSpaceLater(problem *status.Problem) bool {
	return slices.Contains([]string{plan.NeedsCopy, plan.HasSurplus, plan.CannotDelete}, problem.Reason)
}

// CheckSpace returns an error unless data services with these numbers of free bytes can take a PUT
// of WriteSize: its quorum of shards, on four of them.
func CheckSpace(free []int64) error {
	var numServices, numShards int64
	for _, bytes := range free {
		if fit := shardsThatFit(bytes); fit > 0 {
			numServices++
			numShards += fit
		}
	}

	if numServices < rs.DataShards {
		return fmt.Errorf("a PUT needs %d data services with space, and finds %d", rs.DataShards, numServices)
	}
	if quorum := erasure.WriteQuorum(rs.NewLayout(WriteSize)); numShards < int64(quorum) {
		return fmt.Errorf("a PUT needs space for %d shards, and finds it for %d", quorum, numShards)
	}
	return nil
}

// shardsThatFit returns how many shards of a PUT of WriteSize fit into free bytes.
func shardsThatFit(free int64) int64 {
	return free / rs.NewLayout(WriteSize).MaxShardSize()
}

// newHeartbeatCheck returns a check whose evidence is the heartbeats of the data services that are
// not down. It is unknown if they are missing or old.
func newHeartbeatCheck(name string, r status.Report) *check {
	if len(r.DataServices) == 0 {
		c := newCheck(name, time.Time{})
		c.unknown("the data services are not known before the first count")
		return c
	}

	oldest := r.Time
	for _, service := range r.DataServices {
		if service.State != "down" && service.Heard.Before(oldest) {
			oldest = service.Heard
		}
	}

	c := newCheck(name, oldest)
	if r.Age(oldest) > maxHeartbeatAge {
		c.unknown("the heartbeats of the data services do not arrive")
	}

	for _, address := range slices.Sorted(maps.Keys(r.DataServices)) {
		service := r.DataServices[address]
		if service.State != "down" && r.Age(service.Probed) > maxProbeAge {
			c.unknown("%s has not checked its disk recently, and is slow to respond: ask again", address)
		}
	}
	return c
}
