package main

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"
)

// clocks has the clock of each data service that has responded, by address.
type clocks map[string]string

// readClocks asks the live data services for their clocks.
func readClocks(ctx context.Context, live func() ([]string, error), from dataClient) (clocks, error) {
	addresses, err := live()
	if err != nil {
		return nil, err
	}
	return askAll(addresses, func(address string) (string, error) { return from.Clock(ctx, address) }), nil
}

func (c clocks) addresses() []string { return slices.Sorted(maps.Keys(c)) }

// stopped returns how many of the data services have gone down or restarted by a later time. Heartbeats would miss a
// quick restart with an empty disk, but a clock starts with an ID of the process.
func (c clocks) stopped(later clocks) (n int) {
	for address, clock := range c {
		if process, _, _ := strings.Cut(clock, " "); !strings.HasPrefix(later[address], process) {
			n++
		}
	}
	return n
}

// expected returns the data services that are up, or have been down for less than deadAge.
func (r report) expected(deadAge time.Duration) map[string]*time.Time {
	now, known := time.Now(), map[string]*time.Time{}
	for address, since := range r.DownSince {
		if since == nil || since.After(now) {
			since = &now
		}
		if now.Sub(*since) < deadAge {
			known[address] = since
		}
	}
	return known
}

// noteUp records which data services are up. It forgets those that have been down for deadAge.
func (j *state) noteUp(addresses []string, deadAge time.Duration) {
	j.update(func(r *report) {
		r.DownSince = r.expected(deadAge)
		for _, address := range addresses {
			r.DownSince[address] = nil
		}
	})
}

// numDown returns how many data services are not up, but may still come back.
func (j *state) numDown(up []string) (n int) {
	for address := range j.get().DownSince {
		if !slices.Contains(up, address) {
			n++
		}
	}
	return n
}
