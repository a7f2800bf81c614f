package metrics

import (
	"io"
	"strings"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

// Maintenance is the state of the store according to the maintenance program.
type Maintenance struct {
	LastPass   time.Time // end of the last complete pass
	Lost       int       // blobs that can no longer be read
	Redundant  bool      // every shard is on a data service of its own
	RolledBack bool      // the metadata has gone back in time

	// NoDetails says that the fields below are unknown, as in chapters 8 to 10. They are not exported.
	NoDetails bool

	OnFive        int64 // blobs on five data services
	OnFour        int64 // blobs on four
	OnFewer       int64 // blobs on fewer than four
	RepairSeconds int64 // estimated time to repair them

	Journaled *time.Time       // up to when the journal is complete; nil before chapter 12
	Checks    map[string]int64 // by name: 1 ok, 0 failed, -1 unknown; from chapter 12 on
	Quotas    map[string]Quota // by bucket; from chapter 12 on

	// Counted is the end of the last count. While it is zero, the fields below are not exported.
	Counted time.Time

	MayFail       int   // how many more data services may fail; -1 if a blob is unreadable now
	DomainMayFail *bool // any one failure domain may fail; nil with fewer than three domains

	Problems     map[string]int64      // blobs by reason
	DataServices map[string]StopSafety // by address
	Domains      map[string]StopSafety // by name
}

// StopSafety says whether the blobs needed a data service or a failure domain at the last count.
// Each answer assumes that everything else stays as it is. It says nothing about the servers.
type StopSafety struct {
	CanStop   bool `json:"canStop"`   // for now: every blob stays readable
	CanRemove bool `json:"canRemove"` // for good: no blob is less safe without it
}

// Quota is the limit of a bucket, and its use at the last count, in bytes.
type Quota struct {
	Limit int64 `json:"limit"`
	Used  int64 `json:"used"`
}

// Percent returns how much of the limit is used, rounded down. A limit of 0 is always used up.
func (q Quota) Percent() int64 {
	if q.Limit <= 0 {
		return 100
	}
	return int64(100 * float64(q.Used) / float64(q.Limit))
}

// Maintenance exports the interval between passes, and the state, which it reads once for each
// scrape. Scrapes may call state concurrently, and read its maps after it has returned.
func (s *Set) Maintenance(interval time.Duration, state func() Maintenance) {
	write := func(w io.Writer) {
		gauges := state().gauges(interval)
		gauges.WritePrometheus(w)
	}
	s.maintenance.Store(&write)
}

// DropMaintenance stops exporting what Maintenance has added.
func (s *Set) DropMaintenance() {
	s.maintenance.Store(nil)
}

// gauges returns the state as a new set of gauges, so that series disappear when they no longer
// apply.
func (m Maintenance) gauges(interval time.Duration) *metrics.Set {
	gauges := metrics.NewSet()
	set := func(name string, value int64) {
		gauges.GetOrCreateGauge("gostore_maintenance_"+name, nil).Set(float64(value))
	}

	set("interval_seconds", int64(interval.Seconds()))
	set("pass_age_seconds", int64(time.Since(m.LastPass).Seconds()))
	set("lost_contents", int64(m.Lost))
	set("redundant", oneIf(m.Redundant))
	set("rolled_back", oneIf(m.RolledBack))
	if m.NoDetails {
		return gauges
	}

	set(`degraded_contents{holders="five"}`, m.OnFive)
	set(`degraded_contents{holders="four"}`, m.OnFour)
	set(`degraded_contents{holders="fewer"}`, m.OnFewer)
	set("repair_seconds", m.RepairSeconds)
	if m.Journaled != nil {
		set("journal_age_seconds", int64(time.Since(*m.Journaled).Seconds()))
	}
	for name, result := range m.Checks {
		set("check"+label("check", name), result)
	}
	for bucket, quota := range m.Quotas {
		set("quota_limit_bytes"+label("bucket", bucket), quota.Limit)
		set("quota_used_bytes"+label("bucket", bucket), quota.Used)
	}

	if m.Counted.IsZero() {
		return gauges // the rest is unknown until the blobs have been counted
	}

	set("may_fail", int64(m.MayFail))
	if m.DomainMayFail != nil {
		set("domain_may_fail", oneIf(*m.DomainMayFail))
	}
	for reason, blobs := range m.Problems {
		set("problem_contents"+label("reason", reason), blobs)
	}

	for address, safety := range m.DataServices {
		set("can_remove"+label("address", address), oneIf(safety.CanRemove))
	}
	for domain, safety := range m.Domains {
		set("can_remove"+label("domain", domain), oneIf(safety.CanRemove))
	}

	return gauges
}

// label returns {name="value"}. The value may be any string.
func label(name, value string) string {
	value = strings.ToValidUTF8(value, "?")
	value = strings.ReplaceAll(value, `\`, `\\`)
	value = strings.ReplaceAll(value, `"`, `\"`)
	value = strings.ReplaceAll(value, "\n", `\n`)

	return "{" + name + `="` + value + `"}`
}

// oneIf returns 1 for true and 0 for false, because Prometheus has only numbers.
func oneIf(condition bool) int64 {
	if condition {
		return 1
	}
	return 0
}
