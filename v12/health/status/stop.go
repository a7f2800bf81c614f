package status

// StopAnswer says whether a data service or a failure domain may be stopped. It is yes if it has no
// reasons.
type StopAnswer struct {
	Reasons []string `json:"reasons"` // why not
	Notes   []string `json:"notes"`   // what a yes does not cover
}

// StopLine is one line of the response to POST /ok-to-stop. A count may take minutes, so a line of
// progress comes every second, and shows that maintenance is alive. The last line has the answer.
type StopLine struct {
	Progress string      `json:"progress,omitempty"`
	Answer   *StopAnswer `json:"answer,omitempty"`
}
