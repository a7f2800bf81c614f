package heartbeat

// FreeForRepairs is like Free, but includes the part of the disk's reserve that repairs, moves and
// checkpoints may use.
func (m *Monitor) FreeForRepairs(address string) int64 {
	return m.Last(address).freeForRepairs
}

// ChooseForRepair is like Choose, with the space of FreeForRepairs.
func (m *Monitor) ChooseForRepair(size int64, needed int) ([]string, error) {
	return m.chooseBy(size, needed, func(last Beat) int64 { return last.freeForRepairs })
}
