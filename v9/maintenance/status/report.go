// Package status defines the report of maintenance, and stores it across restarts.
package status

import (
	"slices"
	"time"

	"gostore/common/metrics"
)

// Report is the response to GET /report. Its counters cover all passes and scans so far. A pass
// goes through all blobs, to remove orphans, which nothing refers to. A scan reads all shards, to
// find corrupt ones.
type Report struct {
	Health
	DownSince  map[string]*time.Time `json:"downSince"`  // by the address of a data service; nil while it is up
	RolledBack string                `json:"rolledBack"` // why nothing is removed, or ""

	Passes          int64     `json:"passes"`       // of the collector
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
	Missing     int64     `json:"missing"`     // shards, like the next two
	Corrupt     int64     `json:"corrupt"`
	Repaired    int64     `json:"repaired"`
	Damaged     Damaged   `json:"damaged,omitempty"` // saved, but not served
}

// Health says how safe the blobs are, according to the latest count.
type Health struct {
	Redundant    bool      `json:"redundant"`    // every blob is as safe as promised: a disk may be replaced
	Counted      time.Time `json:"counted"`      // zero until this process has counted
	CountStopped string    `json:"countStopped"` // why a later count has stopped, or ""
	Lost         []Blob    `json:"lost"`         // can no longer be read
}

// Blob is the hash of a blob, with some of the versions that refer to it.
type Blob struct {
	Hash     string    `json:"hash"`
	Versions []Version `json:"versions"`
}

// Version identifies a version of an object.
type Version struct {
	Name    string `json:"name"`
	Version int64  `json:"version"`
}

// ListsAsLost reports whether h.Lost has a blob with the same hash as lost.
func (h *Health) ListsAsLost(lost Blob) bool {
	return slices.ContainsFunc(h.Lost, func(listed Blob) bool { return listed.Hash == lost.Hash })
}

// Metrics returns the parts of the report that GET /metrics shows.
func (r Report) Metrics() metrics.Maintenance {
	return metrics.Maintenance{
		LastPass:   r.LastPass,
		Redundant:  r.Redundant,
		RolledBack: r.RolledBack != "",
		Lost:       len(r.Lost),
		NoDetails:  true,
	}
}
