package heartbeat

import (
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
