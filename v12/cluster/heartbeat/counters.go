package heartbeat

import "maps"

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
