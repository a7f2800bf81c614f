package inventory

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// keptRestarts is how many restarts of each data service are remembered.
	keptRestarts = 3
	// forgetAge is how long a data service that does not respond is remembered.
	forgetAge = time.Hour
)

// Restarts notices when data services restart. One that crashes every few seconds, and is started
// again each time, never misses enough heartbeats to count as down. Restarts is safe for concurrent
// use.
type Restarts struct {
	mu        sync.Mutex
	processes map[string]process // by address
}

// process is the latest process of a data service.
type process struct {
	id       string
	seen     time.Time
	restarts []time.Time // oldest first
}

// NewRestarts returns a Restarts that knows no data service yet.
func NewRestarts() *Restarts {
	return &Restarts{processes: map[string]process{}}
}

// Note records a restart of a data service if its clock names a new process.
func (r *Restarts) Note(address, clock string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	now := time.Now()
	maps.DeleteFunc(r.processes, func(_ string, p process) bool { return now.Sub(p.seen) > forgetAge })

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
