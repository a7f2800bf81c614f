// Package vitals has the heartbeat of the API services. It tells maintenance what no list of shards
// shows: whether clients are served, and what has gone wrong with their requests.
//
// A suspect is a blob that an API service could not read or repair. Heartbeats name it until
// maintenance replies that it has verified the blob's files. So neither a lost message nor a
// restart of maintenance loses a suspect.
//
// An idle API service checks itself once a minute. Maintenance asks for a new check before it
// reports, with a reply to a heartbeat.
package vitals

import (
	"encoding/json"
	"time"

	"gostore/common/hash"
)

// exchange reaches all maintenance programs.
const exchange = "maintenance"

const (
	// interval is the time from one heartbeat to the next.
	interval = time.Second
	// failedWriteAge is how long heartbeats report a failed write, unless a later one succeeds.
	failedWriteAge = 10 * time.Second
	// maxSuspects is how many suspects an API service remembers. Further damage is left to the next
	// read, or to the scan.
	maxSuspects = 10_000
	// maxNamed is how many of them one heartbeat names.
	maxNamed = 100
	// maxMessage is the maximum length of a heartbeat, in bytes.
	maxMessage = 16 << 10
)

// checkRequest is the reply that asks an API service to check itself.
const checkRequest = "check"

// heartbeat is the message of an API service. The reply is a list of verified suspects, or a
// checkRequest.
type heartbeat struct {
	Process string `json:"process"` // random, because addresses such as localhost:8888 are not unique
	State
	Named hashList `json:"named"` // some of the suspects

	// CheckAge is the age of Problem.
	CheckAge time.Duration `json:"checkAge,omitempty"`
}

// State is what an API service says about itself. The counters begin at 0 when it starts.
type State struct {
	Address        string `json:"address"`
	KnownFormat    int    `json:"knownFormat"`    // see package format
	Problem        string `json:"problem"`        // why it cannot serve clients, or ""
	WriteFailed    bool   `json:"writeFailed"`    // the disks have just refused its latest write
	FailingWith    int    `json:"failingWith"`    // the 5xx that its clients keep getting, or 0
	DegradedWrites uint64 `json:"degradedWrites"` // blobs that were stored less safely than promised
	FailedReads    uint64 `json:"failedReads"`    // of blobs that the metadata refers to
	Suspects       int    `json:"suspects"`       // that are not verified yet
}

// hashList is a list of hashes, which are hexadecimal strings in JSON.
type hashList []hash.Hash

// MarshalJSON implements json.Marshaler.
func (l hashList) MarshalJSON() ([]byte, error) {
	texts := make([]string, len(l))
	for i, blobHash := range l {
		texts[i] = blobHash.Hex()
	}
	return json.Marshal(texts)
}

// UnmarshalJSON implements json.Unmarshaler.
func (l *hashList) UnmarshalJSON(data []byte) error {
	var texts []string
	if err := json.Unmarshal(data, &texts); err != nil {
		return err
	}

	for _, text := range texts {
		blobHash, err := hash.ParseHex(text)
		if err != nil {
			return err
		}
		*l = append(*l, blobHash)
	}
	return nil
}
