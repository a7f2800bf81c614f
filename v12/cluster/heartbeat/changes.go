package heartbeat

import "time"

// The heartbeats are the only requests that an idle store keeps sending. So they also tell a program
// when to look at the data services again.

// deliveryTime is how long a heartbeat may be on its way.
const deliveryTime = 500 * time.Millisecond

// Changed returns a channel that is closed at the next change: a data service appears, restarts, is
// late or dies, or the cluster map changes. Free space and counters do not count.
func (m *Monitor) Changed() <-chan struct{} {
	return m.changed.Next()
}

// NotifyChange announces that the cluster map has changed.
func (m *Monitor) NotifyChange() {
	m.changed.Notify()
}

// noticeChanges compares a new heartbeat with the previous one from its address, and looks for
// missing ones. The caller must hold mu.
func (m *Monitor) noticeChanges(previous, beat Beat) {
	isOtherDisk := beat.Change != previous.Change || beat.IsOurs != previous.IsOurs
	isBack := beat.sender != previous.sender || previous.isLate

	if hasNewLate := m.markLate(); hasNewLate || isOtherDisk || isBack {
		m.changed.Notify()
	}
}

// markLate marks the data services whose heartbeat has just become overdue, and reports whether
// there are any. The caller must hold mu.
func (m *Monitor) markLate() bool {
	found := false
	for address, last := range m.last {
		if !last.isLate && time.Since(last.Heard) > roundTime {
			last.isLate = true
			m.last[address] = last
			found = true
		}
	}
	return found
}

// Probe is what a data service has found when it has probed its disk.
type Probe struct {
	Began          time.Time // by our clock
	Free           int64     // bytes that clients may still use
	FreeForRepairs int64     // bytes
}

// NoteProbe records a probe that a data service has reported in a response. What the heartbeats of
// an idle one say may be a minute old.
func (m *Monitor) NoteProbe(address string, probe Probe) {
	m.mu.Lock()
	defer m.mu.Unlock()

	last, known := m.last[address]
	if !known || probe.Began.Before(last.Probed) {
		return
	}

	last.Probed = probe.Began
	last.Free = probe.Free
	last.freeForRepairs = probe.FreeForRepairs
	last.freeNoted = time.Now()
	m.last[address] = last
}

// keepProbe takes over what NoteProbe has added to the previous heartbeat.
func (b *Beat) keepProbe(previous Beat) {
	if b.ID != previous.ID {
		return
	}

	b.Probed = previous.Probed
	b.freeNoted = previous.freeNoted
	if time.Since(b.freeNoted) < deliveryTime { // this heartbeat may be older than the probe
		b.Free = previous.Free
		b.freeForRepairs = previous.freeForRepairs
	}
}
