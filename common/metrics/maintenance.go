package metrics

import "time"

// Maintenance is the state of the store according to the maintenance program.
type Maintenance struct {
	LastPass                time.Time // end of the last complete pass
	Lost                    int       // blobs that can no longer be read
	Redundant               bool      // every shard is on a data service of its own
	OnFive, OnFour, OnFewer int64     // blobs on that many data services
	RepairSeconds           int64
}

// Maintenance exports the interval between passes, and the state, which it reads once for each scrape. Call it at most
// once.
func (s *Set) Maintenance(interval time.Duration, state func() Maintenance) {
	set := func(name string, value int64) {
		s.set.GetOrCreateGauge("gostore_maintenance_"+name, nil).Set(float64(value))
	}
	update := func() {
		m, redundant := state(), int64(0)
		if m.Redundant {
			redundant = 1
		}
		set("interval_seconds", int64(interval.Seconds()))
		set("pass_age_seconds", int64(time.Since(m.LastPass).Seconds()))
		set("lost_contents", int64(m.Lost))
		set("redundant", redundant)
		set(`degraded_contents{holders="five"}`, m.OnFive)
		set(`degraded_contents{holders="four"}`, m.OnFour)
		set(`degraded_contents{holders="fewer"}`, m.OnFewer)
		set("repair_seconds", m.RepairSeconds)
	}
	s.update.Store(&update)
}
