// Package status defines the report of maintenance, and stores it across restarts.
package status

import (
	"maps"
	"slices"
	"time"

	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/cluster/clock"
	"gostore/chapter12/cluster/vitals"
	"gostore/chapter12/health/servers"
	"gostore/chapter12/journal"
	"gostore/common/metrics"
)

// Report is the response to GET /report. Its counters cover all passes and scans so far. A pass
// goes through all blobs, to repair them or to remove orphans, which nothing refers to. A scan
// reads all shards, to find corrupt ones.
type Report struct {
	Time   time.Time `json:"time"`   // of this report
	Checks []Check   `json:"checks"` // the verdicts on the facts below

	Warnings []string `json:"warnings"` // what needs attention soon, but fails no check

	Address string `json:"-"` // of the program that has made this report

	ScanInterval time.Duration `json:"-"` // SCAN_INTERVAL
	PassInterval time.Duration `json:"-"` // of the collector

	Elasticsearch servers.Facts `json:"-"`
	RabbitMQ      servers.Facts `json:"-"`

	Clocks      clock.Comparison        `json:"-"` // of the data services, with ours
	WrongClocks map[string]clock.Offset `json:"-"` // of API services and maintenance programs

	Health
	DownSince  map[string]*time.Time `json:"downSince"`  // by the address of a data service; nil while it is up
	DiskIDs    map[string]string     `json:"diskIDs"`    // of the disk that was last heard at each of these addresses
	RolledBack string                `json:"rolledBack"` // why nothing is removed, or ""

	Restarts map[string][]time.Time `json:"restarts"` // the latest of each data service, oldest first

	Passes          int64     `json:"passes"`       // of the collector
	LastPass        time.Time `json:"lastPass"`     // end of the last complete pass
	LastRemoval     time.Time `json:"-"`            // of any garbage, by this process
	Stopped         string    `json:"stopped"`      // why the latest pass stopped early, or ""
	ExpiryPaused    string    `json:"expiryPaused"` // why nothing expires by age, or ""
	Blobs           int64     `json:"contents"`
	VersionsRemoved int64     `json:"versionsRemoved"`
	OrphansRemoved  int64     `json:"orphansRemoved"`
	BytesFreed      int64     `json:"bytesFreed"`

	// KeepVersions is the setting KEEP_VERSIONS, or 0 if it is not set. A saved report may lack it.
	KeepVersions *int64 `json:"keepVersions"`

	// OrphansCounted is the start of the last count that has found shards which nothing refers to.
	OrphansCounted time.Time `json:"orphansCounted,omitzero"`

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
	Damaged     Damaged   `json:"damaged,omitempty"` // saved, but not served

	ScanGap Gap `json:"scanGap,omitzero"`

	Moved      int64 `json:"moved"` // shards copied to other data services
	BytesMoved int64 `json:"bytesMoved"`

	PauseSeconds int64  `json:"pauseSeconds"` // left of "admin pause"
	ScanCommand  string `json:"scanOrder"`    // ID of the last "admin scan" that has begun

	Journal journal.Status `json:"journal"`
	API     vitals.Summary `json:"api"`

	Quotas map[string]metrics.Quota `json:"quotas,omitempty"` // by bucket

	KnownFormat int `json:"knownFormat"` // see package format

	// OtherReleases has the addresses of the data services with another format. They get no requests.
	OtherReleases []string `json:"otherReleases,omitempty"`

	StoreID string   `json:"storeID"` // for STORE_ID
	Waiting []string `json:"waiting"` // addresses of empty disks that need STORE_ID to join
}

// Health says how safe the blobs are, as counted by the latest repair pass.
type Health struct {
	Redundant     bool      `json:"redundant"` // every blob is as safe as promised: a disk may be replaced
	MayFail       int       `json:"mayFail"`   // data services; −1 if a blob is unreadable already
	OnFive        int64     `json:"onFive"`    // blobs on five data services
	OnFour        int64     `json:"onFour"`
	OnFewer       int64     `json:"onFewer"`
	RepairSeconds int64     `json:"repairSeconds"` // for these blobs at REPAIR_RATE, without any wait
	Counted       time.Time `json:"counted"`       // zero until this process has counted
	CountStopped  string    `json:"countStopped"`  // why a later pass has stopped, or ""
	Stale         bool      `json:"stale"`         // the count is no longer valid

	Balance

	DataServices map[string]DataService `json:"dataServices"` // by address
	Problems     []*Problem             `json:"problems"`
	Lost         []Blob                 `json:"lost"`   // can no longer be read
	AtRisk       []BlobAtRisk           `json:"atRisk"` // least safe first
}

// Balance is what the latest repair pass has counted about homes (the data services where shards
// belong) and failure domains (data services that may fail together).
type Balance struct {
	DomainMayFail bool                          `json:"domainMayFail"` // any one, and all blobs stay readable
	AtHome        bool                          `json:"atHome"`        // redundant, and every shard is only at home
	Moving        int64                         `json:"moving"`        // blobs that are not yet as they should be
	MoveSeconds   int64                         `json:"moveSeconds"`   // for the next step of each, except repairs
	Blocked       string                        `json:"blocked"`       // why some cannot move, or ""
	Domains       map[string]metrics.StopSafety `json:"domains"`       // those that have a name
	HasDomains    bool                          `json:"-"`             // enough of them to survive the loss of one
}

// DataService describes one data service.
type DataService struct {
	State   string `json:"state"` // up, down, retiring, empty, or AnotherRelease
	Domain  string `json:"domain"`
	Weight  int64  `json:"weight"`
	Usable  int    `json:"usable"` // percent of the weight
	Shards  int64  `json:"shards"`
	Orphans int64  `json:"orphans"` // of these shards
	Free    int64  `json:"free"`    // bytes that clients may still use
	Used    int64  `json:"used"`    // bytes, of the whole file system
	metrics.StopSafety

	Heard  time.Time `json:"heard,omitzero"`  // its last heartbeat
	Probed time.Time `json:"probed,omitzero"` // when it last probed its disk, as far as we know

	Unreadable []string `json:"unreadable,omitempty"` // the partitions that it cannot list, such as "ab"
}

// Problem counts the blobs that are not as they should be, for one reason.
type Problem struct {
	Reason  string   `json:"reason"`
	Address string   `json:"address"` // of the data service that it is about, or ""
	Blobs   int64    `json:"blobs"`
	Objects []string `json:"objects"` // some that need these blobs
}

// Blob is the hash of a blob, with some of the versions that refer to it.
type Blob struct {
	Hash     string    `json:"hash"`
	Versions []Version `json:"versions"`
}

// BlobAtRisk is a blob that is not lost, but less safe than promised.
type BlobAtRisk struct {
	Blob
	MayFail int `json:"mayFail"`
}

// Version identifies a version of an object.
type Version struct {
	Name    string `json:"name"`
	Version int64  `json:"version"`
}

// Age returns how long before the report something happened, in whole seconds.
func (r Report) Age(t time.Time) time.Duration {
	return max(r.Time.Sub(t), 0).Truncate(time.Second)
}

// ListsAsLost reports whether h.Lost has a blob with the same hash as lost.
func (h *Health) ListsAsLost(lost Blob) bool {
	return slices.ContainsFunc(h.Lost, func(listed Blob) bool { return listed.Hash == lost.Hash })
}

// MarkStale takes back what an outdated count has promised. failures is how many data services or
// files may have failed since then. MarkStale replaces maps, so other copies of h stay unchanged.
func (h *Health) MarkStale(failures int) {
	h.Stale = true
	h.Redundant = false
	if h.MayFail > 0 {
		h.MayFail = max(h.MayFail-failures, 0) // only a count can tell that a blob is unreadable
	}

	h.DataServices = maps.Clone(h.DataServices)
	for address, entry := range h.DataServices {
		entry.StopSafety = metrics.StopSafety{}
		h.DataServices[address] = entry
	}

	h.AtHome = false
	h.DomainMayFail = false
	h.Domains = maps.Clone(h.Domains)
	for name := range h.Domains {
		h.Domains[name] = metrics.StopSafety{}
	}
}

// Metrics returns the parts of the report that GET /metrics shows.
func (r Report) Metrics() metrics.Maintenance {
	blobsByReason := map[string]int64{}
	for _, problem := range r.Problems {
		blobsByReason[problem.Reason] += problem.Blobs
	}

	stopSafety := map[string]metrics.StopSafety{}
	for address, entry := range r.DataServices {
		stopSafety[address] = entry.StopSafety
	}

	var domainMayFail *bool // nil hides the metric
	if r.HasDomains {
		domainMayFail = &r.DomainMayFail
	}

	checks := map[string]int64{}
	for _, check := range r.Checks {
		checks[check.Name] = check.Result.gauge()
	}

	return metrics.Maintenance{
		Checks:        checks,
		LastPass:      r.LastPass,
		Counted:       r.Counted,
		Redundant:     r.Redundant,
		MayFail:       r.MayFail,
		RolledBack:    r.RolledBack != "",
		OnFive:        r.OnFive,
		OnFour:        r.OnFour,
		OnFewer:       r.OnFewer,
		RepairSeconds: r.RepairSeconds,
		Lost:          int(blobsByReason[plan.IsLost]),
		Problems:      blobsByReason,
		DataServices:  stopSafety,
		Domains:       r.Domains,
		DomainMayFail: domainMayFail,
		Journaled:     &r.Journal.Complete,
		Quotas:        r.Quotas,
	}
}
