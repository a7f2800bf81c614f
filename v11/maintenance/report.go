package main

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"time"

	"gostore/chapter11/maintenance/plan"
	"gostore/common/metrics"
)

// report is the response to GET /report. It counts all passes and scans so far.
type report struct {
	census
	DownSince  map[string]*time.Time `json:"downSince"`  // by the address of a data service; nil while it is up
	RolledBack string                `json:"rolledBack"` // why nothing is removed, or ""

	Passes          int64     `json:"passes"`
	LastPass        time.Time `json:"lastPass"`     // end of the last complete pass
	Stopped         string    `json:"stopped"`      // why the latest pass stopped early, or ""
	ExpiryPaused    string    `json:"expiryPaused"` // why nothing expires by age, or ""
	Blobs           int64     `json:"contents"`
	VersionsRemoved int64     `json:"versionsRemoved"`
	OrphansRemoved  int64     `json:"orphansRemoved"`
	BytesFreed      int64     `json:"bytesFreed"`

	Scans       int64     `json:"scans"`
	ScanBegan   time.Time `json:"scanBegan"`
	ScanEnded   time.Time `json:"scanEnded"`   // of the previous scan while one is in progress
	ScanStopped string    `json:"scanStopped"` // why the scan does not continue, or ""
	Cursor      string    `json:"cursor"`      // position of the scan in progress, or ""
	Shards      int64     `json:"shards"`      // read
	Bytes       int64     `json:"bytes"`       // read
	Unchecked   int64     `json:"unchecked"`   // blobs with a file that a scan could not read
	Missing     int64     `json:"missing"`     // shards, like the next three
	Corrupt     int64     `json:"corrupt"`
	Repaired    int64     `json:"repaired"`
	Surplus     int64     `json:"surplus"`
	Damaged     damaged   `json:"damaged,omitempty"` // saved, but not served

	Moved      int64 `json:"moved"` // shards copied to other data services
	BytesMoved int64 `json:"bytesMoved"`

	StoreID string   `json:"storeID"` // for STORE_ID
	Waiting []string `json:"waiting"` // addresses of empty disks that need it to join
}

// census is what the latest repair pass has counted.
type census struct {
	Redundant     bool      `json:"redundant"` // every blob is as safe as promised: a disk may be replaced
	MayFail       int       `json:"mayFail"`   // data services; −1 if a blob is unreadable already
	OnFive        int64     `json:"onFive"`    // blobs on five data services
	OnFour        int64     `json:"onFour"`
	OnFewer       int64     `json:"onFewer"`
	RepairSeconds int64     `json:"repairSeconds"` // for all rebuilds at REPAIR_RATE, without any wait
	Counted       time.Time `json:"counted"`
	CountStopped  string    `json:"countStopped"` // why a later pass has stopped, or ""
	balance
	DataServices map[string]usage `json:"dataServices"` // by address
	Problems     []*problem       `json:"problems"`
	Lost         []lost           `json:"lost"`
	of           *survey          // nil before the first count
}

// usage describes a data service.
type usage struct {
	State   string `json:"state"` // up, down, retiring or empty
	Domain  string `json:"domain"`
	Weight  int64  `json:"weight"`
	Usable  int    `json:"usable"` // percent of the weight
	Shards  int64  `json:"shards"`
	Orphans int64  `json:"orphans"` // of these shards
	Free    int64  `json:"free"`    // bytes
	metrics.StopSafety
}

// problem counts the blobs that are not as they should be, for one reason.
type problem struct {
	Reason  string   `json:"reason"`
	Address string   `json:"address"` // of the data service that it is about, or ""
	Blobs   int64    `json:"blobs"`
	Objects []string `json:"objects"` // some that need these blobs
	isStuck bool
}

// lost is a blob that can no longer be read, with some of the versions that name it.
type lost struct {
	Hash     string        `json:"hash"`
	Versions []lostVersion `json:"versions"`
}

type lostVersion struct {
	Name    string `json:"name"`
	Version int64  `json:"version"`
}

// report returns the report for an operator, who may have replaced a disk a moment ago. So it allows nothing unless the
// count is still valid. After a rollback it is not, because it leaves out the blobs that the metadata has lost.
func (r *repairer) report(ctx context.Context) report {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	now := r.state.get()
	now.Damaged = nil
	if now.of != nil {
		if failures, changed := r.since(ctx, now.of); changed || now.CountStopped != "" || now.RolledBack != "" {
			now.doubt(failures)
		}
	}
	now.StoreID, _ = r.metadata.Store(ctx) // known since the start
	now.Waiting = r.dataServices.Waiting()
	return now
}

// doubt takes back what an outdated census has promised.
func (c *census) doubt(failures int) {
	c.Redundant, c.MayFail = false, max(c.MayFail-failures, min(c.MayFail, 0))
	c.DataServices = maps.Clone(c.DataServices)
	for address, u := range c.DataServices {
		u.StopSafety = metrics.StopSafety{}
		c.DataServices[address] = u
	}
	c.AtHome, c.DomainMayFail, c.Domains = false, false, maps.Clone(c.Domains)
	for name := range c.Domains {
		c.Domains[name] = metrics.StopSafety{}
	}
}

// serveReport handles GET /report.
func (r *repairer) serveReport(w http.ResponseWriter, request *http.Request) error {
	w.Header().Set("Content-Type", "application/json")
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(r.report(request.Context()))
}

// metrics returns the parts of the report that metrics show.
func (r report) metrics() metrics.Maintenance {
	m := metrics.Maintenance{
		LastPass: r.LastPass, Counted: r.Counted, Redundant: r.Redundant, MayFail: r.MayFail, RolledBack: r.RolledBack != "",
		OnFive: r.OnFive, OnFour: r.OnFour, OnFewer: r.OnFewer, RepairSeconds: r.RepairSeconds,
		Problems: map[string]int64{}, DataServices: map[string]metrics.StopSafety{},
	}
	for _, p := range r.Problems {
		m.Problems[p.Reason] += p.Blobs
	}
	m.Lost = int(m.Problems[plan.IsLost])
	for address, u := range r.DataServices {
		m.DataServices[address] = u.StopSafety
	}
	if m.Domains = r.Domains; r.of != nil && plan.HasDomains(r.of.services) {
		m.DomainMayFail = &r.DomainMayFail
	}
	return m
}
