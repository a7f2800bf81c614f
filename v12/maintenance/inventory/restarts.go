package inventory

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"gostore/chapter12/maintenance/task"
)

const (
	// watchInterval is the pause between two readings of the clocks, and the deadline of each.
	watchInterval = time.Second
	// keptRestarts is how many restarts of each data service are remembered.
	keptRestarts = 3
	// forgetAge is how long a data service that does not respond is remembered.
	forgetAge = time.Hour
)

// Restarts notices when data services restart. One that crashes every few seconds, and is started
// again each time, never misses enough heartbeats to count as down. Restarts is safe for concurrent
// use.
type Restarts struct {
	live       func() ([]string, error)
	dataClient clockReader

	mu        sync.Mutex
	processes map[string]process // by address
}

// process is the latest process of a data service.
type process struct {
	id       string
	seen     time.Time
	restarts []time.Time // oldest first
}

// NewRestarts returns a watcher of the data services that live returns.
func NewRestarts(live func() ([]string, error), dataClient clockReader) *Restarts {
	return &Restarts{live: live, dataClient: dataClient, processes: map[string]process{}}
}

// Run watches until ctx is done.
func (r *Restarts) Run(ctx context.Context) {
	for ctx.Err() == nil {
		reading, cancel := context.WithTimeout(ctx, watchInterval)
		clocks, _ := ReadClocks(reading, r.live, r.dataClient) // after an error there are none to note
		cancel()

		r.note(clocks)
		task.Sleep(ctx, watchInterval)
	}
}

// note records a restart of each data service whose clock names a new process.
func (r *Restarts) note(clocks Clocks) {
	r.mu.Lock()
	defer r.mu.Unlock()

	now := time.Now()
	for address, clock := range clocks {
		id, _, _ := strings.Cut(clock, " ")
		last, isKnown := r.processes[address]

		restarts := last.restarts
		if isKnown && last.id != id {
			restarts = append(restarts, now)
		}
		if len(restarts) > keptRestarts {
			restarts = restarts[1:]
		}
		r.processes[address] = process{id: id, seen: now, restarts: restarts}
	}

	maps.DeleteFunc(r.processes, func(_ string, p process) bool { return now.Sub(p.seen) > forgetAge })
}

// Latest returns the times of the last three restarts, oldest first, by address. It leaves out the
// data services that have not restarted.
func (r *Restarts) Latest() map[string][]time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()

	latest := map[string][]time.Time{}
	for address, p := range r.processes {
		if len(p.restarts) > 0 {
			latest[address] = slices.Clone(p.restarts)
		}
	}
	return latest
}
