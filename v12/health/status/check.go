package status

import "time"

// Result is the outcome of a Check. Only OK is healthy.
type Result string

// The results of a check.
const (
	OK      Result = "ok"
	Failed  Result = "failed"
	Unknown Result = "unknown" // the evidence is missing or too old
)

// gauge returns the result as the value of a metric.
func (r Result) gauge() int64 {
	switch r {
	case OK:
		return 1
	case Failed:
		return 0
	default:
		return -1
	}
}

// Check is the verdict on one part of the store. Package verdict computes it.
type Check struct {
	Name     string    `json:"name"`
	Result   Result    `json:"result"`
	Observed time.Time `json:"observed,omitzero"` // when its oldest evidence was gathered, if it has any
	Detail   string    `json:"detail,omitempty"`  // what was found, in a few words
	Reasons  []string  `json:"reasons,omitempty"` // why the result is not OK
}
