package heartbeat

import (
	"maps"
	"strconv"
	"strings"
)

// Counters returns the counters of this store's live disks: see es.Counter. The key is the disk's
// ID, so that a disk which has just changed its address does not count twice.
func (m *Monitor) Counters() map[string]int64 {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.forgetDead()
	counters := map[string]int64{}
	for _, last := range m.last {
		if last.IsOurs {
			counters[last.ID] = max(counters[last.ID], last.counter)
		}
	}
	return counters
}

// LastCounters is like Counters, but includes what dead disks have said last.
func (m *Monitor) LastCounters() map[string]int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.lastCounters)
}

// noteCounter records the counter in a heartbeat. The caller must hold mu.
func (m *Monitor) noteCounter(beat Beat) {
	_, known := m.lastCounters[beat.ID]
	hasSpace := known || len(m.lastCounters) < maxServices
	if beat.IsOurs && hasSpace {
		m.lastCounters[beat.ID] = beat.counter
	}
}

// parseCounter returns the counter in the heartbeat "ADDRESS FREE ID WEIGHT DOMAIN COUNTER", or 0.
// A data service of an earlier chapter sends none.
func parseCounter(message string) int64 {
	const position = 5
	fields := strings.Fields(message)
	if len(fields) <= position {
		return 0
	}

	counter, err := strconv.ParseInt(fields[position], 10, 64)
	if err != nil {
		return 0
	}
	return counter
}
