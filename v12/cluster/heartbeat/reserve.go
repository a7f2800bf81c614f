package heartbeat

import (
	"strconv"
	"strings"
)

// FreeForRepairs is like Free, but includes the part of the disk's reserve that repairs, moves and
// checkpoints may use.
func (m *Monitor) FreeForRepairs(address string) int64 {
	return m.Last(address).freeForRepairs
}

// ChooseForRepair is like Choose, with the space of FreeForRepairs.
func (m *Monitor) ChooseForRepair(size int64, needed int) ([]string, error) {
	return m.chooseBy(size, needed, func(last Beat) int64 { return last.freeForRepairs })
}

// parseFreeForRepairs returns the last field of the heartbeat "ADDRESS FREE ID WEIGHT DOMAIN COUNTER
// FREE_FOR_REPAIRS". Releases before 1.2 have no reserve and do not send it, so it returns free then.
func parseFreeForRepairs(message string, free int64) int64 {
	const position = 6
	fields := strings.Fields(message)
	if len(fields) <= position {
		return free
	}

	number, err := strconv.ParseUint(fields[position], 10, 63) // 63 bits fit into an int64
	if err != nil {
		return free
	}
	return int64(number)
}
