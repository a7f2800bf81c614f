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

// Check is the verdict on one part of the store. Package verdict computes it.
type Check struct {
	Name     string    `json:"name"`
	Result   Result    `json:"result"`
	Observed time.Time `json:"observed,omitzero"` // when its oldest evidence was gathered, if it has any
	Detail   string    `json:"detail,omitempty"`  // what was found, in a few words
	Reasons  []string  `json:"reasons,omitempty"` // why the result is not OK
}
