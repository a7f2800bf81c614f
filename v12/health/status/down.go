package status

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// NoteUp records that the data services at addresses are up, and that all other known ones are
// down. It forgets those that have been down for deadAge.
func (s *State) NoteUp(addresses []string, deadAge time.Duration) {
	s.Update(func(r *Report) {
		// First all get a time, which means down. Then nil marks those that are up.
		r.DownSince = r.Expected(deadAge)
		for _, address := range addresses {
			r.DownSince[address] = nil
		}
	})
}

// NoteDisks records the IDs of the disks that are up, by address. If one of them had another address
// before, nothing is down there, so NoteDisks forgets that address.
func (s *State) NoteDisks(up map[string]string) {
	isUp := map[string]bool{}
	for _, id := range up {
		isUp[id] = true
	}

	s.Update(func(r *Report) {
		downSince := map[string]*time.Time{}
		ids := map[string]string{}
		for address, since := range r.DownSince {
			id, responds := up[address]
			if !responds {
				id = r.DiskIDs[address]
			}

			hasMoved := !responds && id != "" && isUp[id]
			if !hasMoved {
				downSince[address] = since
				ids[address] = id
			}
		}

		r.DownSince = downSince
		r.DiskIDs = ids
	})
}

// NumDown returns how many data services are not among up, but may still come back.
func (s *State) NumDown(up []string) int {
	down := 0
	for address := range s.Get().DownSince {
		if !slices.Contains(up, address) {
			down++
		}
	}
	return down
}

// Expected returns a new map of the data services that are up, or have been down for less than
// deadAge. Each has the time when it went down, or the current time if it is up.
func (r Report) Expected(deadAge time.Duration) map[string]*time.Time {
	now := time.Now()

	expected := map[string]*time.Time{}
	for address, since := range r.DownSince {
		if since == nil || since.After(now) {
			since = &now
		}
		if now.Sub(*since) < deadAge {
			expected[address] = since
		}
	}
	return expected
}

// AnotherRelease is the state of a data service with another format, in a report for an operator.
const AnotherRelease = "another release"

// NameOtherReleases prepares a report for an operator. To maintenance, a data service of another
// release is down. But the operator would replace a disk that is down.
func (r *Report) NameOtherReleases() {
	r.DataServices = maps.Clone(r.DataServices)
	obstacles := strings.Split(r.Blocked, "; ")

	for _, address := range r.OtherReleases {
		if entry, isKnown := r.DataServices[address]; isKnown {
			entry.State = AnotherRelease
			r.DataServices[address] = entry
		}

		obstacles = slices.DeleteFunc(obstacles, func(obstacle string) bool {
			return strings.HasPrefix(obstacle, address+" ") || strings.HasPrefix(obstacle, address+":")
		})
	}
	r.Blocked = strings.Join(obstacles, "; ")
}
